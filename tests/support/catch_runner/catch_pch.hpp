// Precompiled for the test programs: Catch2, and the large headers that most of their files need.

#include <fmt/format.h>

#include <chrono>
#include <condition_variable>
#include <deque>
#include <expected>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <span>
#include <thread>
#include <variant>

#include "tests/support/catch_runner/catch.hpp"
