#include "lib/api/backup_location.hpp"
#include "lib/api/persistent_volume_record.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;

TEST_CASE("a REST server accepts the repository of any claim [R-ONLINE-9]", "[api]") {
  CHECK(repository_path("s3:https://host/bucket/prefix", "shop/data") == "shop/data");
  CHECK(repository_path("rest:https://host/", "shop/orders") == "shop/orders");
  CHECK(repository_path("rest:https://host", "shop/data") == "shop_data");
  CHECK(repository_path("rest:https://host/", "keys/orders") == "keys_orders");
  CHECK(repository_path("rest:https://host/user/", "shop/orders") == "shop_orders");
  const std::string longest = std::string(63, 'n') + "/" + std::string(252, 'c');
  CHECK(flat_path(longest + "a").size() == 250);
  CHECK(flat_path(longest + "a") != flat_path(longest + "b"));
  for (const std::string& path :
       {std::string{"shop/data"}, flat_path("shop/data"), flat_path(longest)})
    CHECK(path_of_repository(repository_at("rest:https://host/my_user/", path)) == path);
  for (const char* const repository :
       {"", "/", "data", "/srv/../data", "/srv/a_b_c", "/srv/shop/.."})
    CHECK(path_of_repository(repository).empty());
}

TEST_CASE("a repository keeps its path unless its new server refuses that [R-ONLINE-9]", "[api]") {
  CHECK(relocate_repository("/srv/shop/data", "s3:https://b/c/") == "s3:https://b/c/shop/data");
  CHECK(relocate_repository("/srv/shop/data", "rest:https://b") == "rest:https://b/shop_data");
  CHECK(relocate_repository("/srv/shop/db", "rest:https://b/") == "rest:https://b/shop/db");
  CHECK(relocate_repository("rest:https://a/shop_data", "/srv") == "/srv/shop_data");
  // Version 0.2.0 used this path with servers that permit it.
  CHECK(relocate_repository("rest:https://a/b/shop/data", "rest:https://a/b/") ==
        "rest:https://a/b/shop/data");
}

TEST_CASE("a record drops its last labels before it gets too long [C-SNAP-6]", "[api]") {
  const PersistentVolumeRecord record{.name = "pvc-1",
                                      .labels = "backup=db,note=" + std::string(990, 'x')};
  CHECK(parse_persistent_volume_record(to_string(record)) ==
        PersistentVolumeRecord{.name = "pvc-1", .labels = "backup=db"});
  CHECK(parse_persistent_volume_record(to_string(record, kMaxIndexRecordBytes)) == record);
}
