#include <cstdint>
#include <string>

#include "lvmd/transfers/mover/restic_command.hpp"
#include "tests/local/unit/transfers/record/sample_transfer.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using transfers::mover::tmpfs_size_bytes;

namespace {

constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;

internal::MoverJob job_with_limit(std::uint64_t mebibytes) {
  internal::MoverJob job = transfers::sample_job();
  job.mutable_settings()->set_memory_limit_bytes(mebibytes * kMiB);
  return job;
}

}  // namespace

TEST_CASE("restic's temporary files are in memory if a quarter of the limit holds them [P-XFER-19]",
          "[mover]") {
  CHECK(tmpfs_size_bytes(job_with_limit(1024)) == 256 * kMiB);
  // Nine files of 24 MiB.
  CHECK(tmpfs_size_bytes(job_with_limit(864)) == 216 * kMiB);
  CHECK(tmpfs_size_bytes(job_with_limit(863)) == 0);
  CHECK(tmpfs_size_bytes(job_with_limit(0)) == 0);
}

TEST_CASE("more connections of restic need more memory for temporary files [P-XFER-19]",
          "[mover]") {
  internal::MoverJob job = job_with_limit(1024);
  std::string& connections = (*job.mutable_repository()->mutable_options())["s3.connections"];
  connections = "6";
  CHECK(tmpfs_size_bytes(job) == 256 * kMiB);
  connections = "7";
  CHECK(tmpfs_size_bytes(job) == 0);
  connections = "18446744073709551615";
  CHECK(tmpfs_size_bytes(job) == 0);
  connections = "many";
  CHECK(tmpfs_size_bytes(job) == 0);
}
