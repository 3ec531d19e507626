// Runs the compressors of a shard's replicas (docs/internals/compression.md). It gives them their
// terms, background time, and a worker for one training at a time.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "server/partition/host/host_table.h"
#include "server/shard/memory/node_memory.h"
#include "server/shard/shard_loop.h"

namespace server {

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

  void StartIfWanted(PartitionHost& host);
  void Tick();
  void KeepUp();        // Call it in each iteration, outside of commands.
  Gains gains() const;  // For any thread.

 private:
  bool HasPlainPeer(const PartitionHost& host) const;
  void SetTerms(PartitionHost& host, int64_t room_bytes);
  void WatchPeers();
  void Publish();
  bool StepEach();

  ShardLoop& loop_;
  HostTable& hosts_;
  ShardMemory& gauges_;
  bool is_used_ = false;
  bool has_plain_peer_ = false;
  uint64_t agreed_ms_ = 0;  // When all peers last compressed.
  uint64_t published_ms_ = 0;
  mutable std::mutex mutex_;
  Gains gains_;
};

}  // namespace server
