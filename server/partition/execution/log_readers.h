// The programs that read a partition's log from outside, such as a continuous backup
// (docs/internals/changes.md). They are one record of the ledger, so all replicas know them, and a
// partition that loses or replaces its data forgets them.
//
// While a partition has a reader, its entries have stamps and these markers, which replicas skip:
//
//   reader | work | transaction id    The effects up to that id's next ledger marker are its work.
//   reader | keys | KeySet            The next effect flushes or swaps only these keys. Without a
//                                     KeySet, they are unknown.
//   reader | departure | Departure      Keys have left for another partition.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "discovery/partition_map.h"
#include "raft/core/types.h"
#include "storage/keyspace/keyspace.h"

namespace server {

class OpenEntry;
class PartitionState;
struct TransactionId;

inline constexpr std::string_view kReadersKey = "readers";  // In the ledger's database.
inline constexpr std::string_view kReaderMarker = "reader";
inline constexpr std::string_view kWorkMark = "work";
inline constexpr std::string_view kKeysMark = "keys";
inline constexpr std::string_view kDepartureMark = "departure";

struct LogReader {
  std::string name;
  uint64_t history = 0;    // The stamp at which it asked to be attached.
  raft::Index index = 0;   // Replicas keep the log from this entry on.
  int64_t renewed_ms = 0;  // Unix time.

  bool IsActive(int64_t now_ms) const {
    constexpr int64_t kActiveMs = 30'000;
    return std::abs(now_ms - renewed_ms) < kActiveMs;
  }
  static auto Fields(auto& self) {
    return std::tie(self.name, self.history, self.index, self.renewed_ms);
  }
};

struct Departure {
  uint32_t to = 0;
  discovery::SlotEpoch epoch = 0;
  bool keeps_slots = false;

  static auto Fields(auto& self) { return std::tie(self.to, self.epoch, self.keeps_slots); }
};

std::vector<LogReader> ReadersOf(const storage::Keyspace& keyspace);
bool HasReaders(const storage::Keyspace& keyspace);
// A partition without slots may retire only once its readers have stopped asking.
bool HasActiveReader(const PartitionState& state);
// For a single server whose keys differ from its log. A checkpoint must follow.
void ForgetReadersUnlogged(storage::Keyspace& keyspace);
// Raises the node's clock to the last stamp that the replica's checkpoint covers.
void ObserveLastStamp(PartitionState& state);

// Changes a leader's readers, and writes their markers. The partition must be able to propose.
class LogReaders {
 public:
  LogReaders(PartitionState& state, OpenEntry& entry) : state_(state), entry_(entry) {}

  void Set(const std::vector<LogReader>& readers);
  // For the target of a move: the source's readers will continue here.
  void Adopt(const std::vector<LogReader>& readers);
  void DropAbandoned();

  // These do nothing without a reader.
  void MarkWork(const TransactionId& id);
  void MarkKeys();
  void MarkDeparture(const discovery::SlotMove& move);

 private:
  void Mark(std::string_view kind, std::string_view detail);

  PartitionState& state_;
  OpenEntry& entry_;
};

}  // namespace server
