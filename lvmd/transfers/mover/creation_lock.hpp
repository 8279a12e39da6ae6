// Lets only one mover at a time create a repository [P-XFER-30].
//
// Two runs of `restic init` that overlap write different master keys, and restic's own locks need a
// repository. So movers of one host share a file lock, and hosts share an object in the store,
// which curl creates (ADR 57).
#pragma once

#include <functional>
#include <string>

#include "lvmd/transfers/mover/credentials.hpp"
#include "lvmd/transfers/mover/program.hpp"

namespace lvmd::transfers::mover {

// Works in the sandbox. The arguments must outlive the object. Not thread-safe.
class CreationLock {
 public:
  CreationLock(const internal::MoverJob& job, const SecretFiles& files, Supervision& supervision)
      : job_(job), files_(files), supervision_(supervision) {}

  // Waits for the lock, and returns false if `exists` finds the repository meanwhile. Passes a host
  // that has held the lock for three minutes. If the store accepts no object, logs a warning and
  // excludes only the movers of this host.
  [[nodiscard]] StepResult<bool> acquire(const std::function<StepResult<bool>()>& exists);
  // Deletes the object, if the store permits it. The destructor releases the file lock.
  void release();

  // Asks a REST server for the empty directories of the repository, and returns true if it serves
  // no such path. Nothing else tells that from a missing repository. Call it instead of acquire().
  [[nodiscard]] bool is_path_refused();

 private:
  struct Response {
    // 0 if there was none.
    int status = 0;
    std::string body;
  };

  [[nodiscard]] bool is_s3() const { return job_.repository().location().starts_with("s3:"); }
  [[nodiscard]] StepResult<void> pause(int seconds);
  [[nodiscard]] StepResult<void> lock_host();
  // Returns false if another host has the object.
  [[nodiscard]] StepResult<bool> lock_store();
  [[nodiscard]] std::string url() const;
  Response send(const std::string& method, const std::string& body = {});

  const internal::MoverJob& job_;
  const SecretFiles& files_;
  Supervision& supervision_;
  UniqueFd file_;
  // The name of the object. Each host that dies with the lock uses up one name.
  std::string name_;
};

}  // namespace lvmd::transfers::mover
