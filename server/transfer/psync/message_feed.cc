#include "server/transfer/psync/message_feed.h"

#include <algorithm>
#include <mutex>
#include <string_view>
#include <utility>

#include "discovery/partition_map.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/execution/replica_count.h"
#include "server/transfer/psync/replica_link.h"
#include "server/transfer/redis/encode_command.h"

namespace server {

std::vector<uint32_t> OwnersOf(const discovery::SlotSet& slots,
                               const discovery::PartitionMap& map) {
  std::vector<uint32_t> owners;
  for (uint32_t id = 0; id < map.partitions(); ++id) {
    if (map.SlotsOf(id).Without(slots) != map.SlotsOf(id)) owners.push_back(id);
  }
  return owners;
}

// A client's messages come from its own shard, or from a partition's if a script publishes them.
// One queue for all shards keeps their order.
struct MessageFeed::Inbox {
  // Returns true if the inbox was empty.
  bool Add(std::string_view name, std::string_view channel, std::string_view message,
           const ShardState& state) {
    const std::lock_guard lock(mutex);
    const size_t bytes = channel.size() + message.size();
    const size_t moved_bytes = commands.size() + bytes > commands.capacity() ? commands.size() : 0;
    overflowed =
        overflowed || std::cmp_greater(commands.size(), UnsentBytesMax(*state.settings)) ||
        !base::MayAllocate(state.memory, base::MemoryUse::kUpkeep, 2 * bytes + moved_bytes);
    if (overflowed) return false;
    const std::string command = EncodeCommand({name, channel, message});
    commands += command;
    return commands.size() == command.size();
  }

  std::mutex mutex;
  std::string commands;
  bool overflowed = false;
};

MessageFeed::MessageFeed(ShardLoop& loop, PartitionsApi& leaders, discovery::SlotSet slots,
                         std::function<void()> on_changed)
    : loop_(loop),
      leaders_(leaders),
      slots_(std::move(slots)),
      on_changed_(std::move(on_changed)),
      inbox_(std::make_shared<Inbox>()) {
  // A transaction that publishes may be running, so the batch starts after it.
  const auto wake = [start = lifetime_.Guard([this] { StartBatch(); })](Shard& shard) {
    shard.loop().Defer(start);
  };
  loop_.group().OnAll([inbox = inbox_, served = slots_, wake](Shard& shard) {
    shard.channels().set_reader([inbox, served, wake, &shard](ChannelKind kind,
                                                              std::string_view channel,
                                                              std::string_view message) {
      const ShardState& state = shard.state();
      const bool sharded = kind == ChannelKind::kSharded;
      if (sharded && !served.ContainsKey(channel)) return;
      const std::string_view name = sharded ? "spublish" : "publish";
      const std::string_view renamed = state.command_names.NewNameOf(name);
      if (inbox->Add(renamed.empty() ? name : renamed, channel, message, state))
        shard.group().On(0, wake);
    });
  });
}

MessageFeed::~MessageFeed() {
  loop_.group().OnAll([](Shard& shard) { shard.channels().set_reader(nullptr); });
}

void MessageFeed::StartBatch() {
  if (!batch_.empty()) return;
  {
    const std::lock_guard lock(inbox_->mutex);
    batch_.swap(inbox_->commands);
  }
  if (batch_.empty()) return;
  needed_.clear();
  AskLeaders();
}

void MessageFeed::AskLeaders() {
  const std::vector<uint32_t> partitions = OwnersOf(slots_, loop_.state().partition_map);
  // The last write of the slots' new owner follows those of the old one in the stream.
  const uint64_t version = loop_.state().partition_map.version();
  if (std::exchange(map_version_, version) != version) needed_.clear();
  missing_ = partitions.size();
  if (missing_ == 0) return on_changed_();
  for (const uint32_t partition : partitions) {
    Deferred question =
        DeferredOf(ReplicasCall(0), loop_.state().partition_map.FirstSlot(partition));
    question.caller.forwards = true;
    // A leader on this node need not count, which would ask the Redis replicas for their offsets.
    question.run = [](Partition& leader, std::string& reply) {
      WriteReplicaCount({.replicas = 0, .index = leader.entry().last_write()}, reply);
      return Gate{};
    };
    // Without a leader the index is 0, and the messages wait no longer.
    question.answer = lifetime_.Guard([this, partition](const Outcome& outcome) {
      OnLastWrite(partition, ParseReplicaCount(outcome.reply).index);
    });
    leaders_.Submit(partition, std::move(question));
  }
}

void MessageFeed::OnLastWrite(uint32_t partition, raft::Index index) {
  raft::Index& needed = needed_.try_emplace(partition, index).first->second;
  needed = std::min(needed, index);
  if (--missing_ == 0) on_changed_();
}

void MessageFeed::AskAgain() {
  if (!batch_.empty() && missing_ == 0) AskLeaders();
}

std::string MessageFeed::TakeReady(const PartitionIndexes& streamed) {
  if (batch_.empty() || missing_ > 0) return {};
  for (const auto& [partition, index] : needed_) {
    const auto reached = streamed.find(partition);
    if (reached == streamed.end() || reached->second < index) return {};
  }
  loop_.Defer(lifetime_.Guard([this] { StartBatch(); }));
  return std::exchange(batch_, {});
}

size_t MessageFeed::waiting_bytes() const {
  const std::lock_guard lock(inbox_->mutex);
  return inbox_->overflowed ? SIZE_MAX : batch_.size() + inbox_->commands.size();
}

}  // namespace server
