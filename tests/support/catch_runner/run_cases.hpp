#pragma once

#include <functional>
#include <string>

namespace lvmd::catch_runner {

/// Runs the cases that the program is linked with, as the command line says; returns its exit code.
/// `set_up` is called once before the first case, and not when cases are only listed. A text that
/// it returns tells why no case can run: it is printed, and the exit code is 2.
/// `before_each` is called before each run of a case: once for each section and generated value.
int run_cases(int argc, char** argv, const std::function<std::string()>& set_up,
              std::function<void()> before_each = {});

}  // namespace lvmd::catch_runner
