#include <string>
#include <vector>

#include "csi_controller/service/responses.hpp"
#include "tests/local/unit/csi_controller/service/sample_objects.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::controller;
using namespace lvmd::controller::test;

namespace {

Result<ListPage> page_among(const std::vector<std::string>& names, std::int32_t max_entries,
                            const std::string& token) {
  ObjectFeed feed;
  for (const std::string& name : names) feed.put(sample_volume(name));
  return page_of(feed, {.matches = [](const ObjectSummary&) { return true; }}, max_entries, token);
}

std::string names_of(const ListPage& page) {
  std::string names;
  for (const auto& object : page.objects) names += object.name + " ";
  return names;
}

}  // namespace

TEST_CASE("a list is in the order of names, page by page [C-LIST-1]", "[csi][controller]") {
  const std::vector<std::string> all{"c", "a", "e", "d", "b"};
  const auto whole = page_among(all, 0, "");
  CHECK(names_of(*whole) == "a b c d e ");
  CHECK(whole->next_token.empty());
  const auto first = page_among(all, 2, "");
  CHECK(names_of(*first) == "a b ");
  const auto second = page_among(all, 2, first->next_token);
  CHECK(names_of(*second) == "c d ");
  const auto last = page_among(all, 2, second->next_token);
  CHECK(names_of(*last) == "e ");
  CHECK(last->next_token.empty());
  CHECK(page_among(all, 5, "")->next_token.empty());
}

TEST_CASE("a token stays valid while objects come and go [C-LIST-2]", "[csi][controller]") {
  const auto first = page_among({"a", "b", "c"}, 2, "");
  CHECK(names_of(*page_among({"a", "ab", "c", "d"}, 2, first->next_token)) == "c d ");
  CHECK(names_of(*page_among({}, 2, first->next_token)).empty());
}

TEST_CASE("a page has at most 1,000 entries [C-LIST-1]", "[csi][controller]") {
  std::vector<std::string> names;
  names.reserve(1001);
  for (int i = 0; i < 1001; ++i) names.push_back(std::to_string(10'000 + i));
  const auto page = page_among(names, 0, "");
  CHECK(page->objects.size() == 1000);
  CHECK(page_among(names, 0, page->next_token)->objects.size() == 1);
  CHECK(page_among(names, 2000, "")->objects.size() == 1000);
}

TEST_CASE("an unknown token is ABORTED, a negative number of entries invalid [C-LIST-2]",
          "[csi][controller]") {
  for (const char* const token : {"invalid-token", "after:", "after:A B", "a"})
    CHECK(page_among({"a"}, 0, token).error().code == Code::kAborted);
  CHECK(page_among({"a"}, -1, "").error().code == Code::kInvalidArgument);
}
