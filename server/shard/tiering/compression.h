// Runs the compressors of a shard's replicas (docs/internals/compression.md). It gives them their
// terms and background time, and has workers run their batches and one training at a time.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "server/partition/host/host_table.h"
#include "server/shard/memory/node_memory.h"
#include "server/shard/shard_loop.h"
#include "server/shard/tiering/lag_watch.h"
#include "server/shard/tiering/read_watch.h"
#include "server/shard/tiering/spare_cpu.h"

namespace storage {
class CompressionBatch;
class Realms;
}  // namespace storage

namespace server {

// The setting as it applies now. A node of 0.4.0 knows no `auto`, and could not hold the keys.
CompressionMode CompressionOf(const ShardState& state);
bool Compresses(ShardLoop& loop);  // It may outlast the setting; see CompressionWatch.

class Compression {
 public:
  struct Gain {
    uint64_t keys = 0;
    uint64_t plain_bytes = 0;
    uint64_t compressed_bytes = 0;
    uint64_t dictionary_bytes = 0;

    void Add(const Gain& other) {
      *this = {keys + other.keys, plain_bytes + other.plain_bytes,
               compressed_bytes + other.compressed_bytes,
               dictionary_bytes + other.dictionary_bytes};
    }
  };
  using Gains = std::map<std::string, Gain>;  // By the prefix of a dictionary's keys.

  Compression(ShardLoop& loop, HostTable& hosts, ShardMemory& gauges);

  void OnOpened(PartitionHost& host);
  void SetTerms();  // Tick does it too.
  void Tick();
  void KeepUp();        // Call it in each iteration, outside of commands.
  Gains gains() const;  // For any thread.

 private:
  // What the terms of all replicas follow from.
  struct Conditions {
    CompressionMode mode = CompressionMode::kNo;
    uint64_t budget = 0;  // For the node's keys. 0: no limit.
    uint64_t resident = 0;
    uint64_t charged = 0;
    uint64_t own_keys = 0;     // Those of this shard.
    uint64_t charged_max = 0;  // A leader's eviction keeps it below this, if it may evict any key.
    uint64_t replicas = 1;     // Those that the node has or will get.
  };
  struct Finished {
    uint32_t partition;
    std::shared_ptr<storage::CompressionBatch> batch;
  };

  Conditions Measure();
  void SetTerms(PartitionHost& host, const Conditions& node);
  std::shared_ptr<const storage::Realms> CurrentRealms();
  bool HasSlowFollower(PartitionHost& host);
  bool HasPlainPeer(const PartitionHost& host) const;
  void WatchPeers();
  void Publish();
  bool Step(uint64_t deadline_ns);
  void ChooseShare(bool is_optional);
  bool MayFillBatch() const;
  bool FillBatch(PartitionHost& host, uint64_t deadline_ns);
  bool Sample();

  ShardLoop& loop_;
  HostTable& hosts_;
  ShardMemory& gauges_;
  ShardExecutor workers_{loop_.shared().compressors, loop_.mailbox()};
  size_t batches_ = 0;  // Submitted, and not installed.
  std::deque<Finished> finished_;
  size_t next_host_ = 0;
  // A tick or a backlog has asked for batches. Otherwise each result would start one for the few
  // values that have come meanwhile.
  bool is_due_ = false;
  ReadWatch reads_;
  std::map<uint32_t, LagWatch> lags_;  // By partition, while this replica leads.
  SpareCpu spare_cpu_;
  SpareLoopTime spare_time_;
  acl::UsersPtr users_;  // Those of `realms_`.
  std::shared_ptr<const storage::Realms> realms_;
  bool is_used_ = false;
  bool is_overfull_ = false;  // Compression is then no longer optional.
  bool has_begun_ = false;    // With `auto`: the memory was short, and has not been ample since.
  bool has_plain_peer_ = false;
  uint64_t agreed_ms_ = 0;  // When all peers last compressed.
  uint64_t published_ms_ = 0;
  mutable std::mutex mutex_;
  Gains gains_;
};

}  // namespace server
