// One end of the stream of a move, with its volume and its connection in memory.
#pragma once

#include <algorithm>
#include <cstdlib>
#include <string>

#include "lvmd/transfers/mover/move_stream.hpp"

namespace lvmd::transfers::mover {

// Aborts at an access outside `volume`.
class MemoryStream final : public StreamEnd {
 public:
  Status read(std::uint64_t offset, std::span<char> bytes) override {
    std::ranges::copy(part(offset, bytes.size()), bytes.begin());
    return {};
  }
  Status write(std::uint64_t offset, std::span<const char> bytes) override {
    std::ranges::copy(bytes, part(offset, bytes.size()).begin());
    return {};
  }
  Status zero(allocation::Range range) override {
    std::ranges::fill(part(range.begin, range.end - range.begin), '\0');
    return {};
  }
  allocation::Map allocated() override { return {{.begin = 0, .end = volume.size()}}; }
  Status input(std::span<char> bytes) override {
    if (wire.size() - consumed_ < bytes.size()) return fail(Code::kUnavailable, "interrupted");
    consumed_ += wire.copy(bytes.data(), bytes.size(), consumed_);
    return {};
  }
  Status output(std::span<const char> bytes) override {
    wire.append(bytes.begin(), bytes.end());
    return {};
  }
  Status advance(std::uint64_t reached, std::uint64_t /*done*/, std::uint64_t /*total*/) override {
    position = reached;
    return {};
  }

  std::string volume;
  std::string wire;
  std::uint64_t position = 0;

 private:
  std::span<char> part(std::uint64_t offset, std::uint64_t length) {
    if (offset > volume.size() || length > volume.size() - offset) std::abort();
    return std::span{volume}.subspan(offset, length);
  }

  std::size_t consumed_ = 0;
};

}  // namespace lvmd::transfers::mover
