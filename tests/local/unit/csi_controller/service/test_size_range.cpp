#include <limits>

#include "csi_controller/service/capabilities.hpp"
#include "csi_controller/service/desired_object.hpp"
#include "tests/local/unit/csi_controller/service/sample_objects.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::controller;
using namespace lvmd::controller::test;
using api::Quantity;

namespace {

Code code_of_range(std::int64_t required, std::int64_t limit) {
  csi_v1::CapacityRange range;
  range.set_required_bytes(required);
  range.set_limit_bytes(limit);
  const auto parsed = parse_range(range);
  return parsed ? Code::kOk : parsed.error().code;
}

std::int64_t size_in(SizeRange range, std::optional<Quantity> source = std::nullopt) {
  const auto size = wanted_size(range, source);
  return size ? size->value : -static_cast<std::int64_t>(size.error().code);
}

constexpr std::int64_t kTooSmall = -static_cast<std::int64_t>(Code::kOutOfRange);

}  // namespace

TEST_CASE(
    "a capacity range is not negative, and its limit is not below the required size "
    "[C-SIZE-1]",
    "[csi][controller]") {
  CHECK(code_of_range(0, 0) == Code::kOk);
  CHECK(code_of_range(10, 10) == Code::kOk);
  CHECK(code_of_range(10, 0) == Code::kOk);
  CHECK(code_of_range(-1, 0) == Code::kInvalidArgument);
  CHECK(code_of_range(0, -1) == Code::kInvalidArgument);
  CHECK(code_of_range(11, 10) == Code::kInvalidArgument);
}

TEST_CASE("without a request the size is 1 GiB, or the limit if it is below [C-SIZE-2]",
          "[csi][controller]") {
  CHECK(size_in({}) == kGi);
  CHECK(size_in({.limit = kGi}) == kGi);
  CHECK(size_in({.limit = 2 * kGi}) == kGi);
  CHECK(size_in({.limit = 10'000}) == 8192);
  CHECK(size_in({.limit = 4095}) == kTooSmall);
}

TEST_CASE("the size is rounded up to a multiple of 4096, within the limit [C-SIZE-2]",
          "[csi][controller]") {
  CHECK(size_in({.required = 1}) == 4096);
  CHECK(size_in({.required = 4096}) == 4096);
  CHECK(size_in({.required = 4097}) == 8192);
  CHECK(size_in({.required = 4097, .limit = 8192}) == 8192);
  CHECK(size_in({.required = 4097, .limit = 8191}) == kTooSmall);
  constexpr std::int64_t kMax = std::numeric_limits<std::int64_t>::max();
  CHECK(size_in({.required = kMax}) == kTooSmall);
  CHECK(size_in({.required = kMax - 4095}) == kMax - 4095);
}

TEST_CASE("a volume with a source has at least the size of the source [C-SIZE-3]",
          "[csi][controller]") {
  CHECK(size_in({}, Quantity{3 * kGi}) == 3 * kGi);
  CHECK(size_in({.required = 3 * kGi}, Quantity{3 * kGi}) == 3 * kGi);
  CHECK(size_in({.required = 4 * kGi}, Quantity{3 * kGi}) == 4 * kGi);
  // A claim of 1G has a volume of 239 extents.
  CHECK(size_in({.required = 1'000'000'000}, Quantity{239 << 22}) == 239 << 22);
  CHECK(size_in({.required = 2 * kGi, .limit = 2 * kGi}, Quantity{3 * kGi}) == kTooSmall);
  CHECK(size_in({.limit = 2 * kGi}, Quantity{3 * kGi}) == kTooSmall);
}

TEST_CASE("a size is raised to the minimum of its file system, within the limit [C-SIZE-5]",
          "[csi][controller]") {
  constexpr std::int64_t kMi = 1 << 20;
  const auto [type, required, limit, size] =
      GENERATE_COPY(table<std::string, std::int64_t, std::int64_t, std::int64_t>({
          {"xfs", 100 * kMi, 0, 300 * kMi},
          {"xfs", 1, 300 * kMi, 300 * kMi},
          {"xfs", 100 * kMi, 299 * kMi, kTooSmall},
          {"xfs", 0, 100 * kMi, kTooSmall},
          {"xfs", 301 * kMi, 0, 301 * kMi},
          {"xfs", 0, 0, kGi},
          {"btrfs", 100 * kMi, 0, 200 * kMi},
          {"ext4", kMi, 0, 32 * kMi},
          {"ext3", kMi, 0, 32 * kMi},
          {"", kMi, 0, 32 * kMi},
          {"block", kMi, 0, kMi},
      }));
  CAPTURE(type, required, limit);
  Capabilities capabilities;
  if (type == "block")
    capabilities.Add()->mutable_block();
  else
    capabilities.Add()->mutable_mount()->set_fs_type(type);
  const auto wanted =
      wanted_size({.required = required, .limit = limit}, {}, minimum_size(capabilities));
  CHECK((wanted ? wanted->value : -static_cast<std::int64_t>(wanted.error().code)) == size);
  // A clone has the file system of its source.
  CHECK(wanted_size({.required = kMi}, Quantity{4 * kMi}, minimum_size(capabilities))->value ==
        4 * kMi);
}

TEST_CASE("a size is in the range if it is at least required and at most the limit [C-SAME-1]",
          "[csi][controller]") {
  CHECK(SizeRange{}.contains(Quantity{1}));
  CHECK(SizeRange{.required = 5}.contains(Quantity{5}));
  CHECK_FALSE(SizeRange{.required = 6}.contains(Quantity{5}));
  CHECK(SizeRange{.limit = 5}.contains(Quantity{5}));
  CHECK_FALSE(SizeRange{.limit = 4}.contains(Quantity{5}));
}
