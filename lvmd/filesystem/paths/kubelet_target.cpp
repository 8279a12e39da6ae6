#include "lvmd/filesystem/paths/kubelet_target.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>
#include <vector>

#include "lib/api/names.hpp"
#include "lib/base/reason.hpp"

namespace lvmd::filesystem {
namespace {

// Placeholders in the path templates.
constexpr std::string_view kDriverWord = "DRIVER";
constexpr std::string_view kVolumeWord = "VOLUME";
constexpr std::string_view kPodWord = "POD";

constexpr std::string_view kPods = "/pods";
constexpr std::string_view kPlugins = "/plugins/kubernetes.io/csi";

struct TargetForm {
  TargetKind kind;
  std::string_view directory;
  // Below the directory.
  std::string_view path;
};

constexpr std::array kTargetForms{
    TargetForm{TargetKind::kStaging, kPlugins, "/DRIVER/VOLUME/globalmount"},
    TargetForm{TargetKind::kBlockStaging, kPlugins, "/volumeDevices/staging/VOLUME"},
    TargetForm{TargetKind::kPodMount, kPods, "/POD/volumes/kubernetes.io~csi/VOLUME/mount"},
    TargetForm{TargetKind::kPodDevice, kPlugins, "/volumeDevices/publish/VOLUME/POD"},
};
constexpr TargetForm kPublishedDevice{TargetKind::kPodDevice, kPlugins,
                                      "/volumeDevices/VOLUME/dev/POD"};

constexpr std::size_t kHashDigits = 64;
constexpr std::size_t kMaxPodLength = 63;

bool is_digit(char c) { return c >= '0' && c <= '9'; }

bool is_hash(std::string_view text) {
  return text.size() == kHashDigits &&
         std::ranges::all_of(text, [](char c) { return is_digit(c) || (c >= 'a' && c <= 'f'); });
}

// The UID of a static pod is a hash without hyphens, not a UUID.
bool is_pod_uid(std::string_view text) {
  return !text.empty() && text.size() <= kMaxPodLength && std::ranges::all_of(text, [](char c) {
    return is_digit(c) || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '-';
  });
}

const TargetForm* form_of(TargetKind kind) {
  const auto* const form = std::ranges::find(kTargetForms, kind, &TargetForm::kind);
  return form == kTargetForms.end() ? nullptr : form;
}

std::vector<std::string> fill_in(const TargetForm& form, const KubeletTarget& target,
                                 const KubeletRoot& root) {
  std::vector<std::string> parts = path_parts(form.path);
  for (std::string& part : parts) {
    if (part == kDriverWord)
      part = root.driver;
    else if (part == kVolumeWord)
      part = target.volume;
    else if (part == kPodWord)
      part = target.pod;
  }
  return parts;
}

// The components of `path` below the form's directory. Empty if it is elsewhere or not normalized.
std::vector<std::string> parts_below(const TargetForm& form, const KubeletRoot& root,
                                     std::string_view path) {
  for (const std::string& top : {root.path, root.resolved_path}) {
    const std::string directory = top + std::string{form.directory};
    if (is_plain_path(top) && is_plain_path(path) && is_below(path, directory))
      return path_parts(path.substr(directory.size()));
  }
  return {};
}

std::optional<KubeletTarget> match(const TargetForm& form, const std::vector<std::string>& parts,
                                   const KubeletRoot& root) {
  const std::vector<std::string> words = path_parts(form.path);
  if (words.size() != parts.size()) return std::nullopt;
  KubeletTarget target{.kind = form.kind, .volume = {}};
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (words[i] == kVolumeWord) target.volume = parts[i];
    if (words[i] == kPodWord) target.pod = parts[i];
  }
  if (fill_in(form, target, root) != parts || !check_kubelet_target(target)) return std::nullopt;
  return target;
}

std::optional<KubeletTarget> match_any(std::string_view path, const KubeletRoot& root) {
  for (const TargetForm& form : kTargetForms)
    if (auto target = match(form, parts_below(form, root, path), root)) return target;
  return std::nullopt;
}

std::vector<std::string> accepted_forms(const KubeletRoot& root) {
  std::vector<std::string> forms;
  for (const TargetForm& form : kTargetForms) {
    const char* const volume = form.kind == TargetKind::kStaging ? "HASH" : "PV";
    forms.push_back(
        path_of(mount_target_of({.kind = form.kind, .volume = volume, .pod = "POD"}, root)));
  }
  return forms;
}

Failure wrong_part(std::string_view part, std::string_view value, std::string_view rule) {
  return fail(Code::kInvalidArgument, "{} \"{}\" of a kubelet target path must be {}", part, value,
              rule)
      .because(reason::kInvalidTarget)
      .about(part, value);
}

}  // namespace

Result<KubeletTarget> parse_kubelet_target(std::string_view field, std::string_view path,
                                           const KubeletRoot& root) {
  RETURN_IF_ERROR(check_target_length(field, path));
  if (auto target = match_any(path, root)) return *std::move(target);
  return fail(Code::kInvalidArgument,
              "{} \"{}\" must be a kubelet target path: {}; HASH is {} lower-case hex digits, "
              "PV the name of a PersistentVolume, POD the UID of a pod",
              field, path, fmt::join(accepted_forms(root), ", "), kHashDigits)
      .because(reason::kInvalidTarget)
      .about(field, path);
}

std::vector<std::string> target_directories(const KubeletRoot& root) {
  return {root.path + std::string{kPods}, root.path + std::string{kPlugins}};
}

std::optional<KubeletTarget> parse_target_suffix(std::string_view path, const KubeletRoot& root) {
  const std::vector<std::string> parts = path_parts(path);
  for (const TargetForm& form : kTargetForms) {
    const auto count = std::ranges::count(form.path, '/');
    if (std::ssize(parts) < count) continue;
    if (auto target = match(form, {parts.end() - count, parts.end()}, root)) return target;
  }
  return std::nullopt;
}

Status check_kubelet_target(const KubeletTarget& target) {
  if (form_of(target.kind) == nullptr)
    return wrong_part("kind", fmt::format("{}", std::to_underlying(target.kind)),
                      "staging, block staging, pod mount or pod device");
  if (target.kind == TargetKind::kStaging) {
    if (!is_hash(target.volume))
      return wrong_part("volume", target.volume,
                        fmt::format("{} lower-case hex digits", kHashDigits));
  } else if (!is_object_name(target.volume)) {
    return wrong_part("volume", target.volume, "the name of a PersistentVolume");
  }
  if (!is_created_by_driver(target.kind)) {
    if (!target.pod.empty()) return wrong_part("pod", target.pod, "empty for a staging target");
  } else if (!is_pod_uid(target.pod)) {
    return wrong_part("pod", target.pod, "the UID of a pod");
  }
  return {};
}

MountTarget mount_target_of(const KubeletTarget& target, const KubeletRoot& root) {
  const TargetForm* const form = form_of(target.kind);
  if (form == nullptr) return {.root = root.path, .parts = {}};
  return {.root = root.path + std::string{form->directory}, .parts = fill_in(*form, target, root)};
}

std::optional<KubeletTarget> published_device(std::string_view path, const KubeletRoot& root) {
  // The path for the volume "publish" is the target of the volume "dev".
  if (match_any(path, root)) return std::nullopt;
  return match(kPublishedDevice, parts_below(kPublishedDevice, root, path), root);
}

}  // namespace lvmd::filesystem
