// Executes the steps that plan_volume() returns for a LogicalVolume object.
#pragma once

#include <optional>
#include <string>

#include "lib/client/volume_service.hpp"
#include "reconciler/stores/stores.hpp"
#include "reconciler/volumes/object_progress.hpp"
#include "reconciler/volumes/observed.hpp"
#include "reconciler/volumes/step.hpp"

namespace lvmd::reconciler {

// An instance handles one object and is not thread-safe.
class VolumeController {
 public:
  // All references must outlive the controller. The object is `progress.seen`.
  VolumeController(VolumeStore& store, client::VolumeService& service, ObjectProgress& progress);

  // Calls lvmd or the store and saves the result in observed(). Ignores the steps Nothing, Yield
  // and WriteStatus.
  [[nodiscard]] Status execute(const VolumeStep& step);

  [[nodiscard]] const VolumeObserved& observed() const { return observed_; }
  // The object of spec.source, after FindSource.
  [[nodiscard]] const std::optional<LogicalVolume>& source() const { return source_; }
  // The volume's name and device class. plan_volume() finds the class before any step needs it.
  [[nodiscard]] client::VolumeName name() const;

  // Clears observed(). Call it when the object has changed.
  void reset();

  // Call it after a status with the volumeID was written.
  void status_written() { created_ = false; }
  // Call it when the status no longer describes an earlier version of the object.
  void clear_request_changed() { observed_.request_changed = false; }

  // Removes a newly created volume whose object was deleted before the status write [R-CREATE-7].
  void remove_new_volume();

 private:
  template <typename Kind>
  Status run(const Kind& step);
  static Status run(const Nothing& /*step*/) { return {}; }
  static Status run(const Yield& /*step*/) { return {}; }
  static Status run(const WriteStatus& /*step*/) { return {}; }

  [[nodiscard]] LogicalVolume& object() { return progress_.seen; }
  [[nodiscard]] Status find_default_class();
  [[nodiscard]] Status after_create(const Result<Quantity>& size);

  VolumeStore& store_;
  client::VolumeService& service_;
  ObjectProgress& progress_;
  VolumeObserved observed_;
  std::optional<LogicalVolume> source_;
  // This controller created a volume, and the status does not have its volumeID yet.
  bool created_ = false;
};

}  // namespace lvmd::reconciler
