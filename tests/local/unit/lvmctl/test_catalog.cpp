#include <fmt/format.h>

#include <map>

#include "lib/base/timestamp.hpp"
#include "lib/restic/tags.hpp"
#include "lvmctl/backups/catalog.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::cli {
namespace {

std::string numbered_uuid(int number) {
  return fmt::format("{:08}-0000-4000-8000-000000000000", number);
}

// The repositories of a location, by their paths.
struct Location {
  std::map<std::string, Result<std::vector<ResticSnapshot>>, std::less<>> repositories;

  void add_entry(const std::string& path, const PersistentVolumeRecord& entry) {
    repositories[std::string{restic::kIndexPath}]->push_back(
        {.id = "",
         .time = "",
         .tags = {std::string{restic::kPathTag} + path,
                  std::string{restic::kEntryTag} + to_string(entry)}});
  }

  // The backup has the ID numbered_uuid(day).
  void add_backup(const std::string& path, int day, const std::string& claim_uid = "") {
    repositories[path]->push_back(
        {.id = "",
         .time = time_of_day(day),
         .tags = restic::to_tags({.backup_id = numbered_uuid(day),
                                  .fs_type = "ext4",
                                  .source = claim_uid.empty() ? "" : claim_uid + "/volume"})});
  }

  [[nodiscard]] Result<Catalog> read(const CatalogOptions& wanted = {}) const {
    const auto list = [this](std::string_view path) -> Result<std::vector<ResticSnapshot>> {
      const auto found = repositories.find(path);
      return found == repositories.end() ? std::vector<ResticSnapshot>{} : found->second;
    };
    return collect_catalog(list, wanted);
  }

  static std::string time_of_day(int day) { return fmt::format("2027-01-{:02}T02:00:00Z", day); }
};

TEST_CASE("the catalog takes only names from the index [P-XFER-33]", "[lvmctl]") {
  Location location;
  location.add_entry("shop/data", {.claim = "shop/data", .labels = "a=1"});
  location.add_entry("shop/data", {.claim = "shop/data", .labels = "a=2"});
  location.add_entry("shop/gone", {.claim = "shop/gone"});
  location.add_entry("shop/data", {.claim = "thief/data"});
  location.add_entry("../other/data", {});
  location.add_backup("shop_data", 3);
  location.add_backup("shop/data", 2);
  location.add_backup("../other/data", 1);
  const Catalog catalog = location.read().value();
  REQUIRE(catalog.claims.size() == 1);
  const CatalogClaim& claim = catalog.claims.front();
  CHECK(claim.entry.labels == "a=2");
  REQUIRE(claim.backups.size() == 2);
  CHECK(claim.backups.back().path == "shop_data");

  CatalogOptions wanted;
  wanted.namespace_name = "sho";
  CHECK(location.read(wanted).value().claims.empty());
}

TEST_CASE("the catalog finds a named claim without the index [P-XFER-33]", "[lvmctl]") {
  Location location;
  location.repositories[std::string{restic::kIndexPath}] = fail(Code::kUnavailable, "damaged");
  location.repositories["shop_data"] = fail(Code::kUnavailable, "refused");
  location.add_backup("shop/data", 1);
  CHECK_FALSE(location.read());
  CatalogOptions wanted;
  wanted.claim = "shop/data";
  const Catalog catalog = location.read(wanted).value();
  CHECK(catalog.claims.size() == 1);
  CHECK(catalog.omissions == std::vector<std::string>{"claim shop/data: refused"});
}

TEST_CASE("a claim is restored from its newest backup that is not from the future", "[lvmctl]") {
  Location location;
  location.add_entry("shop/data", {});
  location.add_backup("shop/data", 1);
  for (const int day : {2, 3}) location.add_backup("shop/data", day, numbered_uuid(100));
  for (const int day : {4, 5}) location.add_backup("shop/data", day, numbered_uuid(200));
  const CatalogClaim claim = location.read().value().claims.at(0);
  const auto newest_on = [&claim](int day) -> const CatalogBackup& {
    return claim.newest(parse_time(Location::time_of_day(day)).value_or(UnixTime{}).seconds);
  };
  CHECK(newest_on(9).backup.id() == numbered_uuid(5));
  CHECK(newest_on(3).backup.id() == numbered_uuid(3));
  CHECK(claim.of_predecessor(newest_on(9)) == &newest_on(3));
  CHECK(claim.of_predecessor(newest_on(3)) == nullptr);
}

}  // namespace
}  // namespace lvmd::cli
