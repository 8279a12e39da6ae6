#include "lvmd/volumes/launcher/module.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <filesystem>
#include <sstream>
#include <string_view>
#include <system_error>
#include <utility>

#include "lib/base/log.hpp"
#include "lib/base/run_program.hpp"
#include "lib/base/state_directory.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/ipc/version.hpp"
#include "lvmd/supervisor/sandbox.hpp"

namespace lvmd::volumes {
namespace {

using supervisor::ServiceProcess;

std::string lvm_path() {
  for (const char* const path : {"/usr/sbin/lvm", "/sbin/lvm"})
    if (std::filesystem::exists(path)) return path;
  return "/usr/sbin/lvm";
}

// Logs LVM's version. lvmd depends on how liblvm2cmd behaves between commands, which LVM does not
// guarantee [P-EXT-2].
bool is_library_tested() {
  constexpr std::string_view kOldest = "2.03.11";
  constexpr std::string_view kNewest = "2.03.31";
  const auto printed =
      run_program(lvm_path(), std::array<std::string, 1>{"version"}, std::chrono::seconds{20});
  // "LVM version:     2.03.16(2) (2022-05-18)"
  constexpr std::string_view kLabel = "LVM version:";
  std::string version = "unknown";
  if (const std::size_t at = printed ? printed->out.find(kLabel) : std::string::npos;
      at != std::string::npos) {
    std::istringstream{printed->out.substr(at + kLabel.size())} >> version;
    version.resize(std::min(version.find('('), version.size()));
  }
  const bool is_tested =
      version.size() == kOldest.size() && version >= kOldest && version <= kNewest;
  if (is_tested)
    log::info(fmt::format("LVM's version is {}", version));
  else
    log::warning(
        fmt::format("LVM's version is {}, and lvmd was tested only with liblvm2cmd {} to {}, so it "
                    "runs the slower lvm binary instead{}",
                    version, kOldest, kNewest, printed ? "" : ". " + printed.error().message));
  return is_tested;
}

// Returns the volumes that have an intent in `directory`. Ignores errors, because the worker reads
// the same directory and reports them.
std::vector<std::string> names_in(const std::filesystem::path& directory) {
  std::vector<std::string> names;
  std::error_code error;
  std::filesystem::directory_iterator entry{directory, error};
  for (; !error && entry != std::filesystem::directory_iterator{}; entry.increment(error))
    if (std::string name = entry->path().filename().string(); name != kUnfinishedIntent)
      names.push_back(std::move(name));
  return names;
}

class SupervisorModule final : public supervisor::Module {
 public:
  SupervisorModule(const supervisor::ModuleContext& context, supervisor::ProgramFile observer,
                   supervisor::ProgramFile worker)
      : observer_program_(std::move(observer)), worker_program_(std::move(worker)) {
    const std::string version{ipc::version()};
    observer_.set_version(version);
    observer_.set_lvm_path(lvm_path());
    worker_.set_version(version);
    worker_.set_runtime_directory(context.runtime_directory);
    worker_.set_state_directory(context.state_directory);
    worker_.set_lvm_path(lvm_path());
    std::vector<std::string> prefix = context.config.lvm_command_prefix;
    if (context.config.uses_lvm_library() && !is_library_tested()) prefix = {lvm_path()};
    if (prefix == config::native_command_prefix()) {
      log::info("LVM commands run through liblvm2cmd");
    } else {
      log::info(fmt::format("LVM commands run through: {}", fmt::join(prefix, " ")));
      for (auto* const field :
           {worker_.mutable_lvm_command_prefix(), observer_.mutable_lvm_command_prefix()})
        field->Assign(prefix.begin(), prefix.end());
    }
    reconfigure(context.config);
  }

  void reconfigure(const config::Config& config) override {
    volume_groups_ = config.volume_groups();
    *observer_.mutable_catalog() = *worker_.mutable_catalog() = ipc::to_proto(config.catalog);
  }

  std::vector<ServiceProcess> processes() const override {
    std::vector<ServiceProcess> processes;
    for (const std::string& volume_group : volume_groups_) {
      processes.push_back(observer(volume_group));
      processes.push_back(worker(volume_group));
    }
    return processes;
  }

  void add_setup(internal::ServerSetup& setup) const override {
    for (const std::string& volume_group : volume_groups_) {
      internal::HiddenVolumesOfGroup& hidden = *setup.add_hidden();
      hidden.set_volume_group(volume_group);
      for (const std::string& name :
           names_in(intents_of_new_volumes(worker_.state_directory(), volume_group)))
        hidden.add_names(name);
    }
  }

 private:
  [[nodiscard]] ServiceProcess observer(const std::string& volume_group) const {
    ServiceProcess process{
        .name = fmt::format("lvmd-observer {}", volume_group),
        .program = &observer_program_,
        .arguments = {volume_group},
        .confine = [] { return supervisor::confine(supervisor::kObserverRights); },
        .setup =
            [this, volume_group] {
              internal::ControlFrame frame;
              *frame.mutable_observer() = observer_;
              frame.mutable_observer()->set_volume_group(volume_group);
              return frame;
            }};
    process.attached.mutable_observer_attached()->set_volume_group(volume_group);
    return process;
  }

  [[nodiscard]] ServiceProcess worker(const std::string& volume_group) const {
    ServiceProcess process{.name = fmt::format("lvmd-worker {}", volume_group),
                           .program = &worker_program_,
                           .arguments = {volume_group},
                           .confine = [] { return supervisor::confine(supervisor::kWorkerRights); },
                           .setup =
                               [this, volume_group] {
                                 internal::ControlFrame frame;
                                 *frame.mutable_worker() = worker_;
                                 frame.mutable_worker()->set_volume_group(volume_group);
                                 return frame;
                               },
                           .shutdown_label = volume_group};
    process.attached.mutable_worker_attached()->set_volume_group(volume_group);
    return process;
  }

  supervisor::ProgramFile observer_program_;
  supervisor::ProgramFile worker_program_;
  std::vector<std::string> volume_groups_;
  // Without the volume group, which is set for each process.
  internal::ObserverSetup observer_;
  internal::WorkerSetup worker_;
};

}  // namespace

Result<std::unique_ptr<supervisor::Module>> make_supervisor_module(
    const supervisor::ModuleContext& context, supervisor::Host& /*host*/) {
  ASSIGN_OR_RETURN(auto observer,
                   supervisor::ProgramFile::open(context.program_directory + "/lvmd-observer"));
  ASSIGN_OR_RETURN(auto worker,
                   supervisor::ProgramFile::open(context.program_directory + "/lvmd-worker"));
  return std::make_unique<SupervisorModule>(context, std::move(observer), std::move(worker));
}

}  // namespace lvmd::volumes
