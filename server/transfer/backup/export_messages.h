// What a node asks of the others to make an RDB file or a stream of the whole cluster
// (docs/internals/psync.md). `Fields` defines the payloads of PeerFrame::kExport; see
// base/field_codec.h.
//
// Every request may be lost or repeated. A source answers at once, with kPending if it has work to
// do, and is then asked again.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "base/field_codec.h"
#include "discovery/partition_map.h"
#include "raft/core/types.h"
#include "server/partition/execution/transaction_messages.h"

namespace server {

struct ExportedEntry {
  raft::EntryKind kind = raft::EntryKind::kNoop;
  std::string payload;

  static auto Fields(auto& self) { return std::tie(self.kind, self.payload); }
};

// One partition of a request or a reply.
struct ExportedPart {
  enum class Feed : uint8_t { kNew, kRunning, kEnded };

  uint32_t partition = 0;
  discovery::SlotEpoch epoch = 0;
  raft::Index index = 0;   // Of the checkpoint, or of the entry before `entries`.
  uint64_t hash_seed = 0;  // Of the checkpoint.
  raft::Term term = 0;     // For kEntries: that of the last entry, or 0 if it is unknown.
  // For kEntries. A new feed has no index yet, and begins in `epoch`.
  Feed feed = Feed::kNew;
  bool has_slots = false;
  std::vector<ExportedEntry> entries = {};

  static auto Fields(auto& self) {
    return std::tie(self.partition, self.epoch, self.index, self.hash_seed, self.term, self.feed,
                    self.has_slots, self.entries);
  }
};

struct ExportRequest {
  enum class Kind : uint8_t {
    kPrepare,  // Takes checkpoints of `parts`, so that those of the cut are small.
    kCut,      // Begins their checkpoints, while `lock` holds each whole partition.
    kOpen,     // Opens those checkpoints.
    kRows,     // Returns chunk `number` of the only part; see snapshot_rows.h.
    kKeep,     // The snapshot is still needed.
    kEnd,
    kEntries,  // Returns the committed entries that follow each part's index.
  };

  Kind kind = Kind::kKeep;
  uint64_t reader = 0;  // Random. It names the snapshot or the stream.
  std::vector<ExportedPart> parts = {};
  TransactionId lock = {};
  uint64_t number = 0;

  static auto Fields(auto& self) {
    return std::tie(self.kind, self.reader, self.parts, self.lock, self.number);
  }
};

struct ExportReply {
  enum class Status : uint8_t { kOk, kPending, kFailed };

  Status status = Status::kOk;
  std::string bytes = {};  // The rows, of which the last chunk has none, or the error.
  std::vector<ExportedPart> parts = {};

  static ExportReply Pending() { return {Status::kPending}; }
  static ExportReply Failed(std::string why) { return {Status::kFailed, std::move(why)}; }
  bool ok() const { return status == Status::kOk; }
  static auto Fields(auto& self) { return std::tie(self.status, self.bytes, self.parts); }
};

// The payload:  form u8 | id u64 | request or reply
// See export_040.h for the forms 0 and 1.
enum class ExportForm : uint8_t { kRequest = 2, kReply };

// A source drops a snapshot or a feed that no request has named for this long.
inline constexpr uint64_t kExportKeptMs = 20'000;

}  // namespace server
