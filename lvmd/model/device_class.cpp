#include "lvmd/model/device_class.hpp"

#include <algorithm>

namespace lvmd::model {

const DeviceClass* ClassCatalog::find_device_class(std::string_view name) const {
  const auto found = std::ranges::find_if(device_classes, [name](const DeviceClass& candidate) {
    return name.empty() ? candidate.is_default : candidate.name == name;
  });
  return found == device_classes.end() ? nullptr : &*found;
}

const OptionClass* ClassCatalog::find_option_class(std::string_view name) const {
  const auto found = std::ranges::find(option_classes, name, &OptionClass::name);
  return found == option_classes.end() ? nullptr : &*found;
}

Result<std::vector<std::string>> ClassCatalog::mkfs_arguments(const VolumeAttributes& attributes,
                                                              const std::string& type) const {
  const std::string& name = attributes.mkfs_option_class;
  if (name.empty()) return std::vector<std::string>{};
  for (const MkfsOptionClass& named : mkfs_option_classes)
    if (named.name == name && named.options.contains(type)) return named.options.at(type);
  return fail(Code::kFailedPrecondition,
              "the volume has the mkfs option class \"{}\", for which lvmd.yaml has no {} options: "
              "add them to mkfs-option-classes, and reload lvmd",
              name, type)
      .because(reason::kUnknownOptionClass);
}

}  // namespace lvmd::model
