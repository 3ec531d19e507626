#include "server/partition/host/key_transfer/key_restorer.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/field_codec.h"
#include "server/partition/host/partition_host.h"
#include "server/partition/replica/replica_id.h"

namespace server {
namespace {

constexpr size_t kAskedKeysMax = 4096;
constexpr size_t kAskedNameBytesMax = 256 << 10;
constexpr uint64_t kAskForKeysAgainMs = 20;
constexpr uint64_t kGiveUpKeysMs = 3 * kKeyTransferSilenceMs;
constexpr uint64_t kLoseKeysMs = 30'000;  // For a leader that may not evict them.
// Writes such as a chain of RENAMEs can make keys missing as fast as they arrive.
constexpr int kSetbacksMax = 32;

}  // namespace

bool KeyRestorer::TakeBack(std::span<const raft::Entry> entries) {
  if (!send_) return false;
  partition_.digests().DropTask();
  missing_.TakeBack(entries);
  if (missing_.is_unknown()) return false;
  if (!entries.empty() && !partition_.slots().TakeBack(entries.front().index)) return false;
  status_.Report("takes back the writes that a new leader has replaced keys=" +
                 std::to_string(missing_.names().size()));
  status_.set_quiet(false);
  transfer_.reset();
  began_ms_ = state_.monotonic_ms();
  give_up_ms_.reset();
  left_keys_ = missing_.names().size();
  setbacks_ = 0;
  has_handed_over_ = false;
  return true;
}

bool KeyRestorer::holds_entries() const {
  if (!transfer_ || !active()) return false;
  return !transfer_->position || state_.executed() >= transfer_->position->index;
}

void KeyRestorer::OnPiece(raft::NodeId node, KeysPiece piece) {
  if (!transfer_ || node != transfer_->node || piece.transfer != transfers_ ||
      piece.sequence != transfer_->sequence)
    return;
  if (!transfer_->position) transfer_->position = {piece.term, piece.index};
  transfer_->piece = std::move(piece);
}

void KeyRestorer::Flush(bool may_wait, bool needs_checkpoint) {
  if (!active()) {
    transfer_.reset();
    asked_.clear();
    return;
  }
  const bool has_election =
      std::exchange(term_, state_.term()) != state_.term() || state_.leader() == raft::kNobody;
  if (has_election) give_up_ms_.reset();
  if (transfer_ && (has_election || !Continue())) {
    if (transfer_->sequence != 0) {
      if (missing_.names().size() >= left_keys_) ++setbacks_;
      left_keys_ = missing_.names().size();
    }
    transfer_.reset();
    status_.RequestFlush();
  }
  if (missing_.empty()) return Complete();
  const uint64_t now_ms = state_.slow_ms();
  // Catching up would load more values, and none can be written to disk until the keys are back.
  const bool lacks_room = needs_checkpoint && is_logged_ && !transfer_ && !IsCaughtUp();
  if (missing_.is_unknown() || !may_wait || lacks_room || setbacks_ > kSetbacksMax ||
      now_ms > give_up_ms_.value_or(now_ms))
    return GiveUp(may_wait);
  if (transfer_ || now_ms < ask_due_ms_ || !IsCaughtUp()) return;
  const bool would_lose_keys =
      state_.IsLeader() && has_handed_over_ && !partition_.eviction().policy().evicts_any();
  if (!give_up_ms_) give_up_ms_ = now_ms + (would_lose_keys ? kLoseKeysMs : kGiveUpKeysMs);
  Begin();
}

// A transfer would delay catching up.
bool KeyRestorer::IsCaughtUp() const {
  const raft::Core& core = state_.core();
  if (state_.IsLeader()) return state_.executed() == core.last().index;
  return state_.leader() != raft::kNobody && state_.executed() == core.commit() &&
         core.known_commit() <= core.last().index;
}

raft::NodeId KeyRestorer::ChoosePeer() const {
  const raft::Core& core = state_.core();
  if (!state_.IsLeader()) return state_.leader();
  std::vector<raft::NodeId> peers;
  for (const raft::Progress& follower : core.followers()) {
    if (core.IsActive(follower.id) && follower.match >= state_.executed())
      peers.push_back(follower.id);
  }
  return peers.empty() ? raft::kNobody : peers[transfers_ % peers.size()];
}

void KeyRestorer::Begin() {
  const raft::NodeId peer = ChoosePeer();
  if (peer == raft::kNobody) return;
  KeysRequest request{.index = state_.executed()};
  // Keys that are written together make each other missing, unless they arrive together.
  const std::set<storage::KeyName> earlier = std::exchange(asked_, {});
  size_t bytes = 0;
  const auto add = [&](const std::set<storage::KeyName>& names) {
    for (const auto& [database, name] : names) {
      if (asked_.size() == kAskedKeysMax || bytes > kAskedNameBytesMax) return;
      if (!asked_.emplace(database, name).second) continue;
      request.keys.push_back({static_cast<uint16_t>(database), name});
      bytes += name.size();
    }
  };
  add(missing_.names());
  if (setbacks_ != 0) add(earlier);
  ++transfers_;
  transfer_.emplace(Transfer{.node = NodeOf(peer)});
  ask_due_ms_ = state_.slow_ms() + kAskForKeysAgainMs;
  Ask(std::move(request));
}

void KeyRestorer::Ask(KeysRequest request) {
  request.transfer = transfers_;
  request.sequence = transfer_->sequence;
  transfer_->asked_ms = state_.slow_ms();
  send_(transfer_->node, base::EncodeFields(KeysMessage{.request = std::move(request)}));
}

// Returns false if the transfer is over.
bool KeyRestorer::Continue() {
  Transfer& transfer = *transfer_;
  if (!transfer.piece || state_.executed() < transfer.position->index)
    return state_.slow_ms() <= transfer.asked_ms + kKeyTransferSilenceMs;
  const KeysPiece piece = *std::exchange(transfer.piece, std::nullopt);
  if (piece.is_incomplete && !state_.IsLeader()) give_up_ms_.reset();
  // Logs with the same entry are equal up to that entry. Raft paper §5.3.
  if (piece.index != state_.executed() || piece.term == 0 ||
      state_.TermAt(piece.index) != piece.term)
    return false;
  size_t bytes = 0;
  for (const ValuePart& part : piece.parts)
    bytes += std::max<size_t>(part.bytes.size(), transfer.value ? 0 : part.value_size);
  if (!base::MayAllocate(partition_.options().memory, base::MemoryUse::kReplica, bytes))
    return false;
  for (const ValuePart& part : piece.parts) {
    if (!Take(part)) return false;
  }
  give_up_ms_.reset();
  ask_due_ms_ = 0;
  ++transfer.sequence;
  if (!piece.is_last) Ask({});
  return !piece.is_last;
}

bool KeyRestorer::Take(const ValuePart& part) {
  if (!missing_.names().contains({part.key.database, part.key.name})) return true;
  std::optional<storage::ValueBuilder>& value = transfer_->value;
  const uint64_t seed = partition_.keyspace().hash_seed();
  storage::Result<storage::ItemPtr> item;
  if (value || !part.is_last) {
    if (!value) value.emplace(seed, part.value_size);
    if (!value->Add(part.bytes)) return false;
    if (!part.is_last) return true;
    item = std::exchange(value, std::nullopt)->Finish(part.key.name);
  } else if (!part.bytes.empty()) {
    item = storage::DecodeValue(part.key.name, part.bytes, seed);
  }
  if (item) missing_.Restore({part.key.database, part.key.name}, std::move(*item));
  return item.has_value();
}

// A follower may be complete although it sends nothing: it lacks the memory, or is of version
// 0.4.0. Returns false once that has been tried.
bool KeyRestorer::HandOver() {
  if (std::exchange(has_handed_over_, true) || state_.core().followers().empty()) return false;
  state_.replica().TransferLeadership(ChoosePeer());
  give_up_ms_.reset();
  setbacks_ = 0;
  return true;
}

// Without a log, a rebuild usually loses the replica. A leader cannot get a snapshot then, so it
// rather gives up the few keys than the whole partition. So does the replica that a recovery has
// chosen, whose state replaces all others. After a warm stop, it would have to match its peers'.
void KeyRestorer::GiveUp(bool may_wait) {
  if (transfer_) status_.RequestFlush();
  transfer_.reset();
  const bool is_chosen = !may_wait && !status_.host().isolated_mark;
  raft::Replica& replica = state_.replica();
  const std::string count = " keys=" + std::to_string(missing_.names().size());
  const bool may_delete = may_wait ? state_.IsLeader() : is_chosen;
  if (is_logged_ || missing_.is_unknown() || !may_delete) {
    status_.RequestFlush();
    status_.Report("rebuilds its keyspace, because it cannot fetch what it has taken back" + count);
    replica.Unload();
    return recovery_.Rebuild();
  }
  // Each entry that is yet to be applied may use a missing key.
  if (is_chosen && (state_.IsLeader() || state_.executed() != state_.core().last().index)) return;
  status_.RequestFlush();
  if (!is_chosen && (HandOver() || !replica.MayCompleteBy())) return;
  status_.owner().Report(status_.host(), /*error=*/!partition_.eviction().policy().evicts_any(),
                         "deletes the keys that no replica has sent" + count);
  state_.key_counts().evicted += missing_.names().size();
  raft::Payload deletions = missing_.Abandon();
  if (is_chosen) {
    replica.Complete();
  } else {
    replica.CompleteBy(std::move(deletions));
  }
  partition_.OnKeysRestored();
}

void KeyRestorer::Complete() {
  // Readers of a follower must not see the uncommitted entries that it has kept.
  if (state_.executed() > state_.core().commit() && !state_.IsLeader()) return;
  transfer_.reset();
  state_.replica().Complete();
  partition_.OnKeysRestored();
  status_.Report("has all its keys again after_ms=" +
                 std::to_string(state_.monotonic_ms() - began_ms_));
  status_.RequestFlush();
}

}  // namespace server
