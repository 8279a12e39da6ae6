#include "lvmd/supervisor/socket_unit.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <systemd/sd-bus.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <memory>

namespace lvmd::supervisor {
namespace {

constexpr const char* kService = "org.freedesktop.systemd1";
constexpr const char* kManagerPath = "/org/freedesktop/systemd1";
constexpr const char* kManager = "org.freedesktop.systemd1.Manager";
constexpr const char* kUnit = "org.freedesktop.systemd1.Unit";
constexpr const char* kSocket = "org.freedesktop.systemd1.Socket";

constexpr std::chrono::microseconds kTimeLimit = std::chrono::seconds{3};

using Bus = std::unique_ptr<sd_bus, decltype(&sd_bus_flush_close_unref)>;
using Message = std::unique_ptr<sd_bus_message, decltype(&sd_bus_message_unref)>;

Bus open_bus() {
  sd_bus* bus = nullptr;
  if (sd_bus_open_system(&bus) < 0) return {nullptr, &sd_bus_flush_close_unref};
  sd_bus_set_method_call_timeout(bus, static_cast<std::uint64_t>(kTimeLimit.count()));
  return {bus, &sd_bus_flush_close_unref};
}

// Loads the unit and returns its D-Bus object path, or an empty string without systemd.
std::string load_unit(sd_bus* bus, const std::string& unit) {
  sd_bus_message* raw = nullptr;
  if (sd_bus_call_method(bus, kService, kManagerPath, kManager, "LoadUnit", nullptr, &raw, "s",
                         unit.c_str()) < 0)
    return {};
  const Message reply{raw, &sd_bus_message_unref};
  const char* path = nullptr;
  return sd_bus_message_read(reply.get(), "o", &path) > 0 ? std::string{path} : std::string{};
}

bool has_state(sd_bus* bus, const std::string& path, const char* property, std::string_view value) {
  char* state = nullptr;
  if (sd_bus_get_property_string(bus, kService, path.c_str(), kUnit, property, nullptr, &state) < 0)
    return false;
  const std::unique_ptr<char, decltype(&std::free)> owned{state, &std::free};
  return std::string_view{state} == value;
}

}  // namespace

std::optional<std::vector<std::string>> paths_of_socket_unit(const std::string& unit) {
  const Bus bus = open_bus();
  if (!bus) return std::nullopt;
  const std::string path = load_unit(bus.get(), unit);
  if (path.empty() || !has_state(bus.get(), path, "LoadState", "loaded")) return std::nullopt;
  sd_bus_message* raw = nullptr;
  if (sd_bus_get_property(bus.get(), kService, path.c_str(), kSocket, "Listen", nullptr, &raw,
                          "a(ss)") < 0)
    return std::nullopt;
  const Message reply{raw, &sd_bus_message_unref};
  if (sd_bus_message_enter_container(reply.get(), 'a', "(ss)") < 0) return std::nullopt;
  std::vector<std::string> paths;
  const char* kind = nullptr;
  const char* address = nullptr;
  while (sd_bus_message_read(reply.get(), "(ss)", &kind, &address) > 0) paths.emplace_back(address);
  return paths;
}

std::optional<std::string> compare_with_socket_unit(const std::string& unit,
                                                    const std::vector<std::string>& needed,
                                                    const std::vector<std::string>& paths) {
  if (std::ranges::all_of(
          needed, [&paths](const std::string& path) { return std::ranges::contains(paths, path); }))
    return std::nullopt;
  return fmt::format(
      "{0} listens on {1}. Write these lines to /etc/systemd/system/{0}.d/paths.conf, and run "
      "`systemctl daemon-reload` and `systemctl stop lvmd.service {0}` before you start lvmd:\n"
      "[Socket]\nListenStream=\nListenStream={2}",
      unit, fmt::join(paths, " and "), fmt::join(needed, "\nListenStream="));
}

}  // namespace lvmd::supervisor
