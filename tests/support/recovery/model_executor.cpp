#include "tests/support/recovery/model_executor.hpp"

#include <algorithm>
#include <stdexcept>
#include <vector>

namespace lvmd::volumes::worker::test {
namespace {

Status refusal(std::string_view text) {
  return fail(Code::kInternal, "{}", text).because(reason::kLvmFailed);
}

void set_skip_flag(model::LogicalVolume& lv, bool skips) {
  lv.attr = skips ? "---------k" : "----------";
}

bool is_open(const model::LogicalVolume& lv) { return lv.device && lv.device->open_count > 0; }

}  // namespace

model::LogicalVolume& ModelHost::at(const std::string& name) {
  const auto found = std::ranges::find(group.logical_volumes, name, &model::LogicalVolume::name);
  if (found == group.logical_volumes.end()) throw std::out_of_range{"no LV " + name};
  return *found;
}

void ModelHost::reboot() {
  outdated_sizes.clear();
  for (model::LogicalVolume& lv : group.logical_volumes) {
    lv.device.reset();
    if (!lv.skips_activation() && !unknown_to_pool.contains(lv.id)) lv.device.emplace();
  }
}

struct ModelExecutor::Arguments {
  explicit Arguments(std::span<const std::string> words) {
    const std::set<std::string> flags{"-y", "-f", "-s", "-K", "--refresh"};
    for (std::size_t i = 1; i < words.size(); ++i) {
      const std::string& word = words[i];
      const std::size_t equals = word.find('=');
      if (!word.starts_with('-'))
        names.push_back(word.substr(word.find('/') + 1));
      else if (equals != std::string::npos)
        options[word.substr(0, equals)].push_back(word.substr(equals + 1));
      else
        options[word].push_back(flags.contains(word) ? "set" : words[++i]);
    }
  }

  [[nodiscard]] std::vector<std::string> all(const std::string& option) const {
    return options.contains(option) ? options.at(option) : std::vector<std::string>{};
  }
  [[nodiscard]] bool has(const std::string& option) const { return options.contains(option); }
  [[nodiscard]] std::string value(const std::string& option) const {
    return has(option) ? options.at(option).back() : "";
  }

  std::map<std::string, std::vector<std::string>> options;
  // The operands, without their volume group.
  std::vector<std::string> names;
};

void ModelExecutor::end_step() {
  if (steps_left_ && --*steps_left_ == 0) throw Crash{};
}

void ModelExecutor::commit() {
  std::ranges::sort(host_.group.logical_volumes, {}, &Volume::name);
  ++host_.group.seqno;
  end_step();
}

void ModelExecutor::set_suspended(Volume& lv, bool suspended) {
  if (!lv.device) return;
  lv.device->suspended = suspended;
  end_step();
}

Status ModelExecutor::activate(Volume& lv) {
  if (lv.device) return {};
  if (host_.unknown_to_pool.contains(lv.id)) return refusal("No data available");
  lv.device.emplace();
  end_step();
  return {};
}

Status ModelExecutor::deactivate(Volume& lv) {
  if (is_open(lv)) return refusal("in use");
  lv.device.reset();
  host_.outdated_sizes.erase(lv.id);
  end_step();
  return {};
}

Status ModelExecutor::run(const lvm::LvmCommand& command) {
  ASSIGN_OR_RETURN(const auto words, command.arguments());
  const Arguments arguments{words};
  if (words.front() == "lvcreate") return lvcreate(arguments);
  if (host_.group.find(arguments.names.at(0)) == nullptr) return refusal("no such LV");
  if (words.front() == "lvchange") return lvchange(arguments);
  if (words.front() == "lvresize") return lvresize(arguments);
  if (words.front() == "lvrename") return lvrename(arguments);
  if (words.front() == "lvremove") return lvremove(arguments);
  throw std::invalid_argument{"the model lacks " + words.front()};
}

Status ModelExecutor::lvcreate(const Arguments& arguments) {
  const std::string name = arguments.value("-n");
  if (host_.group.find(name) != nullptr) return refusal("the name is taken");
  Volume lv;
  lv.name = name;
  lv.id = "created-at-" + std::to_string(host_.group.seqno);
  lv.tags = arguments.all("--addtag");
  lv.writable = arguments.value("-p") != "r";
  set_skip_flag(lv, arguments.value("-k") == "y");
  if (arguments.has("-s")) {
    const Volume& origin = host_.at(arguments.names.at(0));
    lv.origin = origin.name;
    lv.pool = origin.pool;
    lv.size = origin.size;
    host_.contents[lv.id] = host_.contents[origin.id];
  } else if (arguments.has("--thinpool")) {
    lv.pool = arguments.value("--thinpool").substr(volume_group().size() + 1);
    lv.size = {std::stoull(arguments.value("-V"))};
    host_.contents[lv.id] = "blank";
  } else {
    lv.size = {std::stoull(arguments.value("-l")) * host_.group.extent_size.value};
    host_.contents[lv.id] = "data of an earlier volume";
  }
  const bool is_thin = !lv.pool.empty();
  lv.role = is_thin ? model::LvRole::kThin : model::LvRole::kPlain;
  lv.segment_type = is_thin ? "thin" : "linear";
  if (is_thin) host_.unknown_to_pool.insert(lv.id);
  host_.group.logical_volumes.push_back(lv);
  commit();
  if (is_thin) {
    if (!lv.origin.empty()) set_suspended(host_.at(lv.origin), true);
    host_.unknown_to_pool.clear();
    end_step();
    if (!lv.origin.empty()) set_suspended(host_.at(lv.origin), false);
  }
  return arguments.value("-a") == "n" ? Status{} : activate(host_.at(name));
}

Status ModelExecutor::lvchange(const Arguments& arguments) {
  Volume& lv = host_.at(arguments.names[0]);
  if (arguments.value("-a") == "n") return deactivate(lv);
  // Without -K, LVM skips a volume with the flag, and succeeds.
  if (arguments.value("-a") == "y")
    return lv.skips_activation() && !arguments.has("-K") ? Status{} : activate(lv);
  if (arguments.has("--refresh")) {
    host_.outdated_sizes.erase(lv.id);
    set_suspended(lv, false);
    return {};
  }
  for (const std::string& tag : arguments.all("--deltag")) std::erase(lv.tags, tag);
  for (const std::string& tag : arguments.all("--addtag"))
    if (!std::ranges::contains(lv.tags, tag)) lv.tags.push_back(tag);
  if (arguments.has("-k")) set_skip_flag(lv, arguments.value("-k") == "y");
  if (arguments.has("-p")) lv.writable = arguments.value("-p") != "r";
  commit();
  return {};
}

Status ModelExecutor::lvresize(const Arguments& arguments) {
  const std::string& name = arguments.names[0];
  Volume& lv = host_.at(name);
  set_suspended(lv, true);
  if (lv.device) host_.outdated_sizes.emplace(lv.id, lv.size);
  lv.size = {std::stoull(arguments.value("-l")) * host_.group.extent_size.value};
  commit();
  host_.outdated_sizes.erase(host_.at(name).id);
  set_suspended(host_.at(name), false);
  return {};
}

Status ModelExecutor::lvrename(const Arguments& arguments) {
  const std::string& from = arguments.names[0];
  const std::string& to = arguments.names.at(1);
  if (host_.group.find(to) != nullptr) return refusal("the name is taken");
  for (Volume& other : host_.group.logical_volumes)
    if (other.origin == from) other.origin = to;
  host_.at(from).name = to;
  commit();
  return {};
}

Status ModelExecutor::lvremove(const Arguments& arguments) {
  const std::string& name = arguments.names[0];
  RETURN_IF_ERROR(deactivate(host_.at(name)));
  for (Volume& other : host_.group.logical_volumes)
    if (other.origin == name) other.origin.clear();
  std::erase_if(host_.group.logical_volumes, [&](const Volume& lv) { return lv.name == name; });
  commit();
  return {};
}

bool ModelExecutor::resume(const std::string& vg_id, const Names& volumes) {
  if (host_.is_locked) return false;
  for (Volume& lv : host_.group.logical_volumes)
    if (vg_id == host_.group.id && volumes.contains(lv.name) && lv.device && lv.device->suspended)
      set_suspended(lv, false);
  return true;
}

bool ModelExecutor::is_device_too_small(const Volume& lv) {
  return host_.outdated_sizes.contains(lv.id);
}

Status ModelExecutor::check_device_size(const Volume& lv) {
  if (is_device_too_small(lv)) return fail(Code::kInternal, "the device has another size");
  return {};
}

Status ModelExecutor::check_unused(const Group& /*group*/, const Volume& lv) {
  if (is_open(lv)) return fail(Code::kFailedPrecondition, "the volume is in use");
  return {};
}

Status ModelExecutor::make_ready(const Volume& lv, const Intent& intent) {
  if (!lv.is_active()) return fail(Code::kInternal, "the volume is not active");
  if (intent.kind == Intent::Kind::kCreate) host_.contents[lv.id] = "blank";
  end_step();
  return {};
}

}  // namespace lvmd::volumes::worker::test
