#include "server/partition/host/key_transfer/key_restorer.h"

#include <string>
#include <utility>
#include <vector>

#include "base/field_codec.h"
#include "server/partition/replica/replica_id.h"

namespace server {
namespace {

constexpr size_t kAskedKeysMax = 4096;
constexpr size_t kAskedNameBytesMax = 256 << 10;
constexpr uint64_t kAskForKeysAgainMs = 20;
// Writes such as a chain of RENAMEs can make keys missing as fast as they arrive.
constexpr int kSetbacksMax = 32;

}  // namespace

bool KeyRestorer::TakeBack(std::span<const raft::Entry> entries) {
  if (!send_) return false;
  partition_.digests().DropTask();
  missing_.TakeBack(entries);
  if (missing_.is_unknown()) return false;
  status_.Report("takes back the writes that a new leader has replaced keys=" +
                 std::to_string(missing_.names().size()));
  status_.set_quiet(false);
  transfer_.reset();
  began_ms_ = state_.monotonic_ms();
  give_up_ms_.reset();
  left_keys_ = missing_.names().size();
  setbacks_ = 0;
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

void KeyRestorer::Flush(bool may_wait) {
  if (!active()) return transfer_.reset();
  const bool has_election =
      std::exchange(term_, state_.term()) != state_.term() || state_.leader() == raft::kNobody;
  if (has_election) give_up_ms_.reset();
  if (transfer_ && (has_election || !Continue())) {
    transfer_.reset();
    status_.RequestFlush();
  }
  if (missing_.empty()) return Complete();
  const uint64_t now_ms = state_.slow_ms();
  if (missing_.is_unknown() || !may_wait || setbacks_ > kSetbacksMax ||
      now_ms > give_up_ms_.value_or(now_ms))
    return GiveUp(may_wait);
  if (transfer_ || now_ms < ask_due_ms_ || !IsCaughtUp()) return;
  if (!give_up_ms_) give_up_ms_ = now_ms + WaitMsMax();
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
  size_t bytes = 0;
  for (const auto& [database, name] : missing_.names()) {
    if (request.keys.size() == kAskedKeysMax || bytes > kAskedNameBytesMax) break;
    request.keys.push_back({static_cast<uint16_t>(database), name});
    bytes += name.size();
  }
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
  // Logs with the same entry are equal up to that entry. Raft paper §5.3.
  if (piece.index != state_.executed() || piece.term == 0 ||
      state_.TermAt(piece.index) != piece.term)
    return false;
  for (const ValuePart& part : piece.parts) {
    if (!Take(part)) return false;
  }
  give_up_ms_.reset();
  if (!piece.is_last) {
    ++transfer.sequence;
    Ask({});
    return true;
  }
  if (missing_.names().size() >= left_keys_) ++setbacks_;
  left_keys_ = missing_.names().size();
  ask_due_ms_ = 0;
  return false;
}

bool KeyRestorer::Take(const ValuePart& part) {
  std::optional<storage::ValueBuilder>& value = transfer_->value;
  const uint64_t seed = partition_.keyspace().hash_seed();
  const size_t bytes = value || part.value_size == 0 ? part.bytes.size() : part.value_size;
  if (!base::MayAllocate(partition_.options().memory, base::MemoryUse::kReplica, bytes))
    return false;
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

// How long the peers may fail to help. Giving up costs a replica with a log only time, and a cache
// some misses. A follower waits longer than its leader, which may miss keys too.
uint64_t KeyRestorer::WaitMsMax() const {
  constexpr uint64_t kShortMs = 2 * kKeyTransferSilenceMs;
  constexpr uint64_t kBeforeLossMs = 30'000;
  if (is_logged_) return kShortMs;
  const uint64_t leader_ms = partition_.eviction().policy().evicts_any() ? kShortMs : kBeforeLossMs;
  return state_.IsLeader() ? leader_ms : 2 * leader_ms;
}

// Without a log, a rebuild usually loses the replica. A leader cannot get a snapshot then, so it
// rather gives up the few keys than the whole partition.
void KeyRestorer::GiveUp(bool may_wait) {
  transfer_.reset();
  raft::Replica& replica = state_.replica();
  const std::string count = " keys=" + std::to_string(missing_.names().size());
  if (is_logged_ || !may_wait || missing_.is_unknown() || !state_.IsLeader()) {
    status_.Report("rebuilds its keyspace, because it cannot fetch what it has taken back" + count);
    replica.Unload();
    status_.RequestFlush();
    return recovery_.Rebuild();
  }
  if (!replica.MayCompleteBy()) return;
  status_.owner().Report(status_.host(), /*error=*/!partition_.eviction().policy().evicts_any(),
                         "deletes the keys that no replica has any more" + count);
  state_.key_counts().evicted += missing_.names().size();
  replica.CompleteBy(missing_.Abandon());
  partition_.OnKeysRestored();
  status_.RequestFlush();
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
