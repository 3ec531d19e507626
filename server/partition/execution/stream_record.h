// What lets another node continue a stream for Redis replicas (docs/internals/psync.md).
//
// The stream's own commands, such as PING and PUBLISH, pass through the log, in an entry that
// begins with this marker. Replicas of the partition skip it.
//
//   stream | its name | number | commands
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "discovery/partition_map.h"
#include "raft/core/types.h"
#include "server/partition/execution/gate.h"
#include "storage/keyspace/keyspace.h"

namespace server {

class Partition;

inline constexpr std::string_view kStreamsKey = "streams";  // In the ledger's database.
inline constexpr std::string_view kStreamMarker = "stream";

struct StreamRecord {
  std::string name;     // See StreamId.
  uint64_t number = 0;  // Of its last marker.
  uint64_t digest = 0;  // Of all that shapes the stream, but is not in the log.
  discovery::SlotEpoch epoch = 0;
  // The stream has this offset after this entry. Its replicas are there, or further.
  raft::Index anchor_index = 0;
  int64_t anchor_offset = 0;
  // The stream has had this entry.
  raft::Index reached_index = 0;
  raft::Term reached_term = 0;
  raft::Index logged_at = 0;  // The leader sets it.

  static auto Fields(auto& self) {
    return std::tie(self.name, self.number, self.digest, self.epoch, self.anchor_index,
                    self.anchor_offset, self.reached_index, self.reached_term, self.logged_at);
  }
};

struct StreamNote {
  StreamRecord record = {};
  std::string_view commands = {};

  static auto Fields(auto& self) { return std::tie(self.record, self.commands); }
};

std::optional<StreamRecord> FindStreamRecord(const storage::Keyspace& keyspace,
                                             std::string_view name);
// Logs the record and the marker, unless the log has them. It appends OK or an error, which is true
// once the gate opens. The partition must be able to propose.
Gate LogStreamNote(Partition& partition, StreamNote note, std::string& reply);
// The note in the entry, with the name and the number of its record. It views the entry.
std::optional<StreamNote> StreamNoteIn(const raft::Entry& entry);

}  // namespace server
