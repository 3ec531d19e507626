#include "server/transaction/workspace/value_relay.h"

#include <algorithm>

#include "storage/keyspace/value_builder.h"

namespace server {
namespace {

// EncodedSizeIfKnown for a value that was left out.
uint64_t EncodedSizeOfCopy(const KeyCopy& copy) {
  if (copy.type != storage::Type::kString) return 0;
  storage::ItemPtr empty(storage::ItemFactory::NewString("", "", copy.expire_at_ms));
  if (!copy.note.empty()) empty.reset(storage::ItemFactory::WithNote(empty.release(), copy.note));
  return storage::EncodedSizeIfKnown(*empty) + copy.size;
}

// Strings and lists are copied in blocks, and other values element by element.
size_t RelayedBytesAtOnce(storage::Type type) {
  return type == storage::Type::kString || type == storage::Type::kList ? 384 << 10 : 64 << 10;
}

}  // namespace

ByPartition<LockRequest> ValueRelay::NextRound(ByPartition<StepReply> replies) {
  ByPartition<LockRequest> requests;
  for (auto& [partition, reply] : replies) {
    if (reply.pieces.empty() || values_.empty()) continue;
    ValuePiece& piece = reply.pieces.front();
    const KeyCopy& copy = *copies_.keys.at(values_.back().origin);
    cursor_ = piece.cursor;
    const uint64_t offset = std::exchange(offset_, cursor_ == 0 ? 0 : offset_ + piece.bytes.size());
    requests[values_.back().to].staged = {.number = ++pieces_,
                                          .name = values_.back().name,
                                          .offset = offset,
                                          .size = EncodedSizeOfCopy(copy),
                                          .memory_bytes = copy.memory_bytes,
                                          .bytes = std::move(piece.bytes)};
    if (cursor_ == 0) values_.pop_back();
  }
  if (values_.empty()) return requests;
  const KeyCopy& copy = *copies_.keys.at(values_.back().origin);
  LockRequest& read = requests[env_.PartitionOf(copy.key)];
  read.pieces.push_back({{copy.database, copy.key, copy.size}, cursor_});
  read.reply_bytes_max = std::min(env_.workspace.piece_bytes, RelayedBytesAtOnce(copy.type));
  return requests;
}

}  // namespace server
