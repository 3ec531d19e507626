#include "server/shard/shard_exchange.h"

#include <algorithm>
#include <utility>

#include "server/partition/host/reply_congestion.h"
#include "server/shard/shard.h"

namespace server {

// A batch or its results, between two threads. The receiver reuses it for what it sends.
class ShardExchange::Parcel final : public Mailbox::Message {
 public:
  void Deliver(std::unique_ptr<Message> self) override {
    receiver->Receive(std::unique_ptr<Parcel>(static_cast<Parcel*>(self.release())));
  }

  ShardExchange* receiver = nullptr;
  BatchPart part = BatchPart::kCommands;
  std::string bytes;
};

ShardExchange::ShardExchange(ShardLoop& loop, HostTable& hosts, Peers& peers, const Router& router,
                             const CommandTimer& timer, CountExchange& counts,
                             Coordinator& coordinator)
    : loop_(loop),
      peers_(peers),
      router_(router),
      counts_(counts),
      coordinator_(coordinator),
      runner_({.shard = loop.index(),
               .transport = *this,
               .timer = timer,
               .find_host = [&hosts](uint32_t partition) { return hosts.Find(partition); },
               .on_timed =
                   [&loop, &counts](const Request& request, uint64_t ticks) {
                     counts.OnRan(request, ticks, /*is_nested=*/false);
                     if (ticks > CommandTimer::kLongTicks) loop.UpdateTime();
                   },
               .on_lookups =
                   [&counts](raft::NodeId node, const KeyCounts& lookups) {
                     counts.AddLookups(node, lookups.hits, lookups.misses);
                   },
               .process_bytes_max = [&loop] { return loop.settings().process_bytes_max(); }}) {}

ShardExchange::~ShardExchange() = default;

ShardAddress ShardExchange::Locate(uint32_t partition, bool local) const {
  const raft::NodeId leader = local ? raft::kNobody : router_.RemoteLeader(partition);
  if (leader != raft::kNobody) return {.node = leader};
  return {.shard = loop_.group().IndexOf(partition)};
}

bool ShardExchange::Send(ShardAddress to, BatchPart part, std::string& bytes) {
  if (to.remote()) {
    if (part != BatchPart::kCommands) counts_.Flush(to.node);
    return peers_.SendBatch(to.node, part, bytes);
  }
  if (to.shard >= loop_.group().size()) return false;
  if (spare_.empty()) spare_.push_back(std::make_unique<Parcel>());
  std::unique_ptr<Parcel> parcel = std::move(spare_.back());
  spare_.pop_back();
  parcel->receiver = &loop_.group()[to.shard].exchange();
  parcel->part = part;
  parcel->bytes.swap(bytes);
  parcel->urgent = part == BatchPart::kCommands;  // A busy shard must still decline it.
  to.shard == loop_.index() ? own_.push_back(std::move(parcel)) : Post(std::move(parcel), to.shard);
  return true;
}

ReplicaUse ShardExchange::ReplicaUseFor(raft::NodeId leader) const {
  const Topology& topology = *loop_.state().topology;
  const ClusterNode* self = topology.Find(topology.self);
  const ClusterNode* node = topology.Find(leader);
  if (self == nullptr || node == nullptr || !peers_.connected(leader)) return ReplicaUse::kNever;
  // A follower's values are mostly on disk.
  if (loop_.settings().tiering != TieringMode::kNo) return ReplicaUse::kNever;
  ReplicaUse use = node->zone == self->zone ? ReplicaUse::kIfCheaper : ReplicaUse::kAcrossZones;
  if (loop_.instruments()) loop_.instruments()->Adjust(use);
  return use;
}

void ShardExchange::OnFrame(raft::NodeId from, BatchPart part, std::string_view bytes) {
  if (part == BatchPart::kCommands) {
    loop_.UpdateTime();
    const bool may_run = !AreRepliesCongested(peers_.QueuedBytes(from), loop_.state().memory);
    return runner_.Run(from, bytes, may_run);
  }
  base::Reader in(bytes);
  const uint32_t shard = TakeBatchHeader(in).sender.shard;
  if (shard == loop_.index()) return coordinator_.batcher().OnResults(bytes);
  std::string copy(bytes);
  Send({.shard = shard}, part, copy);
}

void ShardExchange::Receive(std::unique_ptr<Parcel> parcel) {
  constexpr size_t kSpareMax = 32;
  constexpr size_t kKeptBytesMax = 64 << 10;
  if (parcel->part == BatchPart::kCommands) {
    runner_.Run(raft::kNobody, parcel->bytes, /*may_run=*/!loop_.state().busy_with);
  } else {
    coordinator_.batcher().OnResults(parcel->bytes);
  }
  if (spare_.size() < kSpareMax && parcel->bytes.capacity() <= kKeptBytesMax)
    spare_.push_back(std::move(parcel));
}

void ShardExchange::PostCall(uint32_t shard, std::function<void()> submit) {
  std::unique_ptr<Mailbox::Message> message = Mailbox::MessageOf(std::move(submit));
  message->urgent = true;
  Post(std::move(message), shard);
}

void ShardExchange::PostOutcome(uint32_t shard, OnOutcome answer, Outcome outcome) {
  Post(Mailbox::MessageOf([answer = std::move(answer), outcome = std::move(outcome)]() mutable {
         answer(std::move(outcome));
       }),
       shard);
}

void ShardExchange::Post(std::unique_ptr<Mailbox::Message> message, uint32_t shard) {
  Mailbox& to = loop_.group()[shard].loop().mailbox();
  to.PostWithoutWaking(std::move(message));
  if (std::ranges::find(to_wake_, &to) == to_wake_.end()) to_wake_.push_back(&to);
}

// A batch adds its results to the list.
void ShardExchange::DeliverOwn() {
  if (own_.empty()) return;
  Flush();  // The other threads can work meanwhile.
  for (size_t i = 0; i < own_.size(); ++i) Receive(std::move(own_[i]));
  own_.clear();
}

void ShardExchange::Exchange() {
  DeliverOwn();
  Flush();
}

void ShardExchange::Flush() {
  for (Mailbox* mailbox : to_wake_) mailbox->Wake();
  to_wake_.clear();
}

}  // namespace server
