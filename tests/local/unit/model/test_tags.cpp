#include <string>
#include <vector>

#include "lvmd/model/names.hpp"
#include "lvmd/model/tags.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd::model;
using Tags = std::vector<std::string>;

TEST_CASE("creation has one tag per value [P-TAG-2]", "[model]") {
  CHECK(to_tags({.device_class = "ssd", .size = {4096}}) ==
        Tags{"lvmd.v1:class=ssd", "lvmd.v1:size=4096"});
  CHECK(to_tags({.device_class = "ssd", .size = {4096}, .option_class = "raid"}) ==
        Tags{"lvmd.v1:class=ssd", "lvmd.v1:size=4096", "lvmd.v1:opt=raid"});
  CHECK(to_tags({.device_class = "thin", .size = {0}, .source = "lv1", .access_type = "ro"}) ==
        Tags{"lvmd.v1:class=thin", "lvmd.v1:size=0", "lvmd.v1:src=lv1", "lvmd.v1:access=ro"});
}

TEST_CASE("creation is read from its tags in any order, among other tags", "[model]") {
  const CreationRecord creation{.device_class = "thin",
                                .size = {18'446'744'073'709'551'615U},
                                .option_class = "fast",
                                .source = "lv=1",
                                .access_type = "rw"};
  Tags tags = to_tags(creation);
  CHECK(creation_of(tags) == creation);
  tags = {tags.rbegin(), tags.rend()};
  tags.insert(tags.begin(), "mine");
  tags.emplace_back("lvmd.v1:later=unknown");
  CHECK(creation_of(tags) == creation);
}

TEST_CASE("a volume without class or size has no creation [P-TAG-5]", "[model]") {
  const Tags tags = GENERATE(values<Tags>({
      {},
      {"mine"},
      {"lvmd.v1:class=ssd"},
      {"lvmd.v1:size=4096"},
      {"class=ssd", "size=4096"},
      {"lvmd.v2:class=ssd", "lvmd.v2:size=4096"},
  }));
  CHECK_FALSE(creation_of(tags).has_value());
}

TEST_CASE("a size that is not a number of bytes counts as missing [P-TAG-5]", "[model]") {
  const std::string size = GENERATE(as<std::string>{}, "", "x", "-1", "+1", " 1", "1 ", "1k",
                                    "0x10", "18446744073709551616");
  const Tags tags{"lvmd.v1:class=ssd", "lvmd.v1:size=" + size};
  CHECK_FALSE(creation_of(tags).has_value());
}

TEST_CASE("callers see only their own tags, in order [P-TAG-3]", "[model]") {
  const Tags tags{"b", "lvmd.v1:class=ssd", "a", "lvmd.v1:unknown", "lvmd", "xlvmd.v1:a"};
  CHECK(caller_tags(tags) == Tags{"b", "a", "lvmd", "xlvmd.v1:a"});
  CHECK(caller_tags({}).empty());
}

TEST_CASE("a private tag has lvmd's prefix", "[model]") {
  CHECK(is_private_tag("lvmd.v1:"));
  CHECK(is_private_tag("lvmd.v1:class=ssd"));
  CHECK_FALSE(is_private_tag("lvmd.v1"));
  CHECK_FALSE(is_private_tag("LVMD.V1:class=ssd"));
  CHECK_FALSE(is_private_tag(""));
}

TEST_CASE("restore tags are distinct and can be parsed [P-TAG-7]", "[model]") {
  CHECK(restore_begun_tag("a-1") == "lvmd.v1:restore=a-1");
  CHECK(restore_completed_tag("a-1") == "lvmd.v1:restored=a-1");
  const Tags begun{"restore=x", "lvmd.v1:size=1", "lvmd.v1:restore=a"};
  CHECK(restore_begun(begun) == "a");
  CHECK_FALSE(restore_completed(begun));
  const Tags completed{"lvmd.v1:restored=b"};
  CHECK(restore_completed(completed) == "b");
  CHECK_FALSE(restore_begun(completed));
  CHECK_FALSE(restore_begun(Tags{}));
  for (const std::string& tag : {begun[2], completed[0]}) CHECK(check_mutable_tag(tag));
  // Every valid id of a transfer fits.
  CHECK(check_mutable_tag(restore_completed_tag(std::string(64, 'a') + "._-9")));
}

TEST_CASE("mutable tags are not part of the creation record [P-TAG-6, P-IDEM-3]", "[model]") {
  Tags tags = to_tags({.device_class = "ssd", .size = {4096}});
  const auto before = creation_of(tags);
  tags.push_back(restore_begun_tag("a"));
  CHECK(creation_of(tags) == before);
  CHECK(caller_tags(tags).empty());
}

TEST_CASE("the usable size of an encrypted volume excludes its header [P-CRYPT-1]", "[model]") {
  CHECK(attribute_tags({}).empty());
  LogicalVolume lv{.size = {20U << 20U}};
  CHECK(usable_size(lv) == lv.size);
  lv.tags = attribute_tags({.encryption = "luks2", .mkfs_option_class = "big"});
  CHECK(lv.tags == Tags{"lvmd.v1:encryption=luks2", "lvmd.v1:mkfs=big"});
  for (const std::string& tag : lv.tags) CHECK_FALSE(check_mutable_tag(tag));
  CHECK(attributes_of(lv.tags).mkfs_option_class == "big");
  CHECK(usable_size(lv) == Bytes{4U << 20U});
  // The format of a newer lvmd must not pass for a plain volume.
  CHECK(attributes_of(Tags{"lvmd.v1:encryption=luks3"}).is_encrypted());
  CHECK_FALSE(attributes_of(Tags{"encryption=luks2"}).is_encrypted());
}
