// Collects the messages that are published on any shard, for the stream that Redis replicas read.
//
// Messages are in no log. Each waits until the stream has the writes that ran before it, so that a
// subscriber of a replica finds the data that a message announces. The partitions' leaders are
// asked for the index of their last write, once for all messages that have arrived meanwhile.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "server/shard/shard.h"
#include "server/transfer/redis/stream_cut.h"

namespace server {

// The partitions that own some of the slots.
std::vector<uint32_t> OwnersOf(const discovery::SlotSet& slots, const discovery::PartitionMap& map);

class MessageFeed {
 public:
  // `on_changed` asks for a call of TakeReady. Shard channels count only in `slots`.
  MessageFeed(ShardLoop& loop, PartitionsApi& leaders, discovery::SlotSet slots,
              std::function<void()> on_changed);
  ~MessageFeed();

  // Returns the commands that may follow the entries up to `streamed`, in their order.
  std::string TakeReady(const PartitionIndexes& streamed);
  // Call it every second. A leader may have been deposed before it committed its last write.
  void AskAgain();
  size_t waiting_bytes() const;  // SIZE_MAX once a message was dropped, for its size or for memory.

 private:
  struct Inbox;

  void StartBatch();
  void AskLeaders();
  void OnLastWrite(uint32_t partition, raft::Index index);

  ShardLoop& loop_;
  PartitionsApi& leaders_;
  const discovery::SlotSet slots_;
  const std::function<void()> on_changed_;
  const std::shared_ptr<Inbox> inbox_;
  std::string batch_;         // Older than the inbox's commands.
  PartitionIndexes needed_;   // The entries that precede the batch.
  size_t missing_ = 0;        // Leaders that have yet to answer.
  uint64_t map_version_ = 0;  // Under which they were asked.
  base::Lifetime lifetime_;
};

}  // namespace server
