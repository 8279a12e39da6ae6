#include "lvmd/admin/host/programs.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "lib/base/parse_number.hpp"
#include "lib/base/run_program.hpp"
#include "lib/base/split.hpp"
#include "lib/cli/host.hpp"
#include "lib/cli/output.hpp"
#include "lib/cli/terminal.hpp"

namespace lvmd::admin {

Status run(const action::Run& program) {
  ASSIGN_OR_RETURN(const auto result, run_to_completion(program.command));
  if (result.status.succeeded()) return {};
  std::vector<std::string> shown = program.command;
  std::erase_if(shown, [](const std::string& word) { return word.starts_with("--config="); });
  const std::string message =
      fmt::format("`{}` {}: {}", fmt::join(shown, " "), describe(result.status), result.output);
  if (!program.may_fail) return fail(Code::kInternal, "{}", message);
  cli::note("warning: " + message);
  return {};
}

Status run(const GroupState& state, const action::Lvm& lvm) {
  action::Run program{lvm.command, lvm.may_fail};
  program.command.insert(program.command.begin(), "lvm");
  program.command.push_back("--config=" + state.settings + lvm.settings);
  return run(program);
}

Result<std::vector<ReportRow>> lvm_report(const GroupState& state, std::vector<std::string> command,
                                          const std::string& fields) {
  constexpr std::chrono::minutes kTimeout{5};
  command.insert(command.begin(), "lvm");
  command.insert(command.end(),
                 {"--reportformat=json", "--units=b", "--nosuffix", "--options", fields,
                  "--config=" + state.settings +
                      "report{mark_hidden_devices=0 compact_output=0}log{report_command_log=0 "
                      "silent=0 command_names=0 prefix=\"\"}backup{backup=0}"});
  ASSIGN_OR_RETURN(const auto text, cli::query(command, kTimeout));
  const auto document = cli::Json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!document.contains("report")) return fail(Code::kInternal, "{} prints no JSON", command[1]);
  std::vector<ReportRow> rows;
  for (const auto& row : document.at("report").at(0).front()) {
    rows.emplace_back();
    for (const std::string& field : split(fields, ',')) {
      std::string& value = rows.back().emplace_back(row.value(field, ""));
      std::erase_if(value, [&field](char c) {
        return c == '[' || c == ']' || (c == '-' && field.ends_with("uuid"));
      });
    }
  }
  return rows;
}

std::uint64_t number_of(const std::string& field) {
  return parse_number<std::uint64_t>(field).value_or(0);
}

Result<Process> start_helper(const std::string& program, ProcessSpec spec) {
  const std::string path = cli::private_program(program);
  const UniqueFd file{::open(path.c_str(), O_PATH | O_CLOEXEC)};
  if (!file) return fail_errno(errno, path);
  spec.executable = file.get();
  return Process::start(spec);
}

}  // namespace lvmd::admin
