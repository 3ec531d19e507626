#include "server/partition/execution/open_entry.h"

#include <cassert>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/call/call.h"
#include "server/partition/execution/borrowed_arguments.h"
#include "server/partition/execution/log_readers.h"

namespace server {
namespace {

// A peer message holds 1 GiB. The margin is for encoding and for implicit effects, such as keys
// that expire while a script runs.
constexpr size_t kEntryBytesMax = 960 << 20;
// A single server is limited only by the 4 GiB of a log record.
constexpr size_t kEntryBytesMaxAlone = size_t{3} << 30;

// Effects may be added between two requests for memory.
constexpr size_t kUnaskedBytes = 2 * base::kUnreservedBytes;

size_t EntryBytesMax(const PartitionOptions& options) {
  if (options.entry_bytes_max != 0) return options.entry_bytes_max;
  return options.clustered ? kEntryBytesMax : kEntryBytesMaxAlone;
}

}  // namespace

OpenEntry::OpenEntry(PartitionState& state)
    : state_(state),
      bytes_max_(EntryBytesMax(state.options())),
      logs_effects_(state.options().log_effects) {}

void OpenEntry::AddArguments(int database, std::span<const std::string_view> effect) {
  borrower_ != nullptr ? borrower_->AddEffect(database, effect, state_.wall_ms(), batch_)
                       : batch_.AddCommand(database, effect, state_.wall_ms());
}

size_t OpenEntry::MemoryFor(size_t bytes) const {
  if (!logs_effects_) return 0;
  if (HasReserved(bytes)) return MemoryIfReserved(bytes);
  return (batch_.bytes() + bytes) *
             (state_.options().clustered ? kEffectCopiesInCluster : kEffectCopiesAlone) -
         batch_.bytes();
}

size_t OpenEntry::MemoryIfReserved(size_t bytes) const {
  if (!logs_effects_) return 0;
  return bytes + (state_.options().clustered ? batch_.bytes() + bytes : 0);
}

void OpenEntry::Reserve(size_t bytes) {
  if (logs_effects_) batch_.Reserve(bytes + 2 * kUnaskedBytes);
}

bool OpenEntry::HasReserved(size_t bytes) const {
  return batch_.HasReserved(bytes + kUnaskedBytes);
}

void OpenEntry::SetMasterPosition(std::string_view position) {
  if (position == state_.keyspace().master_position()) return;
  state_.keyspace().set_master_position(position);
  const std::string_view marker[] = {kPositionMarker, position};
  Add(kMarkerDatabase, marker);
}

void OpenEntry::Seal() {
  if (empty()) return;
  // A former replica's first own write ends the history that it shared with its master.
  if (!state_.follows_master()) SetMasterPosition({});
  if (!batch_.empty() && HasReaders(state_.keyspace())) [[unlikely]]
    batch_.EndWith(state_.clock().Next(state_.wall_ms()));
  raft::Payload payload;
  if (!batch_.empty()) payload = std::make_shared<const std::string>(batch_.Take());
  if (listener_ != nullptr && payload) listener_->OnSealed(*payload);
  unlogged_changes_ = false;
  const std::optional<raft::Index> index =
      state_.replica().Propose(raft::EntryKind::kCommands, std::move(payload));
  // Admission was decided before the commands ran, and nothing since then could change the role.
  assert(index && *index == index_);
  index_ = *index + 1;
}

void OpenEntry::FollowLog() {
  assert(empty());  // Otherwise gates would already refer to the old index.
  index_ = state_.core().last().index + 1;
}

}  // namespace server
