#include "lvmd/volumes/service/creation_marks.hpp"

#include <iterator>
#include <optional>
#include <string>

#include "lvmd/base/reason.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/model/ownership.hpp"
#include "lvmd/volumes/service/owners.hpp"

namespace lvmd::volumes {
namespace {

Result<std::optional<std::string>> value_of(const server::Context& context, const char* key) {
  const auto [begin, end] = context.client_metadata().equal_range(key);
  if (begin == end) return std::nullopt;
  if (std::next(begin) != end)
    return fail(Code::kInvalidArgument, "metadata {} is set more than once", key)
        .because(reason::kInvalidTag)
        .with(key::kField, key);
  return std::string{begin->second.data(), begin->second.size()};
}

}  // namespace

Status take_marks(const server::Context& context, internal::WorkerRequest& request) {
  if (!request.has_create() && !request.has_snapshot()) return {};
  auto& marks = request.has_create() ? *request.mutable_create()->mutable_marks()
                                     : *request.mutable_snapshot()->mutable_marks();
  ASSIGN_OR_RETURN(const auto owner, value_of(context, kOwnerMetadata));
  if (owner) {
    RETURN_IF_ERROR(check_owner(kOwnerMetadata, *owner));
    marks.Add(model::owner_tag(*owner));
  }
  ASSIGN_OR_RETURN(const auto restore, value_of(context, kRestoreMetadata));
  if (!restore) return {};
  if (request.has_snapshot())
    return fail(Code::kInvalidArgument,
                "metadata {} is for CreateLV only: a restore needs a blank volume, and a snapshot "
                "is "
                "not blank",
                kRestoreMetadata)
        .because(reason::kInvalidCombination)
        .with(key::kField, kRestoreMetadata);
  RETURN_IF_ERROR(model::check_transfer_id(kRestoreMetadata, *restore));
  marks.Add(model::restore_begun_tag(*restore));
  return {};
}

}  // namespace lvmd::volumes
