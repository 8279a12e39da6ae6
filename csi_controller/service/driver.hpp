// The CSI driver's name and the Kubernetes names derived from it, as in TopoLVM [C-OBJ-1, C-OBJ-2].
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "csi.pb.h"
#include "lib/api/logical_volume.hpp"

namespace lvmd::controller {

namespace csi_v1 = ::csi::v1;

inline constexpr std::string_view kDefaultDriver = "topolvm.io";

struct Driver {
  std::string name{kDefaultDriver};
  // The additional mount options that csi.extra-mount-options in lvmd.yaml permits on the nodes.
  std::vector<std::string> extra_mount_options{};

  // The API group of the driver's LogicalVolumes: topolvm.cybozu.com for the driver of that name,
  // otherwise topolvm.io.
  [[nodiscard]] api::Group group() const;

  // The topology key and Node label whose value is the node name, such as
  // "topology.topolvm.io/node".
  [[nodiscard]] std::string topology_key() const;

  // The prefix of the Node annotations with the free capacity of each device class:
  // "capacity.topolvm.io/".
  [[nodiscard]] std::string capacity_prefix() const;

  // The LogicalVolume annotation that holds the time of the last expansion request:
  // "topolvm.io/resize-requested-at".
  [[nodiscard]] std::string resize_annotation() const;
};

}  // namespace lvmd::controller
