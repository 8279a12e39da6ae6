// Settings of the calling process: memory allocator, process name, host name and signals.
#pragma once

#include <chrono>
#include <initializer_list>
#include <string>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd {

// Limits malloc to one arena, and disables transparent huge pages, with which khugepaged would
// refill the memory that trim_heap() has released. Call it before the first thread starts.
void limit_heap();

// Makes malloc keep free memory at the top of the heap until trim_heap(). Each change to a large
// volume group allocates and frees megabytes, and by default glibc keeps only 128 kB.
void keep_free_memory();

// Returns free memory to the kernel. Allocating it again costs a page fault per page, so a process
// calls this only after it has been idle for kIdleBeforeTrim.
void trim_heap();
inline constexpr std::chrono::milliseconds kIdleBeforeTrim{1000};

// Sets the name of the calling thread in ps(1) and pgrep(1); the kernel keeps 15 characters. Call
// it at the start of main: otherwise a program started with fexecve(3) is named after the
// descriptor's number.
void name_process(const char* name);

// Returns the current host name, or an empty string if it cannot be read.
[[nodiscard]] std::string host_name();

// Returns `name` in lower case, or the host name if it is empty. That is how kubelet names its
// Node.
[[nodiscard]] std::string node_name_or_host(std::string name = {});

// Blocks the signals. Call it before the first thread starts, so that all threads inherit the mask.
[[nodiscard]] Status block_signals(std::initializer_list<int> signals);

// Blocks the signals and returns a non-blocking signalfd for them.
[[nodiscard]] Result<UniqueFd> watch_signals(std::initializer_list<int> signals);

}  // namespace lvmd
