#include "lvmd/transfers/mover/creation_lock.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>

#include <iomanip>
#include <sstream>
#include <thread>
#include <utility>

#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lib/base/parse_number.hpp"
#include "lvmd/transfers/record/location.hpp"
#include "lvmd/transfers/record/sha256.hpp"

namespace lvmd::transfers::mover {
namespace {

constexpr std::chrono::minutes kLongestCreation{3};
constexpr int kHttpOk = 200;

std::string sha256_text(std::string_view bytes) {
  std::string text;
  for (const char c : sha256(bytes)) text += fmt::format("{:02x}", static_cast<unsigned char>(c));
  return text;
}

}  // namespace

StepResult<void> CreationLock::pause(int seconds) {
  std::this_thread::sleep_for(std::chrono::seconds{seconds});
  if (auto failure = supervision_.check()) return std::unexpected(*std::move(failure));
  return {};
}

StepResult<void> CreationLock::lock_host() {
  // One lock serves all remote repositories, because a location has several spellings.
  const std::string path{
      is_local(job_.repository().location()) ? std::string_view{files_.location()} : kCachePath};
  file_.reset(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  while (::flock(file_.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) break;
    RETURN_IF_ERROR(pause(1));
  }
  return {};
}

std::string CreationLock::url() const {
  std::string base = repository_url(job_.repository().location(), job_.credentials());
  base.erase(0, base.find_first_not_of('/', base.find(':') + 1));
  if (!base.contains("://")) base.insert(0, "https://");
  if (!base.ends_with('/')) base += '/';
  if (name_.empty()) return base + "?create=true";
  // A REST server accepts only restic's own files. This one looks like an unused pack.
  return base + (is_s3() ? name_ : "data/" + sha256_text(name_));
}

CreationLock::Response CreationLock::send(const std::string& method, const std::string& body) {
  // The settings contain secrets, so curl reads them from its standard input.
  std::ostringstream settings;
  const auto set = [&settings](const char* name, const std::string& value) {
    settings << name << ' ' << std::quoted(value) << '\n';
  };
  set("url", url());
  set("request", method);
  if (!body.empty()) {
    set("data-raw", body);
    set("header", "Content-Type: application/octet-stream");
    set("header", "If-None-Match: *");
  }
  if (const auto file = files_.certificate_file()) set("cacert", *file);
  if (is_s3()) {
    const v1::Credentials& keys = job_.credentials();
    const auto& options = job_.repository().options();
    set("aws-sigv4",
        fmt::format("aws:amz:{}:s3",
                    options.contains("s3.region") ? options.at("s3.region") : "us-east-1"));
    set("user", keys.access_key_id() + ":" + keys.secret_access_key());
    set("header", "x-amz-content-sha256: " + sha256_text(body));
    if (!keys.session_token().empty())
      set("header", "x-amz-security-token: " + keys.session_token());
  }
  Response response;
  Program curl;
  curl.command.arguments = {"/usr/bin/curl", "--disable", "--silent",    "--globoff",
                            "--max-time",    "60",        "--write-out", "%{stderr}%{http_code}",
                            "--config",      "-"};
  curl.command.environment.assign(job_.settings().proxy_environment().begin(),
                                  job_.settings().proxy_environment().end());
  curl.inherited = files_.descriptors();
  curl.input = [text = settings.str()]() mutable {
    return StepResult<std::string>{std::exchange(text, {})};
  };
  curl.on_output = [&response](std::string_view bytes) {
    if (response.body.size() < 1024) response.body += bytes;
    return std::nullopt;
  };
  curl.on_error_line = [&response](std::string_view line) {
    response.status = parse_number<int>(line).value_or(0);
    return std::nullopt;
  };
  // The next step notices a cancellation, too.
  return run({&curl, 1}, supervision_) ? response : Response{};
}

StepResult<bool> CreationLock::lock_store() {
  if (send("GET").status == kHttpOk) return false;
  const std::string content = is_s3() ? first_line("/proc/sys/kernel/random/uuid") : name_;
  const int status = send(is_s3() ? "PUT" : "POST", content).status;
  // In a store that ignores the condition, the last writer wins.
  RETURN_IF_ERROR(pause(2));
  if (const Response stored = send("GET"); stored.status == kHttpOk)
    return status == kHttpOk && stored.body == content;
  log::warning(
      fmt::format("creating the repository without a lock against other hosts (HTTP status {}): "
                  "check that curl is installed, and the option s3.region",
                  status));
  return true;
}

StepResult<bool> CreationLock::acquire(const std::function<StepResult<bool>()>& exists) {
  RETURN_IF_ERROR(lock_host());
  if (is_local(job_.repository().location())) return true;
  constexpr int kNames = 5;
  for (int number = 0; number < kNames; ++number) {
    name_ = fmt::format("lvmd-creation-lock-{}", number);
    for (const auto end = Supervision::Clock::now() + kLongestCreation;
         Supervision::Clock::now() < end;) {
      ASSIGN_OR_RETURN(const bool is_held, lock_store());
      if (is_held) return true;
      RETURN_IF_ERROR(pause(2));
      ASSIGN_OR_RETURN(const bool is_created, exists());
      if (is_created) return false;
    }
  }
  return failed(
      code::kBackup, cause::kLocked,
      fmt::format(
          "{} creations of repository {} were interrupted: delete what they have left there",
          kNames, job_.repository().location()));
}

bool CreationLock::is_path_refused() {
  constexpr int kHttpNotFound = 404;
  return job_.repository().location().starts_with("rest:") && send("POST").status == kHttpNotFound;
}

void CreationLock::release() {
  if (!name_.empty()) send("DELETE");
}

}  // namespace lvmd::transfers::mover
