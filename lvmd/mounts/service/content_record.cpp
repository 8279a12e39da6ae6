#include "lvmd/mounts/service/content_record.hpp"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "lib/base/log.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::mounts {
namespace {

// Returns null if the job does not give access to a volume.
internal::VolumeDevice* exposed_device(internal::MountJob& job) {
  if (job.has_mount()) return job.mutable_mount()->mutable_device();
  if (job.has_stage()) return job.mutable_stage()->mutable_device();
  if (job.has_publish()) return job.mutable_publish()->mutable_device();
  return nullptr;
}

// `content` must correspond to exactly one tag.
void record_content(const volumes::Backend& backend, const internal::VolumeDevice& device,
                    const model::ContentRecord& content, volumes::WorkerClient::Callback done) {
  const auto worker = backend.worker(device.volume_group());
  if (worker == nullptr)
    return done(
        fail(Code::kUnavailable, "volume group {} is no longer in lvmd.yaml", device.volume_group())
            .because(reason::kReloaded));
  const std::string tag = model::content_tags(content).front();
  internal::WorkerRequest request;
  request.mutable_tags()->set_name(device.name());
  request.mutable_tags()->add_add(tag);
  request.mutable_tags()->add_replace(std::string{model::private_key(tag)});
  const auto what = fmt::format("the tag {} on {}/{}", tag, device.volume_group(), device.name());
  worker->submit(
      std::move(request), what,
      [what, done = std::move(done)](const volumes::ChangeResult& outcome) {
        if (!outcome)
          log::warning(fmt::format(
              "cannot set {}: {}. lvmd tries again when the volume is next mounted or published",
              what, outcome.error().message));
        done(outcome);
      });
}

void record_and_submit_block(const volumes::Backend& backend, MounterClient& mounters,
                             const internal::MountJob& job, const internal::VolumeDevice& device,
                             MounterClient::Callback done) {
  const bool is_required =
      device.mode() == internal::VolumeDevice::FILESYSTEM || device.encrypted();
  record_content(
      backend, device, {.mode = model::VolumeMode::kBlock},
      [&mounters, job, is_required, done = std::move(done)](const volumes::ChangeResult& outcome) {
        if (!outcome && is_required) return done(std::unexpected(outcome.error()));
        mounters.submit(job, done);
      });
}

void submit_block(const volumes::Backend& backend, MounterClient& mounters,
                  const internal::MountJob& job, const internal::VolumeDevice& device,
                  MounterClient::Callback done) {
  if (device.mode() == internal::VolumeDevice::BLOCK) return mounters.submit(job, std::move(done));
  if (!device.encrypted())
    return record_and_submit_block(backend, mounters, job, device, std::move(done));
  // The tag of the volume mode forbids writing a new LUKS header. So the tag is not set during the
  // staging, which writes the first header, but when a pod gets the device.
  if (job.has_stage()) return mounters.submit(job, std::move(done));
  // Without a passphrase, this job fails unless the volume is open.
  internal::MountJob check;
  *check.mutable_stage()->mutable_device() = device;
  check.mutable_stage()->mutable_target()->set_kind(internal::KubeletTarget::BLOCK_STAGING);
  check.mutable_stage()->mutable_target()->set_volume(job.publish().target().volume());
  mounters.submit(std::move(check), [&backend, &mounters, job, device,
                                     done = std::move(done)](const MountResult& open) {
    if (!open) return done(open);
    record_and_submit_block(backend, mounters, job, device, done);
  });
}

// kubelet does not unstage a volume that it could not stage, so the key would stay in the kernel.
void close_and_fail(MounterClient& mounters, const internal::VolumeDevice& device,
                    const Error& error, const MounterClient::Callback& done) {
  if (!device.encrypted()) return done(std::unexpected(error));
  internal::MountJob job;
  *job.mutable_close() = device;
  mounters.submit(std::move(job), [error, done](const MountResult& closed) {
    if (!closed) log::warning(closed.error().message);
    done(std::unexpected(error));
  });
}

void submit_file_system(const volumes::Backend& backend, MounterClient& mounters,
                        const internal::MountJob& job, const internal::VolumeDevice& device,
                        MounterClient::Callback done) {
  auto replied = [&backend, &mounters, job, device,
                  done = std::move(done)](const MountResult& result) {
    if (!result || result->mounts().mounts().empty()) return done(result);
    const std::string& fs_type = result->mounts().mounts(0).fs_type();
    if (fs_type.empty() || fs_type == device.recorded_fs_type()) return done(result);
    // A Mount call that only inspects a volume must not decide its volume mode.
    if (device.mode() == internal::VolumeDevice::UNKNOWN && job.has_mount() &&
        !job.mount().format())
      return done(result);
    record_content(backend, device, {.fs_type = fs_type},
                   [&mounters, job, device, result, done](const volumes::ChangeResult& outcome) {
                     if (!result->mounts().mounts(0).awaits_record()) return done(result);
                     if (!outcome) return close_and_fail(mounters, device, outcome.error(), done);
                     // The first mounter has opened the volume, and a key takes long to derive.
                     internal::MountJob second = job;
                     second.clear_passphrase();
                     mounters.submit(std::move(second), done);
                   });
  };
  internal::MountJob first = job;
  exposed_device(first)->set_record_first(true);
  mounters.submit(std::move(first), std::move(replied));
}

// kubelet requests the usage of every mount, including those that TopoLVM or an older lvmd created.
void submit_usage(const volumes::Backend& backend, MounterClient& mounters,
                  const internal::MountJob& job, MounterClient::Callback done) {
  mounters.submit(job, [&backend, device = job.usage().device(),
                        done = std::move(done)](const MountResult& result) {
    if (result && !result->usage().fs_type().empty() && device.recorded_fs_type().empty())
      record_content(backend, device, {.fs_type = result->usage().fs_type()},
                     [](const volumes::ChangeResult& /*outcome*/) {});
    done(result);
  });
}

}  // namespace

void submit_and_record(volumes::Backend& backend, MounterClient& mounters, internal::MountJob job,
                       MounterClient::Callback done) {
  const internal::VolumeDevice* const device = exposed_device(job);
  if (job.usage().has_kubelet_target())
    submit_usage(backend, mounters, job, std::move(done));
  else if (device == nullptr)
    mounters.submit(std::move(job), std::move(done));
  else if (job.stage().target().kind() == internal::KubeletTarget::BLOCK_STAGING ||
           job.publish().target().kind() == internal::KubeletTarget::POD_DEVICE)
    submit_block(backend, mounters, job, *device, std::move(done));
  else
    submit_file_system(backend, mounters, job, *device, std::move(done));
}

}  // namespace lvmd::mounts
