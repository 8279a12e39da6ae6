// Replays random orders of the simulation on a real API server, with the real MovePass. Before each
// write of a controller, both must plan the same, and the server must refuse what the stand-in
// refuses. tests/kubernetes/api/contracts/test_simulation.py runs this.
#include <chrono>
#include <cstdlib>
#include <thread>

#include "csi_controller/controllers/moves/move_pass.hpp"
#include "csi_controller/kube/kube_object_store.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/kube_api.hpp"
#include "lib/kube/kubeconfig.hpp"
#include "tests/local/simulation/cluster.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::simulation;
using controller::Write;
using nlohmann::json;

namespace {

kube::KubeOptions access_of(const char* variable) {
  const char* const file = std::getenv(variable);
  REQUIRE(file != nullptr);
  const auto read = kube::read_kubeconfig(file);
  if (!read) FAIL(describe(read.error()));
  return *read;
}

// Writes what the nodes, Kubernetes and the person write in the simulation.
class Others {
 public:
  Others(kube::HttpClient& http, std::string name) : http_(http), name_(std::move(name)) {
    const json metadata{{"name", name_},
                        {"annotations", {{kProtectedAnnotation, "true"}}},
                        {"finalizers", {finalizer_of(Group::kTopolvm)}}};
    create(
        "/apis/topolvm.io/v1/logicalvolumes",
        {{"apiVersion", "topolvm.io/v1"},
         {"kind", "LogicalVolume"},
         {"metadata", metadata},
         {"spec", {{"name", name_}, {"nodeName", "a"}, {"size", "1Gi"}, {"deviceClass", "ssd"}}}});
    report(End::kSource, {.has_volume = true});
    const json size{{"storage", "1Gi"}};
    create("/api/v1/persistentvolumes",
           {{"metadata", {{"name", name_}}},
            {"spec",
             {{"capacity", size},
              {"accessModes", {"ReadWriteOnce"}},
              {"persistentVolumeReclaimPolicy", "Delete"},
              {"csi", {{"driver", "topolvm.io"}, {"volumeHandle", uid_of(End::kSource)}}}}}});
    create("/api/v1/namespaces/default/persistentvolumeclaims",
           {{"metadata", {{"name", name_}}},
            {"spec",
             {{"accessModes", {"ReadWriteOnce"}},
              {"volumeName", name_},
              {"resources", {{"requests", size}}}}}});
    set_phase(volume_path(), "Bound");
    set_phase(claim_path(), "Bound");
    const json move =
        create(controller::kVolumeMovesPath,
               {{"apiVersion", "lvmd.io/v1"},
                {"kind", "VolumeMove"},
                {"metadata", {{"name", name_}}},
                {"spec", {{"namespace", "default"}, {"claims", {name_}}, {"targetNode", "b"}}}});
    target_ = name_ + "-" + move["metadata"]["uid"].get<std::string>().substr(0, 8);
  }

  void follow(const Objects& before, const Objects& after) {
    const ClaimObjects& then = before.claims[0];
    const ClaimObjects& now = after.claims[0];
    follow(End::kSource, then.source, now.source);
    follow(End::kTarget, then.target, now.target);
    if (after.move.cancels && !before.move.cancels)
      send("PATCH", move_path(), {{"spec", {{"cancel", true}}}});
    if (before.move.exists && !before.move.is_deleted &&
        (after.move.is_deleted || !after.move.exists))
      send("DELETE", move_path());
    if (then.volume.handle != End::kNone && now.volume.handle == End::kNone) remove(volume_path());
    if (now.volume.handle != End::kNone && then.volume.is_bound != now.volume.is_bound)
      set_phase(volume_path(), now.volume.is_bound ? "Bound" : "Released");
    if (then.claim == now.claim) return;
    if (now.claim == ClaimState::kTerminating) send("DELETE", claim_path());
    if (now.claim == ClaimState::kGone) remove(claim_path());
    if (now.claim <= ClaimState::kLost)
      set_phase(claim_path(), now.claim == ClaimState::kLost ? "Lost" : "Bound");
  }

  void set_lost() { set_phase(claim_path(), "Lost"); }

  // The reconciler does this before it creates the volume.
  void hold_target() {
    send("PATCH", path_of(End::kTarget),
         {{"metadata", {{"finalizers", {finalizer_of(Group::kTopolvm)}}}}});
  }

  // Other cases use the same API server.
  void remove_all() {
    for (const std::string& path :
         {path_of(End::kSource), path_of(End::kTarget), volume_path(), claim_path()})
      if (kube::body_of(http_.send({.path = path}))) remove(path);
  }

 private:
  void follow(End end, const Object& then, const Object& now) {
    if (bytes_of(then) == bytes_of(now)) return;
    if (!now.exists) return remove(path_of(end));
    if (now.may_be_destroyed && !then.may_be_destroyed)
      send("PATCH", path_of(end),
           {{"metadata", {{"annotations", {{kDestroyAnnotation, uid_of(end)}}}}}});
    if (now.is_deleted && !then.is_deleted) send("DELETE", path_of(end));
    report(end, now);
  }

  void report(End end, const Object& object) {
    const json found = send("GET", path_of(end));
    const auto text_if = [](bool is_set, const std::string& text) {
      return is_set ? json(text) : json();
    };
    json status;
    status["volumeID"] = text_if(object.has_volume, uid_of(end));
    status["currentSize"] = text_if(object.has_volume, "1Gi");
    if (object.state != MoveState::kUnreported) {
      const json& link = kube::member(found["spec"], "moveTo");
      const std::string asked =
          kube::string_member(kube::member(found["metadata"], "annotations"), kConfirmAnnotation);
      status["move"] = {{"state", name_of(kMoveStates, object.state)},
                        {"message", text_if(object.has_problem, "a problem")},
                        {"dataTime", text_if(object.has_data_time, kTime)},
                        {"confirmed", text_if(object.has_confirmed, asked)}};
      if (end == End::kTarget) status["move"]["id"] = uid_of(end);
      if (!link.is_null()) status["move"]["id"] = link["volumeID"];
    }
    send("PATCH", path_of(end) + "/status", {{"status", status}});
  }

  void remove(const std::string& path) {
    send("DELETE", path);
    send("PATCH", path, {{"metadata", {{"finalizers", nullptr}}}});
  }
  void set_phase(const std::string& path, const char* phase) {
    send("PATCH", path + "/status", {{"status", {{"phase", phase}}}});
  }
  json create(const std::string& path, const json& object) { return send("POST", path, object); }
  json send(const char* method, const std::string& path, const json& body = {}) {
    const auto text = kube::body_of(
        http_.send({.method = method, .path = path, .body = body.is_null() ? "" : body.dump()}));
    if (!text) FAIL(method << " " << path << ": " << describe(text.error()));
    return json::parse(*text);
  }
  std::string uid_of(End end) { return send("GET", path_of(end))["metadata"]["uid"]; }
  [[nodiscard]] std::string path_of(End end) const {
    return kube::object_path({.name = end == End::kSource ? name_ : target_});
  }
  [[nodiscard]] std::string volume_path() const { return "/api/v1/persistentvolumes/" + name_; }
  [[nodiscard]] std::string claim_path() const {
    return "/api/v1/namespaces/default/persistentvolumeclaims/" + name_;
  }
  [[nodiscard]] std::string move_path() const {
    return fmt::format("{}/{}", controller::kVolumeMovesPath, name_);
  }

  kube::HttpClient& http_;
  const std::string name_;
  std::string target_;
};

// Takes the steps that the stand-in skips: dry runs, and writes of messages.
controller::MovePlan next_write(controller::MovePass& pass, const Step& expected,
                                const MoveObject& move) {
  for (;;) {
    controller::MovePlan plan = pass.plan();
    const bool is_message =
        plan.write == Write::kStatus && bytes_of(with_status(move, plan.status)) == bytes_of(move);
    if (plan.write != Write::kDryRun && !is_message) {
      REQUIRE(name_of(plan.write) == std::string{name_of(expected.write)});
      REQUIRE(bytes_of(with_status(move, plan.status)) == bytes_of(expected.move));
      return plan;
    }
    REQUIRE(pass.execute(plan));
  }
}

// The other faults need more than an API server.
bool is_replayed(const Event<Cluster>& event) {
  return event.kind != Kind::kFault || event.name == "the move is cancelled" ||
         event.name == "the VolumeMove is deleted" || event.name == "the claim is deleted" ||
         event.name == "the source's disk is lost" || event.name == "a person accepts the copy";
}

}  // namespace

TEST_CASE(
    "a real API server does what its stand-in does [C-MOVE-2, C-MOVE-3, C-MOVE-4, C-MOVE-5]") {
  const auto stop = kube::StopSignal::open();
  kube::HttpClient admin{access_of("LVMD_ADMIN_KUBECONFIG"), stop->fd()};
  kube::HttpClient http{access_of("LVMD_KUBECONFIG"), stop->fd()};
  const auto store = controller::open_object_store(access_of("LVMD_KUBECONFIG"), {});
  REQUIRE(store);
  while (!(*store)->is_ready()) std::this_thread::sleep_for(std::chrono::milliseconds{10});

  std::set<Write> writes;
  for (unsigned seed = 0; seed < 12; ++seed) {
    const std::string name = fmt::format("walk-{}", seed);
    ClusterWorld world;
    Run<ClusterWorld> run{world, new_cluster(1, true, true)};
    REQUIRE(run.take("the pod stops"));
    Others others{admin, name};
    std::mt19937 random{seed};
    // The first walk has no fault.
    for (unsigned count = 0;; ++count) {
      const bool is_fault = seed != 0 && count == 3 * seed;
      Events<Cluster> events = run.events(is_fault);
      std::erase_if(events, [&](const auto& event) {
        return !is_replayed(event) || event.kind == Kind::kChance ||
               (event.kind == Kind::kFault) != is_fault;
      });
      if (events.empty()) break;
      const Event<Cluster> event = events[random() % events.size()];
      const Objects before = run.state().objects;
      run.take(event);
      INFO(failure_text("none", run.trace()));
      const Step& step = plan_step(before);
      if (event.name != name_of(step.write)) {
        others.follow(before, event.next.objects);
        continue;
      }
      controller::MovePass pass{**store, http};
      controller::MovePass slow{**store, http};
      REQUIRE(pass.observe(name));
      const controller::MovePlan plan = next_write(pass, step, before.move);
      REQUIRE(slow.observe(name));
      const controller::MovePlan repeated = next_write(slow, step, before.move);
      REQUIRE(pass.execute(plan));
      Objects after = event.next.objects;
      CHECK(slow.execute(repeated).has_value() == apply(step, before, after));
      writes.insert(step.write);
      if (step.write == Write::kCreateTarget) others.hold_target();
      if (before.claims[0].claim != event.next.objects.claims[0].claim) others.set_lost();
    }
    others.remove_all();
    controller::MovePass last{**store, http};
    const Status found = last.observe(name);
    CHECK((!found && found.error().code == Code::kNotFound));
  }
  // Only the expansion, the limits and the dry run are not events.
  CHECK(writes.size() == std::to_underlying(Write::kRestorePolicy) - 3U);
}
