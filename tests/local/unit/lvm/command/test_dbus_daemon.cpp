#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>

#include "lvmd/lvm/command/lvm_runner.hpp"
#include "tests/support/catch_runner/catch.hpp"

TEST_CASE("lvmdbusd can be notified if one directory has the policy for its name [P-RUN-25]",
          "[lvm]") {
  const std::filesystem::path directory =
      std::filesystem::temp_directory_path() / fmt::format("dbus_daemon.{}", getpid());
  std::filesystem::create_directories(directory);
  const std::string name = directory;
  const std::array<std::string_view, 2> directories{"/no/such/folder", name};
  CHECK_FALSE(lvmd::lvm::has_dbus_daemon(directories));
  std::ofstream{directory / "com.redhat.lvmdbus1.conf"} << "<busconfig/>";
  CHECK(lvmd::lvm::has_dbus_daemon(directories));
  std::filesystem::remove_all(directory);
}
