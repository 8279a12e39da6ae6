// Creates gRPC clients for lvmd's Unix socket. The interfaces hide gRPC from their users. Each
// client connects on its first call, and reconnects after lvmd was unavailable [R-CLI-23].
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "lib/client/transfer_service.hpp"
#include "lib/client/volume_service.hpp"
#include "lib/client/volume_use_service.hpp"

namespace lvmd::client {

// After this timeout a call returns DeadlineExceeded, but lvmd still finishes the work [R-FAIL-8].
inline constexpr std::chrono::seconds kCallTimeout{120};

// With `offers_moves`, the capacity has kMovesFeature if lvmd supports moves too.
[[nodiscard]] std::unique_ptr<VolumeService> make_lvmd_client(
    const std::string& socket_path, std::chrono::milliseconds timeout = kCallTimeout,
    bool offers_moves = false);

[[nodiscard]] std::unique_ptr<TransferService> make_transfer_client(
    const std::string& socket_path, std::chrono::milliseconds timeout = kCallTimeout);

[[nodiscard]] std::unique_ptr<VolumeUseService> make_volume_use_client(
    const std::string& socket_path);

}  // namespace lvmd::client
