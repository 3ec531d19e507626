// What is fixed before a run: the cluster's shape, its settings and limits, workloads and faults. A
// seed draws it (cluster/draw.h), or a scenario writes it.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/machine/machine.h"
#include "tests/simulation/workloads/fault_kind.h"

namespace sim {

using SettingTexts = std::map<std::string, std::string>;

// Limits that the server fixes, or whose settings do not go this low. They only ever lower the
// server's own values. With tiny ones, a few keys take the paths of gigabytes.
struct Limits {
  static constexpr uint64_t kNone = INT64_MAX;

  uint64_t segment_bytes = 256 << 10;
  uint64_t checkpoint_log_bytes = kNone;
  uint64_t kept_log_bytes = kNone;
  uint64_t held_log_bytes = kNone;  // For followers that take a snapshot.
  uint64_t snapshot_chunk_bytes = kNone;
  uint64_t window_bytes = kNone;       // Entries kept in memory for lagging followers.
  uint64_t uncommitted_bytes = kNone;  // Beyond it, a leader admits no writes.
  uint64_t catch_up_bytes = kNone;
  uint64_t append_bytes = kNone;  // The entries in one message, and the commands in one entry.
  uint64_t slot_slice_bytes = kNone;
  uint64_t small_value_bytes = kNone;   // A transaction fetches larger values in pieces.
  bool proves_small_reads = false;      // Followers repeat reads of any size.
  bool lends_at_random = false;         // The number of I/O threads changes at any load.
  bool asks_for_small_replies = false;  // Every third ReplyRoom is too small.
};

struct Plan {
  static constexpr uint32_t kGroupsMax = 32;

  bool Has(const std::string& trait) const { return traits.contains(trait); }
  // Every node accepts every command.
  bool forwards() const { return Has("forwarding") || Has("single"); }
  bool undisturbed() const { return faults.empty() && !Has("growth") && !Has("planned"); }
  // No partition has this id or a higher one.
  uint32_t groups_max() const { return Has("moves") || Has("growth") ? kGroupsMax : partitions; }

  uint64_t seed = 1;
  std::set<std::string> traits = {};  // Those of kTraits in cluster/draw.h, and the workloads.
  size_t nodes = 3;
  uint32_t partitions = 4;  // At the start.
  uint32_t replicas = 3;    // Per partition.
  uint64_t election_timeout_ms = 500;
  bool logged = true;          // appendonly
  bool synced = true;          // appendfsync always
  SettingTexts settings = {};  // Further ones, for all nodes.
  Limits limits = {};
  Machine::Hardware hardware = {};
  Network::Quality network = {};

  Time think_max = 100 * kMillisecond;
  Time burst_every = 0;  // The period of synchronized client bursts. 0: continuous load.
  Time timeout_min = 200 * kMillisecond;
  Time timeout_max = 5 * kSecond;

  Time duration = 15 * kSecond;  // How long clients and faults run.
  FaultSet faults = {};
  Time fault_pause_max = 2 * kSecond;
  std::vector<Seat> damaged = {};  // Nodes whose disks may lose or change what they hold.
  bool keeps_data = true;          // No acknowledged write may be lost or evicted.
  bool checks_leaders = false;
  bool only_evicts = false;  // Eviction is the only reason why `keeps_data` is false.
};

}  // namespace sim
