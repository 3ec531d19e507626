// The kinds of faults, with their names.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace sim {

enum class Fault : uint8_t {
  kPartition,      // The nodes fall into two halves, or one is cut off.
  kIsolateLeader,  // The leader of a partition is cut off.
  kOneWay,         // Some links carry nothing in one direction.
  kPartial,        // Some links carry nothing.
  kRing,           // Each node reaches only its neighbours.
  kBridge,         // Two halves are connected only through one node.
  kFlapping,       // A cut that comes and goes.
  kBrokenLinks,    // Connections break and lose the messages in flight.
  kLoss,           // Segments are lost, and sent again.
  kStalls,         // A connection stalls for up to a second.
  kDnsOutage,      // Lookups fail.
  kSlowCpu,        // Threads lose the processor in the middle of their work.
  kDelay,          // Messages arrive late.
  kKill,           // A process ends at once; the kernel keeps what it wrote.
  kPowerLoss,      // A machine goes down.
  kPowerLossAll,   // All machines go down at once.
  kCrashAtChange,  // Power fails during a chosen write, sync, creation or rename.
  kRestart,        // A process shuts down cleanly and restarts.
  kPause,          // A process is suspended and later resumed.
  kClockJump,      // A wall clock jumps.
  kClockDrift,     // Clocks run at different speeds.
  kSlowDisk,       // Writes and syncs take long.
  kStuckDisk,      // Writes and syncs hang for a while.
  kWriteError,     // EIO.
  kSyncError,      // EIO.
  kReadError,      // EIO.
  kNoSpace,        // ENOSPC.
  kStoreError,     // The checkpoint store fails.
  kBitFlip,        // Stored data is corrupted.
  kLostSector,     // A sector becomes unreadable.
  kLostFile,       // A file disappears.
  kReplacedDisk,   // An empty disk replaces the old one.
  kForget,         // A member is to be removed.
  kTransfer,       // A leader is asked to hand over.
  kCheckpoint,     // A checkpoint is asked for.
  kSetting,        // read-consistency is set while a node runs.
  kCrashAtStep,    // A coordinator or a leader fails at a step of a transaction or a move.
  kLostSteps,      // Such steps are lost, delayed and repeated.
  kRolling,        // One node after another fails, each when all replicas have returned.
  kCount,
};

inline constexpr size_t kFaultKinds = static_cast<size_t>(Fault::kCount);

inline constexpr std::array<std::string_view, kFaultKinds> kFaultNames = {
    "partition",     "isolate-leader", "one-way",     "partial",     "ring",       "bridge",
    "flapping",      "broken-links",   "loss",        "stalls",      "dns-outage", "slow-cpu",
    "delay",         "kill",           "power-loss",  "power-all",   "crash-at",   "restart",
    "pause",         "clock-jump",     "clock-drift", "slow-disk",   "stuck-disk", "write-error",
    "sync-error",    "read-error",     "no-space",    "store-error", "bit-flip",   "lost-sector",
    "lost-file",     "replaced-disk",  "forget",      "transfer",    "checkpoint", "setting",
    "crash-at-step", "lost-steps",     "rolling"};

constexpr std::string_view NameOf(Fault fault) { return kFaultNames[static_cast<size_t>(fault)]; }

class FaultSet {
 public:
  static constexpr FaultSet All() {
    FaultSet all;
    all.bits_ = (uint64_t{1} << kFaultKinds) - 1;
    return all;
  }
  // Parses a list such as "kill,pause". Returns nullopt for an unknown name.
  static std::optional<FaultSet> Parse(std::string_view names) {
    FaultSet set;
    while (!names.empty()) {
      const size_t comma = std::min(names.find(','), names.size());
      const std::string_view name = names.substr(0, comma);
      size_t kind = 0;
      while (kind < kFaultKinds && kFaultNames[kind] != name) ++kind;
      if (kind == kFaultKinds) return std::nullopt;
      set.Add(static_cast<Fault>(kind));
      names.remove_prefix(std::min(comma + 1, names.size()));
    }
    return set;
  }

  constexpr bool Has(Fault fault) const { return ((bits_ >> static_cast<int>(fault)) & 1) != 0; }
  constexpr void Add(Fault fault) { bits_ |= uint64_t{1} << static_cast<int>(fault); }
  constexpr void Remove(Fault fault) { bits_ &= ~(uint64_t{1} << static_cast<int>(fault)); }
  constexpr bool empty() const { return bits_ == 0; }

 private:
  uint64_t bits_ = 0;
};

}  // namespace sim
