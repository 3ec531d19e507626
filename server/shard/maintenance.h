// The background work on a shard's keys: expiry, eviction, defragmentation, indexing,
// checkpoints, verification and MIGRATE.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "server/partition/host/host_table.h"
#include "server/partition/replica/verifier.h"
#include "server/shard/memory/access_hints.h"
#include "server/shard/memory/defrag_cycle.h"
#include "server/shard/memory/memory_limit.h"
#include "server/shard/migration_client.h"
#include "server/shard/shard_loop.h"
#include "server/shard/tiering/compression.h"
#include "server/shard/tiering/tiering.h"
#include "server/shard/upkeep_cycle.h"

namespace server {

// Looks for expired keys `hz` times a second, and continues in a partition while it finds many.
class ExpiryCycle {
 public:
  ExpiryCycle(ShardLoop& loop, HostTable& hosts);

  void Tick();
  bool behind() const { return behind_; }
  // Whether the last cycle has seen keys that may expire.
  bool has_deadlines() const { return has_deadlines_; }
  // The estimated share of expired keys among those with a deadline.
  double stale_share() const { return stale_share_; }

 private:
  void StartCycle();
  bool Step(uint64_t deadline_ns);

  ShardLoop& loop_;
  HostTable& hosts_;
  uint64_t last_cycle_ = 0;
  bool behind_ = false;  // The last tick has found a cycle unfinished.
  bool has_deadlines_ = false;
  std::deque<uint32_t> remaining_;  // Partitions.
  uint64_t sampled_ = 0;            // Keys since the cycle began.
  uint64_t expired_ = 0;
  double stale_share_ = 0;
};

class Maintenance final : public MaintenanceApi {
 public:
  using OnVerified = std::function<void(const Verification&)>;

  Maintenance(ShardLoop& loop, HostTable& hosts, ShardOwner& node);

  void Verify(uint32_t partition, OnVerified done) override;
  void SetActiveExpiry(bool active) override { loop_.shared().expires_actively = active; }
  void ForceTiering(bool forces, std::function<void()> done) override;
  void ForceCompression(bool forces) override { loop_.shared().forces_compression = forces; }
  void CallForeign(ForeignCall call, std::function<void(ForeignOutcome)> done) override;

  // The first error of each kind, or empty strings.
  struct CheckpointErrors {
    std::string failed;
    std::string aborted;  // See CheckpointSaver::Outcome.
  };
  using OnCheckpointed = std::function<void(const CheckpointErrors&)>;
  // Checkpoints one partition after another.
  void CheckpointAll(OnCheckpointed done);
  // The same for those of `partitions` that are on this shard.
  void Checkpoint(const std::vector<uint32_t>& partitions, OnCheckpointed done);
  void OnCheckpointEnded(PartitionHost& host, const CheckpointSaver::Result& result);
  void OnClosed(uint32_t partition);
  // verify-interval. Starts at most one pass. The first passes are spread over the first interval.
  void VerifyIfDue();

  void PublishMemory();  // Updates the sizes in gauges().

  ShardMemory& gauges() { return gauges_; }
  DefragCycle& defrag() { return defrag_; }
  UpkeepCycle& upkeep() { return upkeep_; }
  Compression& compression() { return compression_; }
  Tiering& tiering() { return tiering_; }
  ExpiryCycle& expiry() { return expiry_; }
  MemoryLimit& memory() { return memory_; }
  AccessHints& hints() { return hints_; }

 private:
  // The state of CheckpointAll.
  struct CheckpointRound {
    std::vector<OnCheckpointed> waiters;
    std::vector<OnCheckpointed> queued;  // They need the next round.
    std::set<uint32_t> queued_partitions;
    std::deque<uint32_t> remaining;  // The checkpoint of the first is running.
    bool repeat_first = false;       // That checkpoint began before the round, and may lack writes.
    CheckpointErrors errors;
  };

  // The steps of two background tasks. They return false if nothing is running.
  bool AdvanceCheckpoints();
  bool AdvanceDigests();

  void StartCheckpointRound();
  void StartNextCheckpoint();
  void VerifyHere(uint32_t partition, const OnVerified& done);
  void StartPass(PartitionHost& host, int tries, const OnVerified& done);
  void RecordPass(PartitionHost& host, const Verification& outcome);

  ShardLoop& loop_;
  HostTable& hosts_;
  ExpiryCycle expiry_;
  MemoryLimit memory_;
  AccessHints hints_;
  ShardMemory gauges_;
  DefragCycle defrag_{loop_, hosts_, gauges_};
  UpkeepCycle upkeep_{loop_, hosts_};
  Compression compression_{loop_, hosts_, gauges_};
  Tiering tiering_{loop_, hosts_, gauges_};
  CheckpointRound round_;
  std::vector<std::unique_ptr<MigrationClient>> migrations_;
};

}  // namespace server
