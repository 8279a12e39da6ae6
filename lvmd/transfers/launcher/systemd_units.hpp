// Runs movers (one process per backup or other transfer) as transient systemd units, using D-Bus.
#pragma once

#include <systemd/sd-bus.h>

#include <list>
#include <string>

#include "lib/base/unique_c.hpp"
#include "lvmd/transfers/launcher/mover_launcher.hpp"

namespace lvmd::transfers {

// Connects on first use and reconnects after losing the connection. Never blocks. A request fails
// with Unavailable if systemd does not respond within a minute.
class SystemdUnits final : public MoverLauncher {
 public:
  SystemdUnits() = default;
  SystemdUnits(const SystemdUnits&) = delete;
  SystemdUnits& operator=(const SystemdUnits&) = delete;
  ~SystemdUnits() override = default;

  void start(const MoverUnit& unit, UniqueFd job, Done done) override;
  void stop(const TransferKey& key, Done done) override;
  [[nodiscard]] std::optional<pollfd> polled() const override;
  [[nodiscard]] std::optional<Clock::time_point> next_due() const override;
  void process(Clock::time_point now) override;
  void reap() override {}

 private:
  using Bus = UniqueC<sd_bus, &sd_bus_close_unref>;
  using Message = UniqueC<sd_bus_message, &sd_bus_message_unref>;
  using Slot = UniqueC<sd_bus_slot, &sd_bus_slot_unref>;

  struct Request {
    SystemdUnits* owner;
    std::string unit_name;
    // Set for a start request, empty for a stop request.
    std::optional<MoverUnit> unit{};
    UniqueFd input{};
    Done done;
    Clock::time_point deadline;
    bool sent = false;
    // The systemd job of a start request. The job's result completes the request.
    std::string job{};
    Slot slot{};
  };

  static int on_reply(sd_bus_message* reply, void* request, sd_bus_error* error);
  static int on_job_removed(sd_bus_message* signal, void* self, sd_bus_error* error);

  void add(Request request);
  [[nodiscard]] Status open();
  [[nodiscard]] Result<Message> build_message(const Request& request) const;
  [[nodiscard]] Status send(Request& request);
  void handle_reply(Request& request, sd_bus_message* reply);
  void finish(const Request& request, Status result);
  void disconnect(const Error& error);

  // The bus is declared first, so that the slots of the requests are released before it.
  Bus bus_;
  std::list<Request> requests_;
};

}  // namespace lvmd::transfers
