// Removes stream entries with regard to the consumer groups that refer to them (Redis 8.2).
//
// It first collects the changes, so that a command can be refused if they do not fit into the log.
// They are logged as XACK, XTRIM and XDEL, which every replica knows.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "storage/types/stream.h"

namespace server::commands {

enum class References {
  kKeep,     // KEEPREF: removed entries stay pending.
  kDelete,   // DELREF: removed entries leave all pending lists.
  kRespect,  // ACKED: entries stay until every group has read and acknowledged them.
};
std::optional<References> ParseReferences(std::string_view word);

class StreamRemoval {
 public:
  // The values are the replies of XDELEX and XACKDEL.
  enum class Outcome { kMissing = -1, kDeleted = 1, kReferenced = 2 };

  StreamRemoval(Call& call, storage::Item& item, const storage::HashedKey& key,
                References references);

  // Returns false if the entry is not pending in the group, which must exist.
  bool Acknowledge(std::string_view group, storage::StreamId id);
  Outcome Delete(storage::StreamId id);
  // Stops early when the log entry is full. An approximate trim also stops when memory is short. An
  // exact one then returns false after an error reply, unless it `is_admitted` already.
  bool Trim(const storage::Stream::Trim& trim, bool is_admitted = false);

  bool deletes_entries() const { return trimmed_ > 0 || !deleted_.empty(); }
  bool FitsLog() const { return logged_bytes_ <= call_.LogBytesLeft(); }
  bool FitsMemory() {
    return memory_.AllowsGrowing({.used = 2 * logged_bytes_, .logged = logged_bytes_});
  }
  // Makes and logs the collected changes. Returns the number of entries removed.
  size_t Apply();

 private:
  struct Holder {
    std::string_view name;
    const storage::StreamGroup* group;
  };

  bool IsUnread(storage::StreamId id) const { return read_by_all_ && *read_by_all_ < id; }
  bool IsPending(const Holder& holder, storage::StreamId id) const;
  bool Acknowledge(const Holder& holder, storage::StreamId id);
  // Treats the references to an entry that is to be removed. Returns false if it must stay.
  bool Release(storage::StreamId id);
  void ApplyDeletions();

  Call& call_;
  storage::Item& item_;
  storage::Stream& stream_;
  const storage::HashedKey key_;
  const References references_;
  // Unless references are kept: the groups with pending entries, and the lowest last id of all.
  std::vector<Holder> holders_;
  std::optional<storage::StreamId> read_by_all_;
  std::map<std::string_view, std::set<storage::StreamId>> acknowledged_;  // By group.
  size_t trimmed_ = 0;  // The number of oldest entries to remove.
  std::set<storage::StreamId> deleted_;
  size_t logged_bytes_ = 0;
  CommandMemory memory_{call_};
};

}  // namespace server::commands
