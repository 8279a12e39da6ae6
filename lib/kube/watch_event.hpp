// Parses the API server's list responses and watch events, for any kind of object.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"

namespace lvmd::kube {

struct ListPage {
  nlohmann::json items;
  // The version from which a watch continues after the list.
  std::string resource_version;
  // The continue token. Empty on the last page.
  std::string continuation;
};

[[nodiscard]] Result<ListPage> parse_list(std::string_view text);

// One line of a watch.
struct WatchEvent {
  enum class Kind : std::uint8_t {
    kUpserted,  // ADDED or MODIFIED
    kDeleted,
    kBookmark,  // no change up to this version
  };

  Kind kind = Kind::kBookmark;
  std::string resource_version;
  nlohmann::json object;
};

// Converts an ERROR event to an Error as error_of() does, so 410 is OutOfRange [R-KUBE-3]. Returns
// Unavailable for a line that is not an event.
[[nodiscard]] Result<WatchEvent> parse_watch_event(std::string_view line);

}  // namespace lvmd::kube
