#include "lvmd/transfers/launcher/movers.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/reason.hpp"
#include "lib/base/split.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/lvm/devmapper/dm_control.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/transfers/record/job.hpp"
#include "lvmd/transfers/record/location.hpp"
#include "lvmd/transfers/record/record.hpp"
#include "lvmd/transfers/record/record_files.hpp"

// sysmacros.h defines these macros, but VolumeDevice has fields with the same names.
#undef major
#undef minor

namespace lvmd::transfers {
namespace {

Status check_device(const internal::VolumeDevice& device,
                    std::span<const std::string> volume_groups,
                    const std::filesystem::path& sysfs) {
  if (!std::ranges::contains(volume_groups, device.volume_group()))
    return fail(Code::kInvalidArgument, "volume group \"{}\" is not configured",
                device.volume_group());
  const std::string number = fmt::format("{}:{}", device.major(), device.minor());
  const std::filesystem::path directory = sysfs / "dev/block" / number / "dm";
  const std::string name = first_line(directory / "name");
  if (name == model::dm_device_name(device.volume_group(), device.name()) &&
      first_line(directory / "uuid") == device.uuid())
    return {};
  return fail(
      Code::kFailedPrecondition,
      "device {} is no longer volume {}/{} (it is now {}): the device has changed; try again",
      number, device.volume_group(), device.name(),
      name.empty() ? "not a device-mapper device" : name);
}

}  // namespace

Status check_mover_job(const internal::MoverJob& job, const config::TransferSettings& limits,
                       std::span<const std::string> volume_groups,
                       const std::filesystem::path& sysfs) {
  RETURN_IF_ERROR(check_job(job));
  RETURN_IF_ERROR(check_settings(job.settings()));
  if (job.has_base()) RETURN_IF_ERROR(check_device(job.base(), volume_groups, sysfs));
  if (is_stream(job.operation())) return check_device(job.device(), volume_groups, sysfs);
  RETURN_IF_ERROR(
      check_below_roots("repository.location", job.repository().location(), limits.local_roots));
  return job.has_device() ? check_device(job.device(), volume_groups, sysfs) : Status{};
}

namespace {

Time wall_clock() { return std::chrono::system_clock::now(); }

// The kernel's tables say where the volume's mappings are. Reading them waits for no disk.
void add_thin_device(internal::MoverJob& job, const std::filesystem::path& sysfs) {
  auto control = devmapper::DmControl::open();
  if (!control) return;
  const auto table_of = [&](unsigned minor_number) {
    return split(control->table(makedev(job.device().major(), minor_number)).value_or(""), ' ');
  };
  // "POOL ID". A third word is an external origin, which provides the unallocated chunks.
  const auto thin = table_of(job.device().minor());
  if (thin.size() != 2 ||
      !first_line(sysfs / "dev/block" / thin[0] / "dm/uuid").ends_with("-tpool"))
    return;
  const auto id = parse_number<std::uint64_t>(thin[1]);
  const auto pool_minor = parse_number<unsigned>(split(thin[0], ':').back());
  if (!id || !pool_minor) return;
  const auto pool = table_of(*pool_minor);
  if (pool.empty()) return;
  if (job.has_base()) {
    const auto base = table_of(job.base().minor());
    const auto base_id = base.size() == 2 && base[0] == thin[0]
                             ? parse_number<std::uint64_t>(base[1])
                             : std::nullopt;
    if (!base_id) return;
    job.mutable_settings()->mutable_thin()->set_base_id(*base_id);
  }
  job.mutable_settings()->mutable_thin()->set_metadata(pool.front());
  job.mutable_settings()->mutable_thin()->set_id(*id);
}

// Returns a sealed memfd, at offset 0, with the serialized job and its credentials [P-XFER-5].
Result<UniqueFd> seal_job(const internal::MoverJob& job) {
  UniqueFd fd{::memfd_create("lvmd-mover-job", MFD_ALLOW_SEALING | MFD_CLOEXEC)};
  if (!fd) return fail_errno(errno, "memfd_create");
  std::string bytes = job.SerializeAsString();
  const Status written = write_all(fd.get(), bytes, "write a mover's job");
  ipc::wipe(bytes);
  RETURN_IF_ERROR(written);
  if (::lseek(fd.get(), 0, SEEK_SET) != 0) return fail_errno(errno, "lseek");
  if (::fcntl(fd.get(), F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) != 0)
    return fail_errno(errno, "seal a mover's job");
  return fd;
}

// Returns the record for a mover that could not be started.
internal::TransferRecord failed(const internal::TransferRecord& record, const Error& error,
                                Time now) {
  internal::TransferRecord ended = as_interrupted(record, now);
  ended.mutable_transfer()->mutable_error()->set_reason("MoverFailed");
  ended.mutable_transfer()->mutable_error()->set_message(error.message);
  return ended;
}

}  // namespace

Movers::Movers(MoversSpec spec, std::unique_ptr<MoverLauncher> launcher, Reply reply)
    : spec_(std::move(spec)), launcher_(std::move(launcher)), reply_(std::move(reply)) {
  clean_up_records(wall_clock());
}

void Movers::reconfigure(const config::Config& config) {
  spec_.volume_groups = config.volume_groups();
  *spec_.settings.mutable_catalog() = ipc::to_proto(config.catalog);
}

void Movers::set_restic_version(const ResticVersion& version) {
  spec_.settings.set_restic_excludes_xattrs(version >= kMinVersionForExcludeXattr);
}

void Movers::handle(internal::TransferRequest request) {
  switch (request.request_case()) {
    case internal::TransferRequest::kStart:
      start(request.number(), *request.mutable_start());
      return ipc::wipe(*request.mutable_start()->mutable_credentials());
    case internal::TransferRequest::kCancel:
      return cancel(request.number(), request.cancel());
    case internal::TransferRequest::REQUEST_NOT_SET:
      break;
  }
  send_reply(request.number(), fail(Code::kInternal, "transfer request has no operation"));
}

void Movers::start(std::uint64_t number, internal::MoverJob& job) {
  const auto now = wall_clock();
  *job.mutable_settings() = spec_.settings;
  if (auto valid = check_mover_job(job, spec_.limits, spec_.volume_groups, spec_.sysfs); !valid)
    return send_reply(number, valid);
  const TransferKey key{.operation = job.operation(), .id = job.id()};
  clean_up_records(now);
  const auto attempt = next_attempt(key, now);
  if (!attempt) return send_reply(number, std::unexpected(attempt.error()));
  if (obeys_limit(job) && running(now) >= spec_.limits.max_running)
    return send_reply(number,
                      fail(Code::kResourceExhausted,
                           "{} transfers are running, which is the limit (transfers.max-running in "
                           "lvmd.yaml): try again later",
                           spec_.limits.max_running)
                          .because(reason::kTooManyTransfers)
                          .with(key::kLimit, spec_.limits.max_running));
  job.set_attempt(*attempt);
  if (job.has_device()) add_thin_device(job, spec_.sysfs);
  auto sealed = seal_job(job);
  if (!sealed) return send_reply(number, std::unexpected(sealed.error()));
  internal::TransferRecord record = new_record(job, now);
  const std::filesystem::path directory{spec_.settings.record_directory()};
  if (auto written = write_record(directory, record); !written) return send_reply(number, written);
  starting_.insert(key);
  launcher_->start(
      mover_unit(job, spec_.program, spec_.limits), std::move(*sealed),
      [this, number, key, directory, record = std::move(record)](const Status& started) {
        starting_.erase(key);
        if (started) {
          log::info(fmt::format("started the mover process for {}", describe(key)),
                    {{log::kTransfer, describe(key)}});
        } else if (!is_live(directory, record, wall_clock(), std::chrono::seconds{0})) {
          // The server can show the failure without waiting for the start timeout.
          const auto written =
              write_record(directory, failed(record, started.error(), wall_clock()));
          if (!written) log::error(written.error().message);
        }
        send_reply(number, started);
      });
}

void Movers::cancel(std::uint64_t number, const v1::TransferName& name) {
  const TransferKey key{.operation = name.operation(), .id = name.id()};
  if (auto valid = check_key(key); !valid) return send_reply(number, valid);
  log::info(fmt::format("cancelling {}: stopping its mover process", describe(key)),
            {{log::kTransfer, describe(key)}});
  launcher_->stop(key, [this, number](const Status& stopped) { send_reply(number, stopped); });
}

Result<std::uint32_t> Movers::next_attempt(const TransferKey& key, Time now) const {
  const std::filesystem::path directory{spec_.settings.record_directory()};
  const auto record = read_record(directory, key);
  if (!record && record.error().code == Code::kNotFound) return 1U;
  // The previous attempt number is unknown if the record is unreadable.
  if (!record) {
    log::warning(record.error().message);
    return 1U;
  }
  const bool is_done =
      has_ended(record->transfer().phase()) && !can_start_again(record->transfer());
  if (starting_.contains(key) || is_done || is_live(directory, *record, now, kStartTimeout))
    return fail(Code::kAlreadyExists, "{} is running, or has already succeeded", describe(key))
        .because(reason::kTransferDiffers);
  return record->transfer().attempt() + 1;
}

std::size_t Movers::running(Time now) const {
  const std::filesystem::path directory{spec_.settings.record_directory()};
  const auto records = list_records(directory);
  if (!records) return 0;
  return static_cast<std::size_t>(std::ranges::count_if(*records, [&](const auto& listed) {
    return listed.first.operation != v1::OPERATION_RECEIVE && listed.second &&
           is_live(directory, *listed.second, now, kStartTimeout);
  }));
}

void Movers::clean_up_records(Time now) const {
  const std::filesystem::path directory{spec_.settings.record_directory()};
  const auto records = list_records(directory);
  if (!records) return log::warning(records.error().message);
  for (const auto& [key, record] : *records) {
    if (!record || has_ended(record->transfer().phase()) || starting_.contains(key) ||
        is_live(directory, *record, now, kStartTimeout))
      continue;
    const auto settled = record_interruption(directory, key, now);
    if (!settled) log::warning(settled.error().message);
    if (settled && *settled)
      log::warning(fmt::format("the mover process for {} has died", describe(key)),
                   {{log::kTransfer, describe(key)}});
  }
  if (const auto expired = remove_expired(directory, now); !expired)
    log::warning(expired.error().message);
}

void Movers::send_reply(std::uint64_t number, const Status& result) const {
  internal::TransferReply reply;
  reply.set_number(number);
  if (!result) *reply.mutable_error() = ipc::to_proto(result.error());
  reply_(reply);
}

}  // namespace lvmd::transfers
