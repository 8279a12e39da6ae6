#include "lvmd/transfers/mover/restic.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <ctime>
#include <filesystem>
#include <list>
#include <system_error>

#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lib/base/split.hpp"
#include "lib/base/this_process.hpp"
#include "lib/base/timestamp.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/transfers/mover/creation_lock.hpp"
#include "lvmd/transfers/record/location.hpp"

namespace lvmd::transfers::mover {
namespace {

// The maximum output that is kept in memory.
constexpr std::size_t kMaxOutputBytes = std::size_t{64} << 20U;
// The maximum error output that is kept. The last lines are kept, being the most specific.
constexpr std::size_t kMaxErrors = std::size_t{8} << 10U;

bool is_alive(std::int64_t pid) {
  return pid > 0 && (::kill(static_cast<pid_t>(pid), 0) == 0 || errno == EPERM);
}

bool is_restic(std::int64_t pid) {
  return program_name(static_cast<pid_t>(pid)) == kResticPath.substr(1);
}

void append_line(std::string& errors, std::string_view line) {
  errors += line;
  errors += '\n';
  if (errors.size() > kMaxErrors) errors.erase(0, errors.size() - kMaxErrors);
}

// Returns true only if the directory can be read, and has nothing but empty directories.
bool has_no_files(const std::filesystem::path& directory) {
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator entry{directory, error}, end;
       !error && entry != end; entry.increment(error))
    if (!std::filesystem::is_directory(entry->symlink_status(error))) return false;
  return !error;
}

// `restic init` writes a key and then the file `config`, and refuses a directory that has a key.
// The key is useless if nothing was ever encrypted with it. If this fails, restic reports the key.
void remove_key_of_interrupted_creation(const std::filesystem::path& repository) {
  std::error_code error;
  const auto type_of = [&](const char* name) {
    return std::filesystem::symlink_status(repository / name, error).type();
  };
  if (type_of("config") != std::filesystem::file_type::not_found ||
      type_of("keys") != std::filesystem::file_type::directory)
    return;
  for (const char* const name : {"data", "index", "snapshots"})
    if (!has_no_files(repository / name)) return;
  for (std::filesystem::directory_iterator key{repository / "keys", error}, end;
       !error && key != end; key.increment(error))
    std::filesystem::remove(key->path(), error);
}

// Explains a line of standard error while restic still runs.
v1::TransferError explain_line(ResticFailure restic_failure, const std::string& line) {
  restic_failure.errors = line;
  return explain(restic_failure);
}

}  // namespace

OutputHandler by_lines(OutputHandler on_line) {
  return [handle = std::move(on_line), lines = LineSplitter{}](std::string_view bytes) mutable {
    for (const std::string& line : lines.feed(bytes))
      if (auto failure = handle(line)) return failure;
    return std::optional<TransferFailure>{};
  };
}

Restic::Restic(const internal::MoverJob& job, const SecretFiles& files, Supervision& supervision)
    : job_(job),
      files_(files),
      commands_(job, files),
      redact_(job.credentials()),
      supervision_(supervision) {}

ResticFailure Restic::make_failure(std::string_view command) const {
  return {.step = supervision_.code(),
          .exit_code = 1,
          .repository = redact_(job_.repository().location()),
          .command = std::string{command}};
}

// A call and its program, whose handlers refer to this object.
class Restic::Prepared {
 public:
  Prepared(Restic& restic, ResticCall call)
      : restic_(restic), call_(std::move(call)), failure_(restic.make_failure(call_.name)) {}
  Prepared(const Prepared&) = delete;
  Prepared& operator=(const Prepared&) = delete;
  ~Prepared() = default;

  Program program() {
    if (restic_.is_lockless_) call_.command.arguments.emplace_back("--no-lock");
    return {.command = std::move(call_.command),
            .capabilities = call_.with_capabilities ? capabilities_for(restic_.job_.operation())
                                                    : Capabilities{0},
            .inherited = restic_.files_.descriptors(),
            .on_output =
                [this](std::string_view bytes) {
                  has_output_ = true;
                  return call_.on_output ? call_.on_output(bytes) : std::nullopt;
                },
            .on_error_line = [this](std::string_view line) { return take_error(line); },
            .input = std::move(call_.input),
            .on_exit = [this](int code) { return take_exit(code); },
            .reads_are_progress = call_.reads_are_progress};
  }

  [[nodiscard]] int exit_code() const { return exit_code_; }
  [[nodiscard]] const ResticFailure& failure() const { return failure_; }

 private:
  std::optional<TransferFailure> take_error(std::string_view line) {
    ErrorLine error = parse_error_line(line);
    error.text = restic_.redact_(error.text);
    if (!error.text.empty()) append_line(failure_.errors, error.text);
    const v1::Operation operation = restic_.job_.operation();
    if ((operation == v1::OPERATION_RESTORE || operation == v1::OPERATION_CHECK) && !has_output_ &&
        is_refused_lock(error.text)) {
      restic_.is_lockless_ = true;
      return TransferFailure{.error = explain_line(failure_, error.text)};
    }
    if (call_.on_error)
      if (auto failure = call_.on_error(error)) return failure;
    auto explained = explain_line(failure_, error.text);
    if (!is_out_of_space(explained, error.text)) return std::nullopt;
    return TransferFailure{.error = std::move(explained)};
  }

  std::optional<TransferFailure> take_exit(int code) {
    exit_code_ = code;
    if (std::ranges::contains(call_.expected_exit_codes, code)) return std::nullopt;
    failure_.exit_code = code;
    return TransferFailure{.error = explain(failure_)};
  }

  Restic& restic_;
  ResticCall call_;
  ResticFailure failure_;
  int exit_code_ = 0;
  bool has_output_ = false;
};

StepResult<int> Restic::call(ResticCall call) { return call_all({std::move(call)}); }

StepResult<void> Restic::run(ResticCall call) {
  const auto ended = this->call(std::move(call));
  RETURN_IF_ERROR(ended);
  return {};
}

StepResult<void> Restic::run_together(const std::vector<ResticCall>& calls) {
  RETURN_IF_ERROR(call_all(calls));
  return {};
}

StepResult<int> Restic::call_all(const std::vector<ResticCall>& calls) {
  const bool was_lockless = is_lockless_;
  std::list<Prepared> prepared;
  std::vector<Program> programs;
  programs.reserve(calls.size());
  for (const ResticCall& call : calls)
    programs.push_back(prepared.emplace_back(*this, call).program());
  auto ended = mover::run(programs, supervision_);
  if (ended) return prepared.front().exit_code();
  if (is_lockless_ != was_lockless) {
    log::notice("reading the repository without a lock, because the store accepts none");
    return call_all(calls);
  }
  if (ended.error().error.reason() == cause::kStalled)
    for (const Prepared& each : prepared)
      ended.error().error = explain_stall(std::move(ended.error().error), each.failure());
  return std::unexpected(std::move(ended.error()));
}

StepResult<std::optional<std::string>> Restic::output_of(ResticCall call) {
  std::string answer;
  const std::string_view name = call.name;
  call.on_output = [&](std::string_view bytes) -> std::optional<TransferFailure> {
    answer += bytes;
    if (answer.size() <= kMaxOutputBytes) return std::nullopt;
    return failed(supervision_.code(), cause::kMoverFailed,
                  fmt::format("restic {} printed more than {} bytes", name, kMaxOutputBytes))
        .error();
  };
  ASSIGN_OR_RETURN(const auto ended, this->call(std::move(call)));
  if (ended != 0) return std::nullopt;
  return answer;
}

StepResult<bool> Restic::open() { return open(commands_.list_locks()); }

StepResult<bool> Restic::open_without_region() {
  return open(commands_.list_locks_without_region());
}

StepResult<bool> Restic::open(CommandLine list_locks) {
  supervision_.record().step("opening");
  const ResticFailure restic_failure = make_failure("list locks");
  const auto start = std::chrono::steady_clock::now();
  const auto on_error = [&](const ErrorLine& error) -> std::optional<TransferFailure> {
    auto explained = explain_line(restic_failure, error.text);
    const auto tried = std::chrono::steady_clock::now() - start;
    if (!should_stop_retrying(explained, error.text, tried)) return std::nullopt;
    return TransferFailure{.error = std::move(explained)};
  };
  ASSIGN_OR_RETURN(const auto ids, output_of({.name = "list locks",
                                              .command = std::move(list_locks),
                                              .expected_exit_codes = {0, kNoRepository},
                                              .on_error = on_error}));
  locks_ = parse_ids(ids.value_or(""));
  return ids.has_value();
}

StepResult<void> Restic::create_repository() {
  CreationLock lock{job_, files_, supervision_};
  ASSIGN_OR_RETURN(const bool is_held, lock.acquire([this] { return open(); }));
  if (!is_held) return {};
  if (is_local(job_.repository().location())) remove_key_of_interrupted_creation(files_.location());
  auto created = initialize();
  lock.release();
  return created;
}

StepResult<void> Restic::initialize() {
  auto created = run({.name = "init", .command = commands_.init()});
  if (created || created.error().error.reason() != cause::kMoverFailed) return created;
  ASSIGN_OR_RETURN(const bool exists, open());
  return exists ? StepResult<void>{} : created;
}

StepResult<void> Restic::remove_stale_locks() {
  if (locks_.empty()) return {};
  for (const std::string& id : locks_) {
    ASSIGN_OR_RETURN(const auto text, output_of({.name = "cat lock",
                                                 .command = commands_.read_lock(id),
                                                 .expected_exit_codes = {0, 1}}));
    // The lock was removed in the meantime.
    if (!text) continue;
    const auto lock = parse_lock(*text);
    // restic removes such a lock without a signal.
    constexpr std::int64_t kStaleSeconds = std::int64_t{31} * 60;
    if (const auto time = lock ? parse_time(lock->time) : std::nullopt;
        time && std::time(nullptr) - time->seconds > kStaleSeconds)
      continue;
    // `unlock` checks whether a lock's process is alive by sending SIGHUP. restic ignores it, but
    // another process that reuses the pid may not.
    if (lock && lock->hostname == host_name() && is_alive(lock->pid) && !is_restic(lock->pid))
      return {};
  }
  auto unlocked = run({.name = "unlock", .command = commands_.unlock()});
  return is_lockless_ ? StepResult<void>{} : unlocked;
}

// restic exits with 0 if it cannot remove a snapshot, and `forget --prune` then deletes its data.
StepResult<void> Restic::forget(const std::vector<std::string>& snapshot_ids) {
  std::string refusal;
  const auto kept = [&] {
    return failed(supervision_.code(), cause::kAccessDenied,
                  fmt::format("repository {} has kept the backup and all its data: the store may "
                              "be append-only, so delete it with an account that may delete ({})",
                              job_.repository().location(), refusal));
  };
  const auto on_error = [&](const ErrorLine& error) -> std::optional<TransferFailure> {
    refusal = error.text;
    if (refusal.contains("Remove(<snapshot/") &&
        explain_line(make_failure("forget"), refusal).reason() == cause::kAccessDenied)
      return kept().error();
    return std::nullopt;
  };
  // Newer versions report it with this code.
  constexpr int kNotRemoved = 3;
  RETURN_IF_ERROR(run({.name = "forget",
                       .command = commands_.forget(snapshot_ids),
                       .expected_exit_codes = {0, kNotRemoved},
                       .on_error = on_error}));
  ASSIGN_OR_RETURN(const auto left,
                   output_of({.name = "list snapshots", .command = commands_.list_snapshots()}));
  for (const std::string& id : snapshot_ids)
    if (left.value_or("").contains(id)) return kept();
  return {};
}

StepResult<std::vector<Snapshot>> Restic::snapshots_of(std::string_view backup_id,
                                                       std::string_view origin_id) {
  ASSIGN_OR_RETURN(
      const auto text,
      output_of({.name = "snapshots", .command = commands_.snapshots_of(backup_id, origin_id)}));
  auto snapshots = parse_snapshots(text.value_or(""));
  if (!snapshots)
    return failed(supervision_.code(), cause::kMoverFailed, snapshots.error().message);
  std::ranges::sort(*snapshots, std::ranges::greater{}, &Snapshot::time);
  return *std::move(snapshots);
}

}  // namespace lvmd::transfers::mover
