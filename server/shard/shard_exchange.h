// Carries a shard's batches to their destinations, and runs those that arrive. It also takes calls
// and their outcomes to other shards. A shard is woken once per iteration, whatever it was sent.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/partition/host/command_batch_runner.h"
#include "server/shard/peers/count_exchange.h"
#include "server/shard/router.h"

namespace server {

class Coordinator;

class ShardExchange final : public CommandBatchTransport {
 public:
  ShardExchange(ShardLoop& loop, HostTable& hosts, Peers& peers, const Router& router,
                const CommandTimer& timer, CountExchange& counts, Coordinator& coordinator);
  ~ShardExchange() override;

  // CommandBatchTransport
  ShardAddress Locate(uint32_t partition, bool local) const override;
  bool Send(ShardAddress to, BatchPart part, std::string& bytes) override;
  ReplicaUse ReplicaUseFor(raft::NodeId leader) const override;

  void OnFrame(raft::NodeId from, BatchPart part, std::string_view bytes);
  void PostCall(uint32_t shard, std::function<void()> submit);
  void PostOutcome(uint32_t shard, OnOutcome answer, Outcome outcome);

  // Handles the batches and results that this shard has sent to itself.
  void DeliverOwn();
  void BeginIteration() { runner_.BeginIteration(); }
  bool has_work() const { return !own_.empty() || !to_wake_.empty(); }
  // DeliverOwn and Flush.
  void Exchange();
  // Wakes the shards that were sent messages since the last call.
  void Flush();

 private:
  class Parcel;

  void Post(std::unique_ptr<Mailbox::Message> message, uint32_t shard);
  void Receive(std::unique_ptr<Parcel> parcel);

  ShardLoop& loop_;
  Peers& peers_;
  const Router& router_;
  CountExchange& counts_;
  Coordinator& coordinator_;
  CommandBatchRunner runner_;
  std::vector<std::unique_ptr<Parcel>> own_;
  std::vector<std::unique_ptr<Parcel>> spare_;
  std::vector<Mailbox*> to_wake_;
};

}  // namespace server
