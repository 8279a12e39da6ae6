#include "lvmd/lvm/overrides/device_search.hpp"

#include <dirent.h>
#include <dlfcn.h>

#include <algorithm>
#include <climits>
#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <set>
#include <string_view>

namespace lvmd::lvm {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kDevices = "/dev";

// The entries that LVM may see in each directory below /dev. An empty map means no restriction.
using Directories = std::map<std::string, std::set<std::string>, std::less<>>;

// Global, because the override takes no user data. The LVM library is single-threaded.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
Directories directories;

bool is_below_devices(std::string_view path) {
  return path.starts_with(kDevices) &&
         (path.size() == kDevices.size() || path[kDevices.size()] == '/');
}

// Returns null if the directory is not restricted.
const std::set<std::string>* names_in(std::string_view directory) {
  static const std::set<std::string> kNone;
  while (directory.ends_with('/')) directory.remove_suffix(1);
  if (directories.empty() || !is_below_devices(directory)) return nullptr;
  const auto found = directories.find(directory);
  return found == directories.end() ? &kNone : &found->second;
}

// Aborts when out of memory, because an incomplete list would make LVM treat a PV as missing.
void* allocate(std::size_t count, std::size_t size) {
  void* const memory = std::calloc(count, size);
  if (memory == nullptr) std::abort();
  return memory;
}

// As scandir(3): the caller frees the list and its entries.
int make_list(const std::set<std::string>& names, dirent64*** list) {
  *list = static_cast<dirent64**>(allocate(names.size() + 1, sizeof(void*)));
  int count = 0;
  for (const std::string& name : names) {
    // Such a file cannot exist, and its name would not fit into d_name.
    if (name.size() > NAME_MAX) continue;
    auto* const entry = static_cast<dirent64*>(allocate(1, sizeof(dirent64)));
    std::ranges::copy(name, entry->d_name);
    entry->d_type = DT_UNKNOWN;
    (*list)[count++] = entry;
  }
  return count;
}

}  // namespace

DeviceScanRestriction::DeviceScanRestriction(std::span<const std::string> devices) {
  for (const std::string& device : devices)
    for (fs::path path = device; is_below_devices(path.parent_path().native());
         path = path.parent_path())
      directories[path.parent_path()].insert(path.filename());
}

DeviceScanRestriction::~DeviceScanRestriction() { directories.clear(); }

}  // namespace lvmd::lvm

// The dynamic linker finds this definition before libc's, also for the program's libraries.
extern "C" __attribute__((visibility("default"))) int scan_directory(
    const char* directory, dirent64*** list, int (*filter)(const dirent64*),
    int (*compare)(const dirent64**, const dirent64**)) __asm__("scandir64");

int scan_directory(const char* directory, dirent64*** list, int (*filter)(const dirent64*),
                   int (*compare)(const dirent64**, const dirent64**)) {
  using ScanDirectory = decltype(&scan_directory);
  static const auto kNext = reinterpret_cast<ScanDirectory>(::dlsym(RTLD_NEXT, "scandir64"));
  if (const auto* const names = lvmd::lvm::names_in(directory);
      names != nullptr && filter == nullptr)
    return lvmd::lvm::make_list(*names, list);
  return kNext(directory, list, filter, compare);
}
