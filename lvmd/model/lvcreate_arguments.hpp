// Parses lvcreate's command line as tools/lvmcmdline.c in lvm2 does. LVM removes the hyphens inside
// long option names and then calls getopt_long(3). So a long name can be abbreviated, short options
// can be combined ("-yWn"), and a value can be attached or follow as the next argument.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace lvmd::model {

enum class ArgumentKind : std::uint8_t {
  kOption,
  // Neither an option nor an option's value: the name of a PV, or a tag of PVs.
  kOperand,
  // An option that lvcreate of LVM 2.03 does not have, is ambiguous, or lacks its value.
  kUnknown,
};

struct LvcreateArgument {
  ArgumentKind kind = ArgumentKind::kUnknown;
  // The option's full name without hyphens ("stripesize").
  std::string_view option{};
  // The option's value, if any, or the operand. It points into the parsed arguments.
  std::string_view value{};
  // The index of the argument in which the option or operand begins.
  std::size_t index = 0;
  // False for an option that changes neither the number nor the location of extents.
  bool affects_space = true;
};

// Returns the options and operands in their order. It skips no argument. "--" is kUnknown, and
// every argument after it is an operand.
[[nodiscard]] std::vector<LvcreateArgument> parse_lvcreate_arguments(
    std::span<const std::string> arguments);

}  // namespace lvmd::model
