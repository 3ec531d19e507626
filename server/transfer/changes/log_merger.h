// Merges the logs of all partitions into one stream, in the order of their stamps. It follows the
// keys through moves of slots, and does no I/O: the caller sends its requests with CHANGES READ.
//
// A change leaves only once every log has reached its stamp. So the stream is the same for every
// reader, and continues from any ReadProgress.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "server/transfer/changes/logged_change.h"
#include "server/transfer/redis/base_mark.h"

namespace server {

struct ReadProgress {
  uint64_t history = 0;
  base::Stamp until = 0;  // The stream has had all changes up to it, and no later one.
  std::vector<ReadPosition> positions = {};

  static ReadProgress Of(const Attachment& attachment);
  static auto Fields(auto& self) { return std::tie(self.history, self.until, self.positions); }
};

class LogMerger {
 public:
  LogMerger(std::string name, const ReadProgress& start);
  // Idle partitions then log an entry as soon as they hold up a change, and not only each second.
  void Hurry() { hurries_ = true; }
  // For a base that was taken while nothing was read. A log that has lost its entries has a gap.
  void ExpectEntriesOf(const BaseMark& base);

  // `stored` is the progress from which the caller would continue after a crash.
  ChangesRequest Request(const ReadProgress& stored) const;
  // Takes the encoded replies of the partitions to the last request, and appends the changes that
  // are due. An error says why the stream has a gap, after all changes that precede it. Then only
  // progress() may be called: the reader must attach again, and needs a new base.
  // It calls `between_stamps` whenever `out` ends at progress().
  std::expected<void, std::string> Add(std::span<const std::string_view> replies,
                                       std::vector<LoggedChange>& out,
                                       const std::function<void()>& between_stamps = nullptr);

  ReadProgress progress() const;
  bool is_behind() const;  // The next request will bring entries, so it should follow at once.

 private:
  struct Log {
    ReadPosition passed;  // The last entry that has left the merger.
    ReadPosition read = passed;
    size_t waiting_bytes = 0;
    bool has_more = true;
    std::string_view gap = {};         // Why it ends at `reached`.
    raft::Index in_base = 0;           // The entries up to it have no stamp above `base_until_`.
    base::Stamp reached = read.stamp;  // It has no unread entry up to this stamp.
  };
  struct Waiting {
    raft::Index index = 0;
    EntryChanges entry = {};
    size_t bytes = 0;
  };

  bool HasRoom(const Log& log) const;
  void AddEntries(Log& log, const PartitionChanges& changes);
  base::Stamp Frontier() const;
  void Release(std::vector<LoggedChange>& out, const std::function<void()>& between_stamps);
  void Follow(uint32_t source, const Departure& departure);

  const std::string name_;
  const uint64_t history_;
  base::Stamp until_;
  base::Stamp base_until_ = 0;
  bool hurries_ = false;
  std::map<uint32_t, Log> logs_;  // Those with slots at `until_`, by partition.
  std::map<std::pair<base::Stamp, uint32_t>, Waiting> waiting_;  // By stamp and partition.
  size_t waiting_bytes_ = 0;
  bool had_entries_ = true;  // In the last replies.
};

}  // namespace server
