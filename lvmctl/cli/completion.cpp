#include "lvmctl/cli/completion.hpp"

#include <algorithm>
#include <set>

#include "lvmctl/host/daemon.hpp"

namespace lvmd::cli {
namespace {

// What the words before the cursor have selected.
struct Position {
  CLI::App* command = nullptr;
  const CLI::Option* needs_value = nullptr;
  std::size_t positionals = 0;
  GlobalOptions options{};
};

std::vector<CLI::App*> subcommands_of(CLI::App& command) {
  return command.get_subcommands([](CLI::App* /*each*/) { return true; });
}

void advance(Position& at, CLI::App& parser, const std::string& word) {
  const auto children = subcommands_of(*at.command);
  const auto child = std::ranges::find(children, word, &CLI::App::get_name);
  if (at.needs_value != nullptr) {
    if (at.needs_value->get_name() == "--socket") at.options.socket_path = word;
    if (at.needs_value->get_name() == "--config") at.options.config_path = word;
    at.needs_value = nullptr;
  } else if (word.starts_with('-')) {
    const CLI::Option* option = at.command->get_option_no_throw(word);
    if (option == nullptr) option = parser.get_option_no_throw(word);
    if (option != nullptr && option->get_items_expected_max() > 0) at.needs_value = option;
  } else if (child != children.end()) {
    at.command = *child;
  } else {
    ++at.positionals;
  }
}

std::vector<std::string> values_of(const CLI::Option& option, const GlobalOptions& options) {
  const std::string type = option.get_type_name();
  if (type.contains('|')) return CLI::detail::split(type, '|');
  const bool is_volume = option.get_name() == "VOLUME";
  if (!is_volume && type != "CLASS") return {};
  auto daemon = connect(options, Daemon::Access::kRead);
  const auto node = daemon ? daemon->status(is_volume) : v1::NodeStatus{};
  if (!node) return {};
  std::vector<std::string> values;
  for (const auto& device_class : node->device_classes())
    if (!is_volume) values.push_back(device_class.name());
  for (const auto& volume_group : node->volume_groups())
    for (const v1::VolumeStatus& volume : volume_group.volumes()) {
      values.push_back(volume.name());
      if (!volume.claim().empty()) values.push_back(volume.claim());
    }
  return values;
}

std::vector<std::string> candidates_at(const Position& at, CLI::App& parser, bool is_option) {
  if (at.needs_value != nullptr) return values_of(*at.needs_value, at.options);
  std::vector<std::string> candidates;
  if (is_option) {
    for (CLI::App* const owner : {at.command, &parser})
      for (const CLI::Option* const option : owner->get_options())
        if (!option->get_positional()) candidates.push_back(option->get_name());
    return candidates;
  }
  const auto expected =
      at.command->get_options([](CLI::Option* each) { return each->get_positional(); });
  if (at.positionals < expected.size())
    candidates = values_of(*expected[at.positionals], at.options);
  for (const CLI::App* const child : subcommands_of(*at.command))
    if (at.positionals == 0) candidates.push_back(child->get_name());
  return candidates;
}

}  // namespace

void complete(CLI::App& parser, std::span<char* const> words) {
  if (words.empty()) return;
  Position at{.command = &parser};
  for (const char* const word : words.first(words.size() - 1)) advance(at, parser, word);
  const std::string_view begun = words.back();
  const auto candidates = candidates_at(at, parser, begun.starts_with('-'));
  for (const std::string& candidate : std::set(candidates.begin(), candidates.end()))
    if (candidate.starts_with(begun)) print(candidate + "\n");
}

}  // namespace lvmd::cli
