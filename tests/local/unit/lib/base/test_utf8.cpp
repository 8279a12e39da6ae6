#include <string>

#include "lib/base/utf8.hpp"
#include "tests/support/catch_runner/catch.hpp"

using lvmd::character_size;
using lvmd::truncate_utf8;

TEST_CASE("a valid character of UTF-8 has its size", "[base]") {
  CHECK(character_size("a") == 1);
  CHECK(character_size("\xc3\xa9t") == 2);
  CHECK(character_size("\xe2\x82\xac") == 3);
  CHECK(character_size("\xed\x9f\xbf") == 3);
  CHECK(character_size("\xf0\x90\x80\x80") == 4);
  CHECK(character_size("\xf4\x8f\xbf\xbf") == 4);
}

TEST_CASE("an invalid character of UTF-8 has no size", "[base]") {
  const char* const text =
      GENERATE("\x80", "\xc1\x80", "\xc3", "\xc3t", "\xe0\x9f\x80", "\xed\xa0\x80", "\xe2\x82",
               "\xf0\x8f\x80\x80", "\xf4\x90\x80\x80", "\xf5\x80\x80\x80", "\xff");
  CHECK(character_size(text) == 0);
}

TEST_CASE("truncation does not split a UTF-8 character", "[base]") {
  const std::string text =
      "ab\xe2\x82\xac"
      "c";
  CHECK(truncate_utf8(text, 6) == text);
  CHECK(truncate_utf8(text, 5) == "ab\xe2\x82\xac");
  CHECK(truncate_utf8(text, 4) == "ab");
  CHECK(truncate_utf8(text, 3) == "ab");
  CHECK(truncate_utf8(text, 2) == "ab");
  CHECK(truncate_utf8("\x80\x80\x80\x80\x80\x80\x80", 5).size() == 2);
}
