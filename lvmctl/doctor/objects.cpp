#include "lvmctl/doctor/objects.hpp"

#include <fmt/format.h>

#include "lib/fs_types/mount_options.hpp"
#include "lvmctl/cluster/scheduling.hpp"

namespace lvmd::cli {
namespace {

// csi-provisioner still accepts the two older keys.
std::string fs_type_of(const Json& object) {
  const Json& parameters = at(object, "/parameters");
  for (const char* const key : {"csi.storage.k8s.io/fstype", "fstype", "fsType"})
    if (parameters.contains(key) && parameters[key].is_string()) return parameters[key];
  return text_at(object, "/spec/csi/fsType");
}

Status check_mount(const std::string& type, const Json& options, const HostConfig::Csi& csi) {
  const fs_types::FsType* const known =
      type.empty() ? &fs_types::default_type() : fs_types::find(fs_types::driver_of(type));
  if (known == nullptr)
    return fail(Code::kInvalidArgument, "its file system {} is not one of {}", type,
                fs_types::names());
  std::vector<std::string> flags;
  for (const Json& option : options)
    flags.push_back(option.is_string() ? option.get<std::string>() : option.dump());
  ASSIGN_OR_RETURN(const auto parsed,
                   fs_types::parse_csi_options(flags, known->name, csi.extra_mount_options));
  return fs_types::check_read_only_options(parsed, *known);
}

Status check_parameters(const Json& parameters, const HostConfig& config) {
  bool names_class = false;
  for (const auto& [key, json] : parameters.items()) {
    if (!key.starts_with("topolvm.io/") && !key.starts_with("topolvm.cybozu.com/")) continue;
    const std::string value = json.is_string() ? json.get<std::string>() : json.dump();
    const bool is_class = key.ends_with("/device-class");
    if (!is_class && !key.ends_with("/lvcreate-option-class"))
      return fail(Code::kInvalidArgument,
                  "TopoLVM ignores its parameter {}, but lvmd would refuse or apply it", key);
    if (value.empty()) continue;
    if (!(is_class ? config.device_classes : config.option_classes).contains(value))
      return fail(Code::kNotFound, "lvmd.yaml has no class {} for its parameter {}", value, key);
    names_class = names_class || is_class;
  }
  if (names_class || config.device_classes.contains("")) return {};
  return fail(Code::kNotFound, "lvmd.yaml has no default device class");
}

}  // namespace

Result<std::vector<Mismatch>> problems_of_objects(const Json& list, const HostConfig& config) {
  const HostConfig::Csi csi = config.csi.value_or(HostConfig::Csi{});
  std::vector<Mismatch> problems;
  bool has_object = false;
  for (const Json& object : at(list, "/items")) {
    const std::string kind = text_at(object, "/kind");
    const bool is_class = kind == "StorageClass";
    const std::string driver = text_at(object, is_class ? "/provisioner" : "/spec/csi/driver");
    if (!driver.starts_with("topolvm.")) continue;
    has_object = true;
    const auto note = [&](const std::string& problem, const std::string& remedy) {
      problems.push_back(
          {fmt::format("{} {}: {}", kind, text_at(object, "/metadata/name"), problem), remedy});
    };
    if (driver != csi.driver_name)
      note(fmt::format("it has the driver {}, but lvmd would serve {}", driver, csi.driver_name),
           "set csi.driver-name in lvmd.yaml");
    const Json& parameters = at(object, "/parameters");
    const Json& options = at(object, is_class ? "/mountOptions" : "/spec/mountOptions");
    if (const Status mounts = check_mount(fs_type_of(object), options, csi);
        !mounts && text_at(object, "/spec/volumeMode") != "Block")
      note(mounts.error().message, "correct the object or lvmd.yaml before you switch");
    if (const Status known = is_class ? check_parameters(parameters, config) : Status{}; !known)
      note(known.error().message, known.error().code == Code::kNotFound
                                      ? "add it, unless only other nodes serve this class"
                                      : "create the StorageClass again without it");
  }
  if (!has_object)
    return fail(Code::kInvalidArgument, "is missing, or has no object of TopoLVM's driver");
  return problems;
}

}  // namespace lvmd::cli
