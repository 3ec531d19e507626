// A replica's part in `tiering` (docs/internals/tiering.md): it fetches cold values, and owns the
// parts that warm and repair them. The shard decides what stays in memory.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "raft/core/types.h"
#include "server/partition/execution/partition.h"
#include "server/partition/host/tiering/value_repair.h"
#include "server/partition/host/tiering/value_scrub.h"
#include "server/partition/host/tiering/value_warming.h"
#include "server/partition/host/tiering/wanted_keys.h"
#include "server/partition/host/tiering/warm_handover.h"
#include "server/partition/replica/host_options.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {

class ReplicaTier final : private storage::ValueReader {
 public:
  // `on_arrived` is called when values have arrived.
  ReplicaTier(HostStatus& status, Partition& partition, Snapshots& snapshots,
              const HostEnvironment& environment, std::function<void()> on_arrived);

  // Fetches the cold values that the entry's effects use, as far as there is room. Returns true
  // once those are at hand. Applying reads the others.
  bool HasValuesFor(const raft::Entry& entry);
  // Between two effects: if the process is at its limit, moves values out of memory at once.
  void MakeRoomWithin(const raft::Entry& entry);
  // Loads a cold value that is likely to be needed, unless many others are on their way.
  void Anticipate(int database, const storage::ItemHead& item, storage::Urgency urgency);
  // Starts the reads that were asked for. Call it at the end of the host's Flush.
  void Flush() {
    if (is_used_) [[unlikely]]
      StartReads();
  }
  void Tick();
  void OnMessage(raft::NodeId node, std::string_view bytes);  // An encoded TierMessage.
  bool wants_ticks() const {
    return !repair_.idle() || !wanted_.idle() || scrub_.hurries() || read_again_ms_ != 0 ||
           snapshots_.kept().has_value();
  }
  bool TakeRepaired() { return repair_.TakeChanged(); }

  // What a follower may write before memory is short, so that small changes do not rewrite large
  // values all the time.
  uint64_t write_credit() const { return write_credit_; }
  void AddWriteCredit(uint64_t bytes) { write_credit_ += bytes; }
  void SpendWriteCredit() { write_credit_ = 0; }
  ValueWarming& warming() { return warming_; }
  WarmHandover& handover() { return handover_; }

  // How long the oldest read of a command has been waiting.
  uint64_t waited_ms() const;
  // The node's memory is full of values that have yet to be written, so changes should wait.
  bool is_behind() const { return is_behind_; }
  void set_behind(bool behind);

 private:
  using Reads = std::vector<std::shared_ptr<storage::ValueRead>>;
  struct Anticipated {
    int database;
    std::string key;
    storage::ValueHandle handle;
    storage::Urgency urgency;
  };

  void Start(std::shared_ptr<storage::ValueRead> read, storage::Urgency urgency) override;
  void StartReads();
  void StartScanReads();
  bool FetchFor(const raft::Entry& entry);
  bool ShouldReadAgain();
  void OfferCheckpoint();
  void OnArrived(ValueReaders::Reads reads);

  HostStatus& status_;
  Partition& partition_;
  const SendTierMessage send_;
  Snapshots& snapshots_;
  ValueRepair repair_;
  WantedKeys wanted_{partition_, send_};
  ValueScrub scrub_;
  ValueWarming warming_{partition_};
  WarmHandover handover_{status_, partition_.state(), send_};
  ValueReaders* const readers_;
  storage::CheckpointStore* const store_;
  const std::function<void()> on_arrived_;
  bool is_used_ = false;  // Some value was fetched, and may still be held.
  Reads for_commands_;    // They have not been submitted, like the next.
  Reads for_scans_;
  bool is_scanning_ = false;
  base::Reservation scan_memory_;
  uint64_t next_scan_ms_ = 0;           // While memory is short.
  std::map<uint64_t, size_t> awaited_;  // Counts the reads of commands by the time of their start.
  raft::Position entry_;                // The one that entry_values_ are for.
  std::vector<storage::ValueHandle> entry_values_;
  base::Reservation entry_memory_;       // For those that have not arrived.
  std::optional<uint64_t> room_due_ms_;  // Set while entries find no room for their values.
  bool awaits_room_ = false;
  uint64_t failing_since_ms_ = 0;  // Reads for entries have failed from then until the next.
  uint64_t failed_ms_ = 0;
  uint64_t read_again_ms_ = 0;
  uint64_t offer_due_ms_ = 0;
  uint64_t write_credit_ = 0;
  std::vector<Anticipated> anticipated_;
  bool is_behind_ = false;
  base::Lifetime lifetime_;
};

}  // namespace server
