// Reads the address of the API server and the credentials from a kubeconfig file [R-CLI-13].
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"

namespace lvmd::kube {

// PEM data, or the file that contains it.
struct Pem {
  std::string file{};
  std::string data{};

  [[nodiscard]] bool is_empty() const { return file.empty() && data.empty(); }
};

struct KubeOptions {
  // "https://host:port".
  std::string server{};
  // Read for every request, because tokens are rotated [R-KUBE-11].
  std::string token_file{};
  // The token itself, when there is no file.
  std::string token{};
  Pem ca{};
  // Set both or neither. They can be used with or without a token.
  Pem client_certificate{};
  Pem client_key{};
  std::string node_name{};
  // The name of this program, for the API server's audit log.
  std::string user_agent = "lvmd-reconciler";
};

// Reads the current context, and leaves `node_name` empty. An error names the file and the missing
// or unsupported setting. Credential plugins (exec, auth-provider), passwords and
// insecure-skip-tls-verify are not supported.
[[nodiscard]] Result<KubeOptions> read_kubeconfig(const std::string& path);

// Returns "https://HOST:PORT" from the pod's environment. Empty outside a pod [R-CLI-7].
[[nodiscard]] std::string in_cluster_server();

// Decodes padded base64 (RFC 4648). Returns nullopt for any other text.
[[nodiscard]] std::optional<std::string> decode_base64(std::string_view text);

}  // namespace lvmd::kube
