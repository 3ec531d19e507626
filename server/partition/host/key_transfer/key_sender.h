// Sends keys to the peers that miss them. KeyRestorer is the other side.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/memory_budget.h"
#include "server/partition/execution/partition.h"
#include "server/partition/host/key_transfer/key_messages.h"
#include "storage/keyspace/frozen_value.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {

class KeySender {
 public:
  KeySender(Partition& partition, const SendKeysMessage& send)
      : partition_(partition), send_(send) {}

  void OnRequest(raft::NodeId node, KeysRequest request);
  // Answers the requests. Call it after the replica's Flush, when the keyspace matches the log.
  void Flush();
  bool idle() const { return transfers_.empty(); }

 private:
  // A key as it was when its transfer began.
  struct Value {
    TransferredKey key;
    uint64_t size = 0;
    std::string bytes = {};  // The encoding, or the part of it that precedes the record.
    size_t sent_bytes = 0;
    std::unique_ptr<storage::FrozenValue> frozen = nullptr;  // Of a large value.
    storage::ValueHandle record = nullptr;                   // Of a cold value.
  };
  struct Transfer {
    std::optional<KeysRequest> request;  // It awaits its answer.
    uint64_t asked_ms = 0;
    KeysPiece next = {};
    std::deque<Value> values = {};
    size_t copied_bytes = 0;
    base::Reservation memory = {};
  };

  bool Continue(raft::NodeId node, Transfer& transfer);
  bool Begin(Transfer& transfer);
  Value Freeze(TransferredKey key, const storage::ItemHead* item);
  static bool Fill(Transfer& transfer);
  static bool HasRoomToPreserve(Transfer& transfer);

  Partition& partition_;
  const SendKeysMessage& send_;
  std::map<raft::NodeId, Transfer> transfers_;  // By node.
};

}  // namespace server
