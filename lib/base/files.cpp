#include "lib/base/files.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <fstream>

#include "lib/base/unique_fd.hpp"

namespace lvmd {
namespace {

template <typename WriteSome>
Status write_each(std::string_view bytes, std::string_view what, const WriteSome& write_some) {
  while (!bytes.empty()) {
    const ssize_t written = write_some(bytes);
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return fail_errno(errno, what);
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return {};
}

}  // namespace

std::string first_line(const std::filesystem::path& path) {
  std::ifstream file{path};
  std::string line;
  std::getline(file, line);
  return line;
}

std::string read_text(const std::filesystem::path& path) {
  const UniqueFd fd{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  return read_all(fd.get(), path.native()).value_or("");
}

std::string program_name(pid_t pid) { return first_line(fmt::format("/proc/{}/comm", pid)); }

dev_t holder_or_self(dev_t device) {
  std::error_code error;
  const std::filesystem::directory_iterator holder{
      fmt::format("/sys/dev/block/{}:{}/holders", major(device), minor(device)), error};
  if (holder == std::filesystem::directory_iterator{}) return device;
  unsigned high = 0;
  unsigned low = 0;
  char colon = 0;
  return std::ifstream{holder->path() / "dev"} >> high >> colon >> low ? makedev(high, low)
                                                                       : device;
}

bool is_same_file(int fd, const std::filesystem::path& path) {
  struct stat open{};
  struct stat named{};
  return ::fstat(fd, &open) == 0 && ::stat(path.c_str(), &named) == 0 &&
         open.st_dev == named.st_dev && open.st_ino == named.st_ino;
}

Result<std::string> read_all(int fd, std::string_view what, std::size_t enough) {
  std::string bytes;
  std::array<char, 16384> buffer{};
  while (bytes.size() < enough) {
    const ssize_t count = ::read(fd, buffer.data(), buffer.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return fail_errno(errno, what);
    if (count == 0) return bytes;
    bytes.append(buffer.data(), static_cast<std::size_t>(count));
  }
  return bytes;
}

Result<std::string> read_at(int fd, std::uint64_t offset, std::size_t count,
                            std::string_view what) {
  std::string bytes(count, '\0');
  std::size_t done = 0;
  while (done < count) {
    const ssize_t got =
        ::pread(fd, bytes.data() + done, count - done, static_cast<off_t>(offset + done));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return fail_errno(errno, what);
    if (got == 0) break;
    done += static_cast<std::size_t>(got);
  }
  bytes.resize(done);
  return bytes;
}

Status write_all(int fd, std::string_view bytes, std::string_view what) {
  return write_each(bytes, what,
                    [fd](std::string_view rest) { return ::write(fd, rest.data(), rest.size()); });
}

Status write_all_at(int fd, std::string_view bytes, off_t offset, std::string_view what) {
  return write_each(
      bytes, what, [fd, end = offset + static_cast<off_t>(bytes.size())](std::string_view rest) {
        return ::pwrite(fd, rest.data(), rest.size(), end - static_cast<off_t>(rest.size()));
      });
}

Status sync_directory(const std::filesystem::path& path) {
  const UniqueFd fd{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (!fd || ::fsync(fd.get()) != 0) return fail_errno(errno, "syncing directory " + path.native());
  return {};
}

Status write_durably(const DurableFile& file, std::string_view bytes) {
  const std::string& name = file.temporary.native();
  // After a crash, the temporary name can be a second link to the file itself, so it is removed
  // instead of truncated.
  ::unlink(name.c_str());
  const UniqueFd fd{::open(name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, file.mode)};
  if (!fd || ::fchmod(fd.get(), file.mode) != 0) return fail_errno(errno, "creating " + name);
  Status done = write_all(fd.get(), bytes, "writing " + name);
  if (done && ::fsync(fd.get()) != 0) done = fail_errno(errno, "syncing " + name);
  // Unlike rename(2), link(2) fails if the file exists.
  const auto put_in_place = file.replaces ? ::rename : ::link;
  if (done && put_in_place(name.c_str(), file.path.c_str()) != 0) {
    const int error = errno;
    done = fail_errno(error, fmt::format("renaming {} to {}", name, file.path.native()));
    if (error == EEXIST) done.error().code = Code::kAlreadyExists;
  }
  if (!done || !file.replaces) ::unlink(name.c_str());
  return done ? sync_directory(file.path.parent_path()) : done;
}

}  // namespace lvmd
