// The candidates for a shell's completion. The scripts in completion/ call `lvmctl __complete`.
#pragma once

#include <CLI/CLI.hpp>
#include <span>

namespace lvmd::cli {

// Prints the candidates for the last of `words`, which follow the name of the program. Asks lvmd
// for the names of volumes and classes, and prints none if that fails.
void complete(CLI::App& parser, std::span<char* const> words);

}  // namespace lvmd::cli
