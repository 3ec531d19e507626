// A replica's part in `tiering` (docs/internals/tiering.md): it reads cold values on other threads,
// and warms them in the background. The shard decides what stays in memory.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "raft/core/types.h"
#include "server/partition/execution/partition.h"
#include "server/partition/host/slot_moves/key_walk.h"
#include "server/partition/host/value_repair.h"
#include "server/partition/replica/host_options.h"
#include "storage/keyspace/value_tier.h"

namespace server {

class ReplicaTier final : private storage::ValueReader {
 public:
  // `on_arrived` is called when values have arrived. Without `readers`, reading blocks.
  ReplicaTier(HostStatus& status, Partition& partition, Snapshots& snapshots, Executor* readers,
              std::function<void()> on_arrived);

  // Fetches the cold values that the entry's effects use. Returns true once they are at hand.
  bool HasValuesFor(const raft::Entry& entry);
  // Loads a cold value that is likely to be needed, unless many others are on their way.
  void Anticipate(int database, const storage::Item& item, storage::Urgency urgency);
  // Starts the reads that were asked for. Call it at the end of the host's Flush.
  void Flush() {
    if (is_used_) [[unlikely]]
      StartReads();
  }
  void Tick();
  // Continues to load the values in the order of the keys. With `unplaces` they also leave their
  // files. Returns false if it must wait for the disk, or has come to the last key.
  bool Warm(bool unplaces);
  void StopWarming() { warming_.clear(); }

  // How long the oldest read of a command has been waiting.
  uint64_t waited_ms() const;
  // The node's memory is full of values that have yet to be written, so changes should wait.
  bool is_behind() const { return is_behind_; }
  void set_behind(bool behind);

 private:
  using Reads = std::vector<std::shared_ptr<storage::ValueRead>>;
  struct Warming {
    int database;
    std::string key;
    storage::ValueTicket ticket;  // Null if the value is in memory.
    storage::Urgency urgency = storage::Urgency::kScan;
  };

  void Start(std::shared_ptr<storage::ValueRead> read, storage::Urgency urgency) override;
  void StartReads();
  void Submit(Reads reads, storage::Urgency urgency);
  void OnArrived(const Reads& reads);

  HostStatus& status_;
  Partition& partition_;
  ValueRepair repair_;
  Executor* const readers_;
  const std::function<void()> on_arrived_;
  bool is_used_ = false;  // Some value was fetched, and may still be held.
  Reads for_commands_;    // They have not been submitted, like the next.
  Reads for_scans_;
  bool is_scanning_ = false;
  std::multiset<uint64_t> submitted_ms_;
  raft::Position entry_;  // The one that entry_values_ are for.
  std::vector<storage::ValueTicket> entry_values_;
  KeyWalk walk_;
  std::deque<Warming> warming_;
  std::vector<Warming> anticipated_;
  bool is_behind_ = false;
  base::Lifetime lifetime_;
};

}  // namespace server
