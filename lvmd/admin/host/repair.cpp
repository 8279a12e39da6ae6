#include "lvmd/admin/host/repair.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>

#include "lib/base/disks.hpp"
#include "lib/base/files.hpp"
#include "lib/base/split.hpp"
#include "lib/cli/host.hpp"
#include "lib/cli/terminal.hpp"
#include "lvmd/admin/host/programs.hpp"
#include "lvmd/admin/plan/disk_plan.hpp"
#include "lvmd/admin/plan/repair_plan.hpp"
#include "lvmd/lvm/metadata/thin_block.hpp"
#include "lvmd/lvm/metadata/thin_metadata.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::admin {
namespace {

class PoolRepair {
 public:
  PoolRepair(const GroupState& state, const action::RepairPool& request)
      : state_(state), request_(request), path_(state.path_of(request.name)) {}

  Status repair() {
    RETURN_IF_ERROR(read_facts());
    // An activation of the pool would let the kernel overwrite metadata that begins with zeroes.
    RETURN_IF_ERROR(with_metadata([this](const std::string& device) { return examine(device); }));
    // A pool without volumes has nothing to lose, but may have an empty superblock.
    const bool is_emptied = facts_.thin_ids.empty() && facts_.transaction_id != 0;
    if (examination_.has_all_mappings() && !is_emptied) {
      const Status activated = run(state_, activation(true, path_));
      if (activated) return {};
      // If thin_check finds no damage, the activation has failed for a reason that no repair
      // removes.
      const Status checked = with_metadata(
          [](const std::string& device) { return run({{"thin_check", "-q", device}}); });
      if (checked) return activated;
    }
    ASSIGN_OR_RETURN(const auto mark, plan_metadata_repair(state_, request_, examination_));
    if (mark) RETURN_IF_ERROR(run(state_, *mark));
    RETURN_IF_ERROR(replace_metadata());
    cli::note(
        fmt::format("The metadata is repaired. After you have checked the data, remove the old "
                    "metadata {}_metaN, "
                    "which `lvmctl list` shows, with `lvmctl remove --force`.",
                    path_));
    return run(state_, activation(true, path_));
  }

 private:
  Status read_facts() {
    ASSIGN_OR_RETURN(
        const auto rows,
        lvm_report(state_, {"lvs", "--all", state_.name},
                   "lv_name,pool_lv,thin_id,transaction_id,chunk_size,lv_size,lv_dm_path"));
    for (const ReportRow& row : rows) {
      const std::string& lv_name = row[0];
      const std::string& pool_name = row[1];
      if (lv_name == request_.name) {
        const std::uint64_t chunk_bytes = number_of(row[4]);
        const std::uint64_t pool_bytes = number_of(row[5]);
        facts_.transaction_id = number_of(row[3]);
        facts_.chunk_sectors = chunk_bytes / model::kSectorSize;
        facts_.chunks = pool_bytes / std::max<std::uint64_t>(chunk_bytes, 1);
      } else if (lv_name == request_.name + "_tmeta") {
        metadata_device_ = row[6];
      } else if (pool_name == request_.name) {
        const std::uint64_t thin_id = number_of(row[2]);
        facts_.thin_ids.insert(thin_id);
        examination_.volumes[thin_id] = lv_name;
      }
    }
    return {};
  }

  // Calls `use` with the pool's metadata device. LVM activates that device read-only.
  Status with_metadata(const std::function<Status(const std::string&)>& use) const {
    RETURN_IF_ERROR(run(state_, activation(true, path_ + "_tmeta")));
    const Status used = use(metadata_device_);
    RETURN_IF_ERROR(run(state_, activation(false, path_ + "_tmeta")));
    return used;
  }

  Status examine(const std::string& device) {
    const UniqueFd fd{::open(device.c_str(), O_RDONLY | O_CLOEXEC)};
    if (!fd) return fail_errno(errno, device);
    examination_.damaged = metadata::find_damaged_volumes(fd.get(), facts_);
    examination_.is_of_other_transaction = examination_.damaged && !facts_.thin_ids.empty() &&
                                           metadata::is_of_other_transaction(fd.get(), facts_);
    if (examination_.is_of_other_transaction) examination_.damaged.reset();
    return {};
  }

  [[nodiscard]] Status replace_metadata() const {
    for (const model::LogicalVolume& lv : state_.group.logical_volumes)
      if (lv.is_pool_spare() && is_lost(lv))
        RETURN_IF_ERROR(run(state_, {{"lvremove", "--yes", state_.path_of(lv.name)}}));
    std::vector numbers{facts_.transaction_id, facts_.chunk_sectors, facts_.chunks};
    numbers.insert(numbers.end(), facts_.thin_ids.begin(), facts_.thin_ids.end());
    const action::Lvm convert{
        {"lvconvert", "--yes", "--repair", path_},
        fmt::format(R"(global{{thin_repair_executable="{}" thin_repair_options=["{}","{}","{}"]}})",
                    cli::private_program(cli::kAdminProgram), kThinRepairCommand,
                    examination_.damaged ? "last" : "old", fmt::join(numbers, ","))};
    Status repaired = run(state_, convert);
    if (repaired) return {};
    // The spare LV grows only after a failure, because a newer thin_repair needs no extra space.
    ASSIGN_OR_RETURN(const bool has_grown, extend_spare());
    if (has_grown) repaired = run(state_, convert);
    if (repaired) return {};
    return fail(
        Code::kFailedPrecondition,
        "the metadata has not been replaced: {}. If the disks work and {} has free space, the "
        "pool cannot be repaired here: restore the backups of its volumes, as the guide "
        "\"Repair\" of lvmd's manual describes",
        repaired.error().message, kStateDirectory);
  }

  // Returns false if the spare is large enough.
  [[nodiscard]] Result<bool> extend_spare() const {
    using enum metadata::CommitChoice;
    std::uint64_t mappings = 0;
    RETURN_IF_ERROR(with_metadata([&](const std::string& device) -> Status {
      const UniqueFd fd{::open(device.c_str(), O_RDONLY | O_CLOEXEC)};
      if (!fd) return fail_errno(errno, device);
      mappings =
          metadata::count_mappings(fd.get(), facts_, examination_.damaged ? kOnlyLast : kAlsoOld);
      return {};
    }));
    ASSIGN_OR_RETURN(const auto commands, plan_larger_spare(state_, request_.name, mappings));
    if (commands.empty()) return false;
    cli::note("The snapshots need more space for their mappings, so the metadata grows.");
    for (const action::Lvm& command : commands) RETURN_IF_ERROR(run(state_, command));
    return true;
  }

  const GroupState& state_;
  const action::RepairPool& request_;
  std::string path_;
  std::string metadata_device_;
  metadata::ThinPoolFacts facts_;
  PoolExamination examination_;
};

// thin_restore needs a file, which can be larger than the memory.
Status restore_mappings(const UniqueFd& damaged, const std::string& output,
                        const metadata::ThinPoolFacts& facts, metadata::CommitChoice choice) {
  const std::string path = fmt::format("{}/thin.xml", kStateDirectory);
  std::ofstream xml{path};
  Status restored = metadata::recover_thin_metadata(damaged.get(), facts, choice, xml);
  if (restored) restored = run({{"thin_restore", "-q", "-i", path, "-o", output}});
  ::unlink(path.c_str());
  return restored;
}

}  // namespace

Status repair_pool(const GroupState& state, const action::RepairPool& repair) {
  return PoolRepair{state, repair}.repair();
}

Status run_thin_repair(std::span<const std::string> arguments) {
  std::vector<std::uint64_t> numbers;
  for (const std::string& word : split(arguments.size() == 6 ? arguments[1] : "", ','))
    numbers.push_back(number_of(word));
  if (numbers.size() < 3 || arguments[2] != "-i" || arguments[4] != "-o")
    return fail(Code::kInvalidArgument, "only LVM runs this command, for `lvmctl repair`");
  const metadata::ThinPoolFacts facts{.transaction_id = numbers[0],
                                      .chunk_sectors = numbers[1],
                                      .chunks = numbers[2],
                                      .thin_ids = {numbers.begin() + 3, numbers.end()}};
  const std::string& input = arguments[3];
  const std::string& output = arguments[5];
  const UniqueFd damaged{::open(input.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!damaged) return fail_errno(errno, input);
  // The output is opened anew for each use, because thin_repair and thin_restore open the device
  // exclusively, and their writes bypass its page cache.
  const auto open_output = [&output](int mode) {
    return UniqueFd{::open(output.c_str(), mode | O_CLOEXEC)};
  };
  const bool takes_last = arguments[0] == "last";
  // A newer thin_repair keeps the trees of snapshots shared, which needs less space. But it guesses
  // what it cannot read, so its result counts only if it has the mappings of the last commit.
  bool is_repaired = false;
  if (takes_last && !facts.thin_ids.empty()) {
    const Status rewritten = run({{"thin_repair", "-i", input, "-o", output}});
    is_repaired =
        rewritten && metadata::has_same_mappings(damaged.get(), open_output(O_RDONLY).get(), facts);
  }
  if (!is_repaired)
    RETURN_IF_ERROR(restore_mappings(
        damaged, output, facts,
        takes_last ? metadata::CommitChoice::kOnlyLast : metadata::CommitChoice::kAlsoOld));
  return metadata::correct_space_maps(open_output(O_RDWR).get());
}

Status run_fsck(const GroupState& state, const model::LogicalVolume& lv,
                const std::string& passphrase, FsckMode mode) {
  // In the order of FsckMode.
  constexpr std::array kModes{"unlock", "keep", "discard"};
  const model::DeviceState device = lv.device.value_or(model::DeviceState{});
  // Standard output has only the result of lvmctl.
  const UniqueFd errors{::dup(STDERR_FILENO)};
  ASSIGN_OR_RETURN(
      auto process,
      start_helper("lvmd-mounter",
                   {.arguments = {kFsckName, state.name, lv.name, std::to_string(device.major),
                                  std::to_string(device.minor), model::content_of(lv).fs_type,
                                  kModes.at(std::to_underlying(mode))},
                    .input = ProcessSpec::kPipe,
                    .output = errors.get()}));
  RETURN_IF_ERROR(write_all(process.input.get(), passphrase, "the passphrase"));
  process.input.reset();
  ASSIGN_OR_RETURN(const auto ended, process.wait());
  if (ended.succeeded()) return {};
  return fail(Code::kFailedPrecondition, "{}",
              ended.signal == 0 ? "" : "the repair " + describe(ended));
}

}  // namespace lvmd::admin
