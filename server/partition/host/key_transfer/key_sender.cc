#include "server/partition/host/key_transfer/key_sender.h"

#include <utility>

#include "base/field_codec.h"
#include "server/partition/host/tiering/wanted_keys.h"
#include "storage/keyspace/value_builder.h"
#include "storage/keyspace/value_codec.h"

namespace server {
namespace {

constexpr size_t kKeysPieceBytes = 256 << 10;
constexpr size_t kCopiedKeyBytesMax = 4 << 20;  // A transfer takes no further key beyond this.

bool IsFrozenInPlace(const storage::ItemHead& item) {
  return !item.needs_load() && item.memory_bytes() >= storage::kLargeValueBytes;
}

}  // namespace

void KeySender::OnRequest(raft::NodeId node, KeysRequest request) {
  Transfer& transfer = transfers_[node];
  if (request.sequence == 0) transfer = {};
  transfer.request = std::move(request);
  transfer.asked_ms = partition_.state().slow_ms();
}

void KeySender::Flush() {
  for (auto each = transfers_.begin(); each != transfers_.end();)
    each = Continue(each->first, each->second) ? std::next(each) : transfers_.erase(each);
}

// Returns false if the transfer is over.
bool KeySender::Continue(raft::NodeId node, Transfer& transfer) {
  if (partition_.state().slow_ms() > transfer.asked_ms + kKeyTransferSilenceMs) return false;
  if (!HasRoomToPreserve(transfer)) return false;
  if (!transfer.request) return true;
  const KeysRequest& request = *transfer.request;
  KeysPiece& piece = transfer.next;
  const bool has_begun = piece.term != 0 || (request.sequence == 0 && Begin(transfer));
  if (!has_begun || request.transfer != piece.transfer || request.sequence != piece.sequence ||
      !Fill(transfer)) {
    const KeysPiece refusal{.transfer = request.transfer,
                            .sequence = request.sequence,
                            .is_incomplete = partition_.state().replica().incomplete()};
    send_(node, base::EncodeFields(KeysMessage{.piece = refusal}));
    return false;
  }
  piece.is_last = transfer.values.empty();
  if (piece.parts.empty() && !piece.is_last) return true;  // The disk is still reading.
  send_(node, base::EncodeFields(KeysMessage{.piece = piece}));
  piece.parts.clear();
  ++piece.sequence;
  transfer.request.reset();
  return !piece.is_last;
}

bool KeySender::Begin(Transfer& transfer) {
  KeysRequest& request = *transfer.request;
  const std::optional<raft::Position> position = PositionOfKeys(partition_);
  if (!position || position->index < request.index) return false;
  transfer.memory = base::Reservation(partition_.options().memory, base::MemoryUse::kReplica);
  const storage::Keyspace& keyspace = partition_.keyspace();
  for (TransferredKey& key : request.keys) {
    if (key.database >= storage::kStoredDatabases) return false;
    if (transfer.copied_bytes > kCopiedKeyBytesMax) break;
    const storage::ItemHead* item = keyspace.database(key.database).Find(keyspace.Hash(key.name));
    if (item != nullptr && !IsFrozenInPlace(*item)) transfer.copied_bytes += item->full_bytes();
    if (!transfer.memory.Cover(transfer.copied_bytes)) return false;
    transfer.values.push_back(Freeze(std::move(key), item));
  }
  transfer.next = {.transfer = request.transfer, .term = position->term, .index = position->index};
  return true;
}

KeySender::Value KeySender::Freeze(TransferredKey key, const storage::ItemHead* item) {
  Value value{.key = std::move(key)};
  if (item == nullptr) return value;
  if (item->is_cold()) {
    storage::EncodeValueHead(*item, value.bytes);
    value.record = partition_.keyspace().tier().FetchEncoding(*item);
  } else if (IsFrozenInPlace(*item)) {
    value.size = storage::EncodedSizeIfKnown(item->resident());
    value.frozen = storage::FrozenValue::Freeze(partition_.keyspace(), item->resident());
  } else {
    storage::EncodeValue(item->resident(), value.bytes);
    value.size = value.bytes.size();
  }
  return value;
}

// Adds parts to the next piece. Returns false if a value cannot be read.
bool KeySender::Fill(Transfer& transfer) {
  for (size_t bytes = 0; bytes < kKeysPieceBytes && !transfer.values.empty();) {
    Value& value = transfer.values.front();
    if (value.record) {
      if (!value.record->has_arrived) return true;
      if (!value.record->value) return false;
      value.bytes.append(*value.record->value, 1);  // The head has replaced its first byte.
      value.size = value.bytes.size();
      value.record.reset();
    }
    ValuePart part{.key = value.key, .value_size = value.size};
    if (value.frozen) {
      if (value.frozen->lost()) return false;
      part.is_last = value.frozen->Encode(kKeysPieceBytes, part.bytes);
    } else {
      part.bytes = value.bytes.substr(value.sent_bytes, kKeysPieceBytes);
      value.sent_bytes += part.bytes.size();
      part.is_last = value.sent_bytes == value.bytes.size();
    }
    bytes += part.is_last ? part.bytes.size() + part.key.name.size() : kKeysPieceBytes;
    if (part.is_last) transfer.values.pop_front();
    transfer.next.parts.push_back(std::move(part));
  }
  return true;
}

bool KeySender::HasRoomToPreserve(Transfer& transfer) {
  size_t bytes = transfer.copied_bytes;
  for (const Value& value : transfer.values) {
    if (value.frozen) bytes += value.frozen->preserved_bytes();
  }
  return transfer.memory.Cover(bytes);
}

}  // namespace server
