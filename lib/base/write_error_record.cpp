#include "lib/base/write_error_record.hpp"

#include <fmt/format.h>
#include <sys/sysmacros.h>

#include <system_error>

#include "lib/base/files.hpp"

namespace lvmd {
namespace {

constexpr const char* kRecordPrefix = "/run/lvmd/write-error.";

std::string dm_uuid_of(dev_t device) {
  return first_line(fmt::format("/sys/dev/block/{}:{}/dm/uuid", major(device), minor(device)));
}

}  // namespace

std::filesystem::path write_error_record(dev_t device) {
  return kRecordPrefix + dm_uuid_of(device);
}

bool has_lost_writes(dev_t device) { return has_lost_writes(dm_uuid_of(device)); }

bool has_lost_writes(const std::string& dm_uuid) {
  std::error_code ignored;
  return std::filesystem::exists(kRecordPrefix + dm_uuid, ignored);
}

}  // namespace lvmd
