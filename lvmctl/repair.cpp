// `lvmctl repair`, for a thin pool or for the file system of a volume [P-DISK-7].
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>

#include "lib/base/attributes.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/state_directory.hpp"
#include "lvmctl/features.hpp"
#include "lvmctl/mirrors.hpp"
#include "lvmctl/terminal.hpp"
#include "lvmctl/volumes.hpp"

namespace lvmd::ctl {
namespace {

// With the second option, thin_check also frees leaked chunks and clears the kernel's flag.
constexpr const char* kThinCheck =
    R"(global{thin_check_options=["-q","--clear-needs-check-flag"]})";
constexpr const char* kRepairTag = "lvmctl-repair";

// True if the kernel has replaced a superblock of zeroes with that of an empty pool.
bool is_reinitialized(const LvmVolume& pool) {
  return pool.pool_state == "transaction_id_mismatch" && pool.condition.reason == "ThinPoolDamaged";
}

// The steps refer to the object.
class PoolRepair {
 public:
  PoolRepair(std::string volume_group, std::string pool, LvmView view)
      : volume_group_(std::move(volume_group)),
        pool_(std::move(pool)),
        path_(volume_group_ + "/" + pool_),
        view_(std::move(view)) {}

  Status run(const Options& options) {
    const LvmGroup& group = view_.group;
    if (!group.has_pool(pool_))
      return fail(Code::kNotFound, "LVM finds no thin pool {}: see `lvmctl status`", path_);
    const LvmVolume& pool = group.volumes.at(pool_);
    const bool works = pool.pool_state == "ok" || pool.pool_state == "out_of_data_space";
    if (pool.is_lost || (pool.pool_state == "transaction_id_mismatch" && !is_reinitialized(pool)))
      return fail(Code::kFailedPrecondition, "{}", pool.condition.message);
    std::vector<std::string> volumes;
    bool has_inactive = false;
    for (const auto& [name, lv] : group.volumes) {
      if (lv.pool != pool_) continue;
      volumes.push_back(name);
      has_inactive = has_inactive || (lv.device == 0 && !lv.attr.ends_with('k'));
    }
    std::vector<Step> steps;
    const bool checks = !works || options.force;
    if (checks) {
      RETURN_IF_ERROR(check_closed(group, volumes));
      RETURN_IF_ERROR(check_spare());
      steps.push_back(
          {fmt::format("Deactivate thin pool {} and its {} volumes", path_, volumes.size()),
           [this] { return deactivate(); }});
      steps.push_back(
          {fmt::format("Check its metadata. If that is damaged, repair a copy with "
                       "thin_repair, and keep the original as {}_metaN. Without a superblock, the "
                       "last state must be guessed, which can lose or mix up data",
                       path_),
           [this] { return check_and_repair(); }});
    } else {
      note(fmt::format("The kernel reports no damage of {}. --force checks it anyway.", path_));
    }
    if (group.volumes.at(pool_ + "_tdata").has_copies() &&
        std::ranges::none_of(group.pvs, &LvmPv::is_missing) &&
        (checks || !group.volumes.at(pool_ + "_tmeta").has_copies()))
      steps.push_back({"Mirror the metadata, if it is new",
                       [this] { return add_leg(volume_group_, view_, pool_ + "_tmeta"); }});
    if (checks || has_inactive)
      steps.push_back({"Activate the volumes", [this] { return activate_volumes(); }});
    return ctl::apply(options, steps);
  }

 private:
  Status check_spare() const {
    std::uint64_t room = view_.group.free_bytes;
    for (const auto& [name, lv] : view_.group.volumes)
      if (name.ends_with("_pmspare")) room += lv.size_bytes;
    const std::uint64_t needed = view_.group.volumes.at(pool_ + "_tmeta").size_bytes;
    if (room >= needed) return {};
    return fail(Code::kResourceExhausted,
                "the repair needs {} for a copy of the metadata: remove a thick volume, or add a "
                "disk with `lvmctl setup --disk`",
                format_size(needed));
  }

  Status change(const std::string& activation, const std::string& operand) const {
    LvmView view = view_;
    view.settings += kThinCheck;
    // The plan has checked that at most a leg is missing.
    return run_lvm(view, {"lvchange", "--yes", "--activate=" + activation,
                          "--activationmode=partial", operand});
  }

  [[nodiscard]] std::string volumes() const {
    return fmt::format(R"(--select=vg_name="{}"&&pool_lv="{}")", volume_group_, pool_);
  }

  Status deactivate() {
    ASSIGN_OR_RETURN(view_, read_again(volume_group_, view_));
    RETURN_IF_ERROR(change("n", volumes()));
    return change("n", path_);
  }

  // Returns a shell command for each attempt of `lvconvert --repair`, the most exact one first.
  // LVM passes the arguments "-i OLD -o NEW".
  Result<std::vector<std::string>> repair_methods(bool has_empty_superblock) const {
    ASSIGN_OR_RETURN(const auto pool,
                     lvm_report(view_, {"lvs", path_}, "transaction_id,chunk_size"));
    ASSIGN_OR_RETURN(const auto rows, lvm_report(view_, {"lvs", volumes()}, "thin_id"));
    const std::uint64_t chunk = parse_number<std::uint64_t>(pool.at(0)[1]).value_or(1);
    const std::uint64_t chunks = view_.group.volumes.at(pool_).size_bytes / chunk;
    std::string facts = fmt::format("{} {} {}", pool[0][0], chunk / 512, chunks);
    for (const auto& row : rows) facts += " " + row[0];
    const std::string search = fmt::format(
        "({0}/lvmd-inspect thin-metadata $2 {1} >{2}/thin.xml && "
        "thin_restore -q -i {2}/thin.xml -o $4; code=$?; rm {2}/thin.xml; exit $code)",
        LVMD_LIBEXECDIR, facts, kStateDirectory);
    // thin_repair would believe that superblock.
    if (has_empty_superblock) return std::vector{search};
    // thin_repair 0.9 also succeeds if it has saved nothing. The last attempt must save a volume,
    // and the devices of reserved chunks do not count.
    return std::vector{
        fmt::format("thin_repair $* && {}/lvmd-inspect thin-compare $2 $4 {}", LVMD_LIBEXECDIR,
                    facts),
        search,
        fmt::format(
            "thin_repair --transaction-id={} --data-block-size={} --nr-data-blocks={} $* && "
            "thin_dump --skip-mappings $4 | grep -v dev_id=.167772[01][0-9] | grep -q dev_id",
            pool[0][0], chunk / 512, chunks)};
  }

  Status replace_metadata(bool has_empty_superblock) const {
    ASSIGN_OR_RETURN(const auto methods, repair_methods(has_empty_superblock));
    Status repaired;
    for (const std::string& command : methods) {
      const bool is_search = command.contains("thin-metadata");
      if (is_search)
        note(
            "warning: thin_repair cannot recover the last state of the pool, so lvmctl searches "
            "for it. If it finds only an older one, volumes lack recent writes, and after discards "
            "they can get chunks that another volume has used since.");
      LvmView view = view_;
      view.settings += fmt::format(
          R"(global{{thin_repair_executable="/bin/sh" )"
          R"(thin_repair_options=["-c","{} && {}/lvmd-inspect thin-correct $4","sh"]}})",
          command, LVMD_LIBEXECDIR);
      repaired = run_lvm(view, {"lvconvert", "--yes", "--repair", path_});
      // Only the failure of the tool itself justifies another attempt, or the advice below.
      if (repaired || !repaired.error().message.contains("Repair of thin metadata"))
        return repaired;
      if (is_search && !repaired.error().message.contains("(status:3)"))
        return fail(
            Code::kUnavailable,
            "the metadata has not been replaced: check the disks and the free space in {}, and "
            "repeat the command ({})",
            kStateDirectory, repaired.error().message);
    }
    return fail(
        Code::kFailedPrecondition,
        "the metadata cannot be repaired, and has not been replaced. A newer thin_repair may save "
        "some volumes. To give up all volumes of the "
        "pool, run `lvremove -ff {}` and `lvmctl setup`, and restore their backups ({})",
        path_, repaired.error().message);
  }

  // LVM does not check such metadata, and at an activation the kernel overwrites its first blocks.
  Result<bool> begins_with_zeroes() const {
    const std::string metadata = path_ + "_tmeta";
    ASSIGN_OR_RETURN(const auto row, lvm_report(view_, {"lvs", metadata}, "lv_dm_path"));
    RETURN_IF_ERROR(change("y", metadata));
    std::array<char, 64> header{};
    std::ifstream device{row.at(0)[0], std::ios::binary};
    const bool is_open = device.is_open();
    // After an IO error, the kernel cannot take the metadata for new either.
    const bool is_read = static_cast<bool>(device.read(header.data(), header.size()));
    device.close();
    RETURN_IF_ERROR(change("n", metadata));
    if (!is_open) return fail(Code::kUnavailable, "cannot open {}: repeat the command", row[0][0]);
    // The metadata of a pool that has never been used can begin with zeroes too.
    ASSIGN_OR_RETURN(const auto pool, lvm_report(view_, {"lvs", path_}, "transaction_id"));
    return is_read && header == decltype(header){} && pool.at(0)[0] != "0";
  }

  Status check_and_repair() {
    ASSIGN_OR_RETURN(const bool lacks_superblock, begins_with_zeroes());
    bool is_empty = false;
    if (!lacks_superblock) {
      const Status checked = change("y", path_);
      ASSIGN_OR_RETURN(view_, read_again(volume_group_, view_));
      // LVM notices empty metadata only if it is at least two transactions behind.
      is_empty = checked ? is_reinitialized(view_.group.volumes.at(pool_))
                         : checked.error().message.contains("transaction_id is 0,");
      // Only damage justifies a repair.
      if (!is_empty && (checked || !checked.error().message.contains("Check of pool")))
        return checked;
    }
    if (is_empty) {
      note(
          "warning: at an earlier activation, the kernel has overwritten the first blocks of the "
          "metadata, which may have had the newest mappings.");
      RETURN_IF_ERROR(deactivate());
    }
    for (const auto& [name, lv] : view_.group.volumes)
      if (name.ends_with("_pmspare") && lv.is_lost)
        RETURN_IF_ERROR(run_lvm(view_, {"lvremove", "--yes", volume_group_ + "/" + name}));
    RETURN_IF_ERROR(replace_metadata(is_empty));
    const LvmGroup before = view_.group;
    ASSIGN_OR_RETURN(view_, read_again(volume_group_, view_));
    for (const auto& [name, lv] : view_.group.volumes)
      if (name.starts_with(pool_ + "_meta") && lv.is_visible && !before.volumes.contains(name))
        note(
            fmt::format("A repair can lose blocks without an error. Check the data of the volumes, "
                        "and then remove the old metadata with `lvmctl remove --force {}/{}`.",
                        volume_group_, name));
    return change("y", path_);
  }

  Status activate_volumes() const {
    const Status activated = change("y", volumes());
    if (activated) return {};
    return fail(Code::kFailedPrecondition,
                "the pool has lost the volumes that `lvmctl list` shows as inactive: restore their "
                "backups ({})",
                activated.error().message);
  }

  std::string volume_group_;
  std::string pool_;
  std::string path_;
  LvmView view_;
};

Status run_fsck(const Volume& volume, const std::string& passphrase, const char* mode) {
  const v1::VolumeStatus& status = volume.status;
  // Standard output has only the result of lvmctl.
  const UniqueFd errors{::dup(STDERR_FILENO)};
  ASSIGN_OR_RETURN(
      auto process,
      start_helper("lvmd-mounter",
                   {.arguments = {kFsckName, volume.volume_group, volume.name(),
                                  std::to_string(status.dev_major()),
                                  std::to_string(status.dev_minor()), status.fs_type(), mode},
                    .input = ProcessSpec::kPipe,
                    .output = errors.get()}));
  RETURN_IF_ERROR(write_all(process.input.get(), passphrase, "the passphrase"));
  process.input.reset();
  ASSIGN_OR_RETURN(const auto ended, process.wait());
  if (ended.succeeded()) return {};
  return fail(Code::kFailedPrecondition, "{}",
              ended.signal == 0 ? "" : "the repair " + describe(ended));
}

Status check_repairable(const Volume& volume, const LvmGroup& group) {
  const v1::VolumeStatus& status = volume.status;
  const auto refuse = [&volume](const std::string& why) {
    return fail(Code::kFailedPrecondition, "cannot repair volume {}: {}", volume.name(), why);
  };
  if (!group.volumes.contains(volume.name())) return refuse("LVM does not find it");
  const LvmCondition& condition = group.volumes.at(volume.name()).condition;
  // The tools would take the IO errors of a full pool for damage.
  if (condition.state == "unusable" || condition.reason == "ThinPoolDegraded")
    return refuse(condition.message);
  if (status.raw_block())
    return refuse("it is a raw block volume, so only its application knows the content");
  if (status.read_only()) return refuse("it is read-only: repair a clone of it");
  if (!status.restore().empty()) return refuse("its restore is not complete");
  return check_closed(group, {volume.name()});
}

// True for the tags that describe the content, which a snapshot shares with its origin.
bool is_inherited(const std::string& tag) {
  const auto has_key = [&tag](std::string_view key) {
    return tag.starts_with(fmt::format("lvmd.v1:{}=", key));
  };
  return has_key("fs") || has_key("mode") ||
         std::ranges::any_of(kAttributeKinds, has_key, &AttributeKind::tag_key);
}

// The error is a clause that says why no snapshot is possible.
Result<Step> plan_snapshot(Daemon& daemon, const v1::NodeStatus& node, const Volume& volume,
                           const LvmView& view) {
  // udev does not scan a volume that has a UUID as its name.
  const std::string name = new_uuid();
  const std::string description = fmt::format(
      "Keep the present state in the snapshot {0}. After you have checked the data, run `lvmctl "
      "remove --force {0}`",
      name);
  const LvmVolume& lv = view.group.volumes.at(volume.name());
  if (std::ranges::any_of(view.group.pvs, &LvmPv::is_missing))
    return fail(Code::kUnavailable, "LVM takes no snapshot while a disk is missing");
  std::vector<std::string> command{
      "lvcreate", "--snapshot", "--permission=r", "--setactivationskip=n", "--addtag", kRepairTag,
      "--name",   name,         volume.path()};
  for (const std::string& tag : lv.tags)
    if (is_inherited(tag)) command.push_back("--addtag=" + tag);
  const auto create = [&view](const std::vector<std::string>& words) {
    return [&view, words] { return run_lvm(view, words); };
  };
  if (!lv.pool.empty()) {
    // lvmd counts a snapshot with its full size, but this one needs little space in the pool.
    if (find_class(node, volume.status.device_class())
            .value_or(v1::DeviceClassStatus{})
            .available_bytes() < lv.size_bytes)
      return Step{description, create(command)};
    return Step{description, [&daemon, &volume, name] {
                  return copy(daemon, volume, name, client::AccessType{"ro"}, 0,
                              client::LvmTag{kRepairTag});
                }};
  }
  // A repair rewrites only metadata.
  const std::uint64_t bytes =
      std::max(lv.size_bytes / 32, std::min<std::uint64_t>(lv.size_bytes, 1U << 30U));
  if (2 * bytes > view.group.free_bytes)
    return fail(Code::kResourceExhausted, "the volume group lacks {} for a snapshot",
                format_size((2 * bytes) - view.group.free_bytes));
  command.push_back(fmt::format("--size={}b", bytes));
  return Step{description + "; until then, the volume is slower, and cannot be expanded or removed",
              create(command)};
}

Status repair_file_system(const Options& options) {
  ASSIGN_OR_RETURN(auto daemon, connect(options, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto node, daemon.status(/*with_volumes=*/true));
  ASSIGN_OR_RETURN(const auto volume, find_volume(node, options.volume, ""));
  if (!volume.status.managed()) RETURN_IF_ERROR(check_is_ours(options, volume, "repair"));
  ASSIGN_OR_RETURN(const auto view, read_lvm(volume.volume_group));
  RETURN_IF_ERROR(check_repairable(volume, view.group));
  std::string passphrase;
  if (volume.status.encrypted() && !options.dry_run) {
    ASSIGN_OR_RETURN(passphrase, read_passphrase("--key-file", options.key_file,
                                                 "Passphrase of " + volume.name(), false));
    if (passphrase.empty())
      return fail(Code::kInvalidArgument, "--key-file {} is empty", options.key_file);
    RETURN_IF_ERROR(run_fsck(volume, passphrase, "unlock"));
  }
  std::vector<Step> steps;
  const auto snapshot = plan_snapshot(daemon, node, volume, view);
  if (snapshot) steps.push_back(*snapshot);
  const bool may_discard = !steps.empty() || options.force;
  steps.push_back(
      {fmt::format("Repair the file system of {}, which can remove damaged files{}", volume.path(),
                   snapshot ? "" : ". This cannot be undone, because " + snapshot.error().message),
       [&] { return run_fsck(volume, passphrase, may_discard ? "discard" : "keep"); }});
  return ctl::apply(options, steps);
}

}  // namespace

Status repair(const Options& options) {
  ASSIGN_OR_RETURN(const auto config, required_config(options));
  std::vector<std::pair<std::string, std::string>> named;
  for (const auto& [group, pools] : config.volume_groups)
    for (const std::string& pool : pools)
      if (const std::string path = fmt::format("{}/{}", group, pool);
          options.volume == pool || options.volume == path || options.volume == "/dev/" + path)
        named.emplace_back(group, pool);
  if (named.empty()) return repair_file_system(options);
  if (named.size() > 1)
    return fail(Code::kInvalidArgument, "several volume groups have a pool {}: pass VG/POOL",
                options.volume);
  ASSIGN_OR_RETURN(const auto lock, lock_host());
  const auto& [group, pool] = named.front();
  ASSIGN_OR_RETURN(auto view, read_lvm(group));
  return PoolRepair{group, pool, std::move(view)}.run(options);
}

}  // namespace lvmd::ctl
