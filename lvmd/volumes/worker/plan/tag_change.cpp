// The part of plan.hpp that changes mutable tags.
#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "lib/base/reason.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/capacity/metadata_space.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/volumes/worker/plan/checks.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"
#include "lvmd/volumes/worker/plan/plan.hpp"

namespace lvmd::volumes::worker {
namespace {

bool contains(std::span<const std::string> tags, std::string_view tag) {
  return std::ranges::find(tags, tag) != tags.end();
}

Status check_request(const TagsRequest& request) {
  for (const auto* const tags : {&request.add, &request.remove})
    for (const std::string& tag : *tags) RETURN_IF_ERROR(model::check_mutable_tag(tag));
  for (const std::string& tag : request.add)
    if (contains(request.remove, tag))
      return fail(Code::kInvalidArgument,
                  "tag \"{}\" is both in the tags to add and in the tags to remove", tag);
  for (const std::string& key : request.replace)
    RETURN_IF_ERROR(
        model::check_mutable_tag(fmt::format("{}{}=value", model::kPrivateTagPrefix, key)));
  return {};
}

std::string_view value_of(std::string_view tag) { return tag.substr(tag.find('=') + 1); }

// A key has at most one value.
Status check_single(const std::string& volume, std::span<const std::string> tags,
                    const std::string& added) {
  const std::string_view key = model::private_key(added);
  for (const std::string& tag : tags)
    if (tag != added && model::private_key(tag) == key)
      return fail(Code::kFailedPrecondition,
                  "volume {} has the tag {}={} and cannot have {}={} too", volume, key,
                  value_of(tag), key, value_of(added))
          .because(reason::kMarkDiffers)
          .about(key, value_of(added))
          .with(key::kExisting, value_of(tag));
  return {};
}

}  // namespace

Result<Plan> plan_tags(const model::VolumeGroup& group, const model::ClassCatalog& catalog,
                       const TagsRequest& request) {
  ASSIGN_OR_RETURN(const auto found,
                   request.device_class.empty()
                       ? find_volume(group, request.name)
                       : find_volume(group, catalog, request.device_class, request.name));
  const model::LogicalVolume& lv = *found;
  RETURN_IF_ERROR(check_request(request));
  std::vector<std::string> removed;
  std::vector<std::string> after;
  for (const std::string& tag : lv.tags) {
    const bool replaced =
        contains(request.replace, model::private_key(tag)) && !contains(request.add, tag);
    (replaced || contains(request.remove, tag) ? removed : after).push_back(tag);
  }
  std::vector<std::string> added;
  for (const std::string& tag : request.add) {
    if (contains(after, tag)) continue;
    RETURN_IF_ERROR(check_single(lv.name, after, tag));
    added.push_back(tag);
    after.push_back(tag);
  }
  if (added.empty() && removed.empty()) return Plan{};
  RETURN_IF_ERROR(model::check_complete(group));
  lvm::LvmCommand command = tags_command(group.name, lv.name, added, removed);
  RETURN_IF_ERROR(command.line());
  Plan plan{.commands = {std::move(command)}};
  plan.intent.volume = lv.name;
  plan.only_if_blank = request.only_if_blank && !added.empty();
  plan.single_commit = true;
  plan.metadata_increase = model::min_metadata_bytes(added);
  return plan;
}

}  // namespace lvmd::volumes::worker
