#include "lvmd/transfers/launcher/systemd_units.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <string_view>
#include <utility>

#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"

namespace lvmd::transfers {
namespace {

using std::chrono_literals::operator""s;

constexpr const char* kService = "org.freedesktop.systemd1";
constexpr const char* kPath = "/org/freedesktop/systemd1";
constexpr const char* kInterface = "org.freedesktop.systemd1.Manager";
// The socket that systemctl uses as root. SELinux forbids the message bus to pass the job's
// descriptor, and not every host has a bus.
constexpr const char* kPrivateAddress = "unix:path=/run/systemd/private";

constexpr auto kRequestTimeout = 60s;

Status bus_status(int result, std::string_view what) {
  if (result >= 0) return {};
  Error error = errno_error(-result, what);
  error.code = Code::kUnavailable;
  return std::unexpected(std::move(error));
}

// Builds a D-Bus message. After the first error, all calls do nothing.
class Writer {
 public:
  explicit Writer(sd_bus_message* message) : message_(message) {}

  template <typename... Args>
  void append(const char* types, Args... args) {
    if (result_ >= 0) result_ = sd_bus_message_append(message_, types, args...);
  }
  template <typename Write>
  void contain(char kind, const char* contents, const Write& write) {
    if (result_ >= 0) result_ = sd_bus_message_open_container(message_, kind, contents);
    write();
    if (result_ >= 0) result_ = sd_bus_message_close_container(message_);
  }
  void append_strings(const std::vector<std::string>& strings) {
    contain('a', "s", [&] {
      for (const std::string& string : strings) append("s", string.c_str());
    });
  }
  [[nodiscard]] int result() const { return result_; }

 private:
  sd_bus_message* message_;
  int result_ = 0;
};

class PropertyWriter {
 public:
  PropertyWriter(Writer& writer, const std::string& name) : writer_(writer), name_(name) {}

  void operator()(bool value) const { simple("b", static_cast<int>(value)); }
  void operator()(std::int32_t value) const { simple("i", value); }
  // UMask is a 32-bit property.
  void operator()(std::uint64_t value) const {
    if (name_ == "UMask")
      simple("u", static_cast<std::uint32_t>(value));
    else
      simple("t", value);
  }
  void operator()(const std::string& value) const { simple("s", value.c_str()); }
  void operator()(const std::vector<std::string>& strings) const {
    property("as", [&] { writer_.append_strings(strings); });
  }
  void operator()(const UnitProperty::Filter& filter) const {
    property("(bas)", [&] {
      writer_.contain('r', "bas", [&] {
        writer_.append("b", static_cast<int>(filter.allows));
        writer_.append_strings(filter.values);
      });
    });
  }
  void operator()(const UnitProperty::Program& program) const {
    property("a(sasb)", [&] {
      writer_.contain('a', "(sasb)", [&] {
        writer_.contain('r', "sasb", [&] {
          writer_.append("s", program.path.c_str());
          writer_.append_strings(program.arguments);
          writer_.append("b", 0);
        });
      });
    });
  }
  void operator()(const UnitProperty::Pairs& pairs) const {
    property("a(ss)", [&] {
      writer_.contain('a', "(ss)", [&] {
        for (const auto& [first, second] : pairs)
          writer_.append("(ss)", first.c_str(), second.c_str());
      });
    });
  }
  void descriptor(int fd) const { simple("h", fd); }

 private:
  template <typename Write>
  void property(const char* type, const Write& write) const {
    writer_.contain('r', "sv", [&] {
      writer_.append("s", name_.c_str());
      writer_.contain('v', type, write);
    });
  }
  template <typename Value>
  void simple(const char* type, Value value) const {
    property(type, [&] { writer_.append(type, value); });
  }

  Writer& writer_;
  const std::string& name_;
};

Error mover_not_started(const std::string& unit, std::string_view detail) {
  return make_error(Code::kUnavailable,
                    "systemd could not start the mover unit {}: {}; see `journalctl -u {}`", unit,
                    detail, unit)
      .because(reason::kMoverNotStarted);
}

}  // namespace

void SystemdUnits::start(const MoverUnit& unit, UniqueFd job, Done done) {
  add({.owner = this,
       .unit_name = unit.name,
       .unit = unit,
       .input = std::move(job),
       .done = std::move(done),
       .deadline = Clock::now() + kRequestTimeout});
}

void SystemdUnits::stop(const TransferKey& key, Done done) {
  add({.owner = this,
       .unit_name = mover_unit_name(key.operation, key.id),
       .done = std::move(done),
       .deadline = Clock::now() + kRequestTimeout});
}

void SystemdUnits::add(Request request) {
  requests_.push_back(std::move(request));
  if (bus_ == nullptr)
    if (const auto opened = open(); !opened) return disconnect(opened.error());
  process(Clock::now());
}

Status SystemdUnits::open() {
  sd_bus* opened = nullptr;
  int result = sd_bus_new(&opened);
  Bus bus{opened};
  if (result >= 0) result = sd_bus_set_address(opened, kPrivateAddress);
  if (result >= 0) result = sd_bus_start(opened);
  if (result >= 0)
    result = sd_bus_match_signal_async(bus.get(), nullptr, kService, kPath, kInterface,
                                       "JobRemoved", &on_job_removed, nullptr, this);
  RETURN_IF_ERROR(bus_status(result, "cannot communicate with systemd over D-Bus"));
  bus_ = std::move(bus);
  return {};
}

std::optional<pollfd> SystemdUnits::polled() const {
  if (bus_ == nullptr) return std::nullopt;
  const int events = sd_bus_get_events(bus_.get());
  return pollfd{.fd = sd_bus_get_fd(bus_.get()),
                .events = static_cast<short>(std::max(events, 0)),
                .revents = 0};
}

std::optional<MoverLauncher::Clock::time_point> SystemdUnits::next_due() const {
  std::optional<Clock::time_point> next;
  for (const Request& request : requests_)
    if (!next || request.deadline < *next) next = request.deadline;
  if (bus_ == nullptr) return next;
  // sd-bus uses CLOCK_MONOTONIC, as steady_clock does.
  std::uint64_t microseconds = 0;
  if (sd_bus_get_timeout(bus_.get(), &microseconds) < 0 || microseconds == UINT64_MAX) return next;
  const Clock::time_point due{std::chrono::microseconds{microseconds}};
  return next ? std::min(*next, due) : due;
}

void SystemdUnits::process(Clock::time_point now) {
  if (bus_ == nullptr) return;
  int result = 0;
  while ((result = sd_bus_process(bus_.get(), nullptr)) > 0) continue;
  if (result < 0)
    return disconnect(bus_status(result, "cannot communicate with systemd over D-Bus").error());
  // Descriptors can be sent only after the peer has agreed to it.
  const bool ready = sd_bus_is_ready(bus_.get()) > 0;
  for (auto it = requests_.begin(); it != requests_.end();) {
    Request& request = *it++;
    if (now >= request.deadline)
      finish(request,
             fail(Code::kUnavailable, "systemd did not respond to the request for {} within {} s",
                  request.unit_name, kRequestTimeout.count())
                 .because(reason::kMoverNotStarted));
    else if (ready && !request.sent)
      if (auto sent = send(request); !sent) finish(request, sent);
  }
  // On this socket, systemd reports each change of every unit and device.
  if (requests_.empty()) bus_.reset();
}

Result<SystemdUnits::Message> SystemdUnits::build_message(const Request& request) const {
  sd_bus_message* made = nullptr;
  const int result =
      sd_bus_message_new_method_call(bus_.get(), &made, kService, kPath, kInterface,
                                     request.unit ? "StartTransientUnit" : "StopUnit");
  Message message{made};
  RETURN_IF_ERROR(bus_status(result, "cannot build the D-Bus request for systemd"));
  Writer writer{made};
  writer.append("ss", request.unit_name.c_str(), request.unit ? "fail" : "replace");
  if (request.unit) {
    writer.contain('a', "(sv)", [&] {
      for (const UnitProperty& property : mover_properties(*request.unit))
        std::visit(PropertyWriter{writer, property.name}, property.value);
      const std::string input = "StandardInputFileDescriptor";
      PropertyWriter{writer, input}.descriptor(request.input.get());
    });
    writer.append("a(sa(sv))", 0);
  }
  RETURN_IF_ERROR(bus_status(writer.result(), "cannot build the D-Bus request for systemd"));
  return message;
}

Status SystemdUnits::send(Request& request) {
  ASSIGN_OR_RETURN(const auto message, build_message(request));
  sd_bus_slot* slot = nullptr;
  const int result = sd_bus_call_async(
      bus_.get(), &slot, message.get(), &on_reply, &request,
      static_cast<std::uint64_t>(std::chrono::microseconds{kRequestTimeout}.count()));
  request.slot.reset(slot);
  request.sent = result >= 0;
  request.input.reset();
  return bus_status(result, "cannot send the D-Bus request to systemd");
}

int SystemdUnits::on_reply(sd_bus_message* reply, void* request, sd_bus_error* /*error*/) {
  auto& answered = *static_cast<Request*>(request);
  answered.owner->handle_reply(answered, reply);
  return 0;
}

void SystemdUnits::handle_reply(Request& request, sd_bus_message* reply) {
  if (const sd_bus_error* const error = sd_bus_message_get_error(reply); error != nullptr) {
    const std::string_view name = error->name == nullptr ? "" : error->name;
    const std::string_view text = error->message == nullptr ? name : error->message;
    // The mover has already exited.
    if (!request.unit && name == "org.freedesktop.systemd1.NoSuchUnit") return finish(request, {});
    return finish(request, std::unexpected(mover_not_started(request.unit_name, text)));
  }
  if (!request.unit) return finish(request, {});
  const char* job = nullptr;
  if (sd_bus_message_read(reply, "o", &job) < 0)
    return finish(request, std::unexpected(mover_not_started(
                               request.unit_name, "the response contains no systemd job")));
  request.job = job;
}

int SystemdUnits::on_job_removed(sd_bus_message* signal, void* self, sd_bus_error* /*error*/) {
  std::uint32_t id = 0;
  const char* job = nullptr;
  const char* unit = nullptr;
  const char* result = nullptr;
  if (sd_bus_message_read(signal, "uoss", &id, &job, &unit, &result) < 0) return 0;
  auto& units = *static_cast<SystemdUnits*>(self);
  const auto found = std::ranges::find_if(units.requests_, [job](const Request& request) {
    return !request.job.empty() && request.job == job;
  });
  if (found == units.requests_.end()) return 0;
  units.finish(*found, std::string_view{result} == "done"
                           ? Status{}
                           : std::unexpected(mover_not_started(
                                 found->unit_name, fmt::format("the job result is {}", result))));
  return 0;
}

void SystemdUnits::finish(const Request& request, Status result) {
  const Done done = request.done;
  requests_.remove_if([&request](const Request& other) { return &other == &request; });
  done(std::move(result));
}

void SystemdUnits::disconnect(const Error& error) {
  log::warning(error.message);
  const auto lost = std::exchange(requests_, {});
  for (const Request& request : lost)
    request.done(std::unexpected(Error{error}.because(reason::kMoverNotStarted)));
  const Bus gone = std::exchange(bus_, nullptr);
}

}  // namespace lvmd::transfers
