#include "server/partition/host/tiering/wanted_keys.h"

#include <algorithm>
#include <utility>

#include "storage/keyspace/value_codec.h"

namespace server {

std::optional<raft::Position> PositionOfKeys(Partition& partition) {
  const PartitionState& state = partition.state();
  if (!state.started() || state.replica().rebuilding() || !partition.entry().empty() ||
      partition.keyspace().has_undo_log())
    return std::nullopt;
  const std::optional<raft::Term> term = state.TermAt(state.executed());
  if (!term) return std::nullopt;
  return raft::Position{*term, state.executed()};
}

void WantedKeys::OnWanted(raft::NodeId node, TierMessage request) {
  constexpr size_t kRequestsMax = 512;
  constexpr uint64_t kAnswerWithinMs = 5000;
  const auto is_same = [&](const Request& other) {
    return other.node == node && other.message.database == request.database &&
           other.message.key == request.key;
  };
  if (requests_.size() >= kRequestsMax || request.database >= storage::kDatabases ||
      std::ranges::any_of(requests_, is_same))
    return;
  requests_.push_back({node, std::move(request), partition_.state().slow_ms() + kAnswerWithinMs});
}

void WantedKeys::Tick() {
  std::erase_if(requests_, [this](Request& request) {
    return Answer(request) || partition_.state().slow_ms() > request.deadline_ms;
  });
}

// Returns false while the request must wait, like the next.
bool WantedKeys::Answer(Request& request) {
  TierMessage& message = request.message;
  const std::optional<raft::Position> position = PositionOfKeys(partition_);
  if (!position || position->index < message.index) return false;
  storage::Keyspace& keyspace = partition_.keyspace();
  const storage::ItemHead* item =
      keyspace.database(message.database).Find(keyspace.Hash(message.key));
  message.kind = TierMessage::kKey;
  message.value.clear();
  if (item != nullptr && !Encode(*item, request)) return false;
  message.term = position->term;
  message.index = position->index;
  send_(request.node, message);
  return true;
}

bool WantedKeys::Encode(const storage::ItemHead& item, Request& request) {
  constexpr size_t kCopies = 4;  // As it is read, in the message, encoded, and in the link's queue.
  TierMessage& message = request.message;
  if (request.memory.bytes() < kCopies * item.full_bytes()) {
    request.memory = base::Reservation(partition_.options().memory, base::MemoryUse::kUpkeep);
    if (item.full_bytes() > storage::kMovableBytesMax ||
        request.memory.GrowOrWait(kCopies * item.full_bytes()) != base::Grant::kYes)
      return false;
  }
  if (!item.is_cold()) {
    storage::EncodeValue(item.resident(), message.value);
    return true;
  }
  if (!request.handle || request.handle->location.id() != item.location().id())
    request.handle = partition_.keyspace().tier().FetchEncoding(item);
  if (!request.handle->has_arrived) return false;
  if (const storage::Result<std::string>& value = request.handle->value) {
    storage::EncodeValueHead(item, message.value);
    message.value.append(*value, 1);
  } else {
    const bool lasts = item.lacks_value() || value.error().code == storage::Code::kCorrupt;
    message.kind = lasts ? TierMessage::kKeyUnreadable : TierMessage::kKeyNotNow;
  }
  return true;
}

}  // namespace server
