// The background work on a shard's keys: expiry, eviction, checkpoints, verification and MIGRATE.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "server/shard/checkpoints.h"
#include "server/shard/expiry_cycle.h"
#include "server/shard/memory_limit.h"
#include "server/shard/migration_client.h"
#include "server/shard/verification.h"

namespace server {

class Maintenance final : public MaintenanceApi {
 public:
  Maintenance(ShardLoop& loop, HostTable& hosts, ShardOwner& node);

  void Verify(uint32_t partition, Verification::Done done) override;
  void SetActiveExpiry(bool active) override { loop_.shared().expires_actively = active; }
  void CallForeign(ForeignCall call, std::function<void(ForeignOutcome)> done) override;

  // Advances checkpoints and digests every millisecond until none is left.
  void StartPacing();

  ExpiryCycle& expiry() { return expiry_; }
  MemoryLimit& memory() { return memory_; }
  Checkpoints& checkpoints() { return checkpoints_; }
  Verification& verification() { return verification_; }

 private:
  void Advance();

  ShardLoop& loop_;
  ExpiryCycle expiry_;
  MemoryLimit memory_;
  Checkpoints checkpoints_;
  Verification verification_;
  std::vector<std::unique_ptr<MigrationClient>> migrations_;
  Timer pace_;
  bool pacing_ = false;
};

}  // namespace server
