// The digest of a partition at one log index, taken by every replica alike, so that the leader can
// compare them (CLUSTER VERIFY; see verifier.h).
//
// The leader puts a marker into its log. Whoever comes to it, the leader when it writes it and the
// others when they apply it, has at that moment run the same entries; each begins a walk over its
// keys there and goes on in slices, while commands run.
//
// A marker is an effect that no client can send: it stands in a batch under a database of its own.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raft/core/types.h"
#include "storage/keyspace/digest_walk.h"

namespace server {

inline constexpr int kMarkerDatabase = 0xff;  // In a batch: no command of a client.
inline constexpr uint32_t kDigestRangesMax = 256;

struct DigestMarker {
  uint64_t id = 0;                     // Random: names this pass among all there ever were.
  raft::NodeId asker = raft::kNobody;  // The leader that wrote it; reports go there.
  uint16_t first_slot = 0;             // The partition's slots, cut into `ranges` of nearly one
  uint16_t last_slot = 0;              // size. A key of any other slot counts to the nearest range.
  uint32_t ranges = 1;

  bool operator==(const DigestMarker&) const = default;
  size_t RangeOf(std::string_view key) const;
  uint16_t FirstSlotOf(size_t range) const;
  std::string SlotsText(size_t range) const;  // "12-15", or "12" if it is one.

  // As an effect's arguments. Decoding gives nothing for what Encode has not written.
  std::vector<std::string> Encode() const;
  static std::optional<DigestMarker> Decode(std::span<const std::string_view> args);
};

// What one replica found.
struct DigestReport {
  uint64_t id = 0;
  raft::Position at;                            // Of the marker's entry.
  bool lost = false;                            // Too much was flushed under the walk.
  std::vector<storage::KeyspaceDigest> ranges;  // Empty if lost.

  bool operator==(const DigestReport&) const = default;
  // As it travels between nodes; the format is drawn in digest_task.cc.
  std::string Encode() const;
  static std::optional<DigestReport> Decode(std::string_view bytes);
};

// One replica's share of a pass. Runs on the partition's thread.
class DigestTask {
 public:
  DigestTask(const storage::Keyspace& keyspace, const DigestMarker& marker,
             const raft::Position& at);

  const DigestMarker& marker() const { return marker_; }
  storage::DigestWalk& walk() { return walk_; }
  bool ended() const { return walk_.done() || walk_.lost(); }
  DigestReport Report() const;  // Once it has ended.

 private:
  const DigestMarker marker_;
  const raft::Position at_;
  storage::DigestWalk walk_;
};

}  // namespace server
