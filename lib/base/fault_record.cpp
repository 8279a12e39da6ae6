#include "lib/base/fault_record.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <array>

#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd {

std::string dm_uuid_of(dev_t device) {
  return first_line(fmt::format("/sys/dev/block/{}:{}/dm/uuid", major(device), minor(device)));
}

std::filesystem::path fault_record(Fault fault, const std::string& dm_uuid) {
  // In the order of the enum.
  constexpr std::array kNames{"write-error", "shutdown",      "errors",
                              "damaged",     "not-activated", "header"};
  return fmt::format("/run/lvmd/{}.{}", kNames[static_cast<std::size_t>(fault)], dm_uuid);
}

bool has_fault(Fault fault, const std::string& dm_uuid) {
  return ::access(fault_record(fault, dm_uuid).c_str(), F_OK) == 0;
}

Status record_fault(Fault fault, const std::string& dm_uuid) {
  const std::filesystem::path path = fault_record(fault, dm_uuid);
  const UniqueFd record{::open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600)};
  if (!record) return fail_errno(errno, path.string());
  return {};
}

void forget_fault(Fault fault, const std::string& dm_uuid) {
  static_cast<void>(::unlink(fault_record(fault, dm_uuid).c_str()));
}

void update_fault(Fault fault, const std::string& dm_uuid, bool is_present) {
  if (!is_present) return forget_fault(fault, dm_uuid);
  if (const Status recorded = record_fault(fault, dm_uuid); !recorded)
    log::warning("cannot record a fault of a volume: " + recorded.error().message);
}

}  // namespace lvmd
