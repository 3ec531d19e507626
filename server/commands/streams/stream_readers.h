// What the commands that deliver entries share, also with the waits across partitions: whether
// there is something to deliver, and the bookkeeping of consumers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/call/call.h"
#include "server/commands/streams/stream_groups.h"
#include "storage/types/stream.h"

namespace server::commands {

// The options GROUP and CLAIM of XREADGROUP.
struct GroupReader {
  std::string_view group = {};
  std::string_view consumer = {};
  std::optional<int64_t> claim_ms = {};  // Also takes pending entries that have been idle so long.

  // As one argument of kAwaitKeys: <claim_ms or -1> <size of the group's name> <group><consumer>
  std::string Encode() const;
  static GroupReader Decode(std::string_view text);  // The result views `text`.
};

bool HasEntriesAfter(const storage::Stream& stream, storage::StreamId after);

// Returns up to `count` pending entries that the reader may claim, the longest idle first.
std::vector<storage::PendingEntry> FindClaimable(const Call& call, const storage::Stream& stream,
                                                 const storage::StreamGroup& group,
                                                 const GroupReader& reader, size_t count);

// Returns null if clients see no such consumer.
storage::NamedConsumer* FindVisibleConsumer(storage::StreamGroup& group, std::string_view name);

// Notes that a consumer has asked in vain, which is no change of the key. Returns false if the
// consumer does not exist.
bool NoteEmptyRead(const Call& call, storage::StreamGroup& group, std::string_view name);

// The consumer of a command that may deliver entries. Use it within a Change.
class Recipient {
 public:
  // Creates the consumer if necessary, and notes that it was seen.
  Recipient(Call& call, const GroupName& name, storage::StreamGroup& group,
            std::string_view consumer);

  void Deliver(storage::PendingEntry entry);  // Makes it pending for this consumer.
  void MarkActive();
  // Logs the deliveries, which must all have the same time, and the consumer's creation.
  void Log();
  const std::vector<storage::PendingEntry>& delivered() const { return delivered_; }

 private:
  Call& call_;
  const GroupName name_;
  storage::StreamGroup& group_;
  const bool is_new_;
  storage::NamedConsumer& consumer_;
  std::vector<storage::PendingEntry> delivered_;
};

}  // namespace server::commands
