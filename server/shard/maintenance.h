// The background work on a shard's keys: expiry, eviction, checkpoints, verification and MIGRATE.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/host/host_table.h"
#include "server/shard/expiry_cycle.h"
#include "server/shard/memory_limit.h"
#include "server/shard/migration_client.h"

namespace server {

class Maintenance final : public MaintenanceApi {
 public:
  using OnVerified = std::function<void(const Verifier::Outcome&)>;

  Maintenance(ShardLoop& loop, HostTable& hosts, ShardOwner& node);

  void Verify(uint32_t partition, OnVerified done) override;
  void SetActiveExpiry(bool active) override { loop_.shared().expires_actively = active; }
  void CallForeign(ForeignCall call, std::function<void(ForeignOutcome)> done) override;

  // Checkpoints one partition after another. `done` gets the first error, or an empty string.
  void CheckpointAll(std::function<void(std::string error)> done);
  void OnCheckpointEnded(PartitionHost& host, const CheckpointSaver::Result& result);
  void OnClosed(uint32_t partition);
  // verify-interval. Starts at most one pass. The first passes are spread over the first interval.
  void VerifyIfDue();
  // Advances checkpoints and digests every millisecond until none is left.
  void StartPacing();

  ExpiryCycle& expiry() { return expiry_; }
  MemoryLimit& memory() { return memory_; }

 private:
  // The state of CheckpointAll.
  struct CheckpointRound {
    std::vector<std::function<void(std::string)>> waiters;
    std::vector<std::function<void(std::string)>> queued;  // They need the next round.
    std::deque<uint32_t> remaining;  // The checkpoint of the first is running.
    bool repeat_first = false;       // That checkpoint began before the round, and may lack writes.
    std::string error;
  };

  void Advance();
  // Each works for a small slice between commands. They return false if nothing is running.
  bool AdvanceCheckpoints();
  bool AdvanceDigests();

  void StartCheckpointRound();
  void StartNextCheckpoint();
  void VerifyHere(uint32_t partition, const OnVerified& done);
  void StartPass(PartitionHost& host, int tries, const OnVerified& done);
  void RecordPass(PartitionHost& host, const Verifier::Outcome& outcome);

  ShardLoop& loop_;
  HostTable& hosts_;
  ExpiryCycle expiry_;
  MemoryLimit memory_;
  CheckpointRound round_;
  std::vector<std::unique_ptr<MigrationClient>> migrations_;
  Timer pace_;
  bool pacing_ = false;
};

}  // namespace server
