// Undoes a script or transaction that cannot go on. It runs again once it has the memory or the
// values on disk that it lacked. If it needs a key that is elsewhere or locked, the client's node
// runs it as a transaction across partitions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "server/partition/execution/held_counts.h"
#include "server/partition/execution/held_messages.h"
#include "server/partition/execution/held_variables.h"
#include "storage/keyspace/undo_log.h"

namespace server {

class Partition;

class Savepoint {
 public:
  // Covers the partition's commands until Keep or Undo.
  explicit Savepoint(Partition& partition, bool may_span = true);

  // WATCH, subscribers and the statistics learn only of what is kept.
  void OnWatchedChange(int database, std::string_view key);
  HeldMessages& messages() { return messages_; }
  HeldCounts& ran() { return ran_; }
  HeldVariables& variables() { return variables_; }

  // Whether a script's command may run here. If not, the call is abandoned.
  bool MayRun(const Command& command, std::span<const std::string_view> args);
  bool abandoned() const;
  bool may_span() const { return may_span_; }

  void Keep();
  // Free the reply first. After a lack of memory, it sets Execution::wanted_bytes.
  void Undo();
  bool lacks_memory() const;  // And nothing else. Ask before Undo.
  std::optional<uint16_t> wanted_slot() const { return wanted_slot_; }  // See Outcome::slot.

 private:
  bool IsHere(std::string_view key);
  void End();

  Partition& partition_;
  const bool may_span_;
  const size_t entry_bytes_;
  const size_t notifications_;
  const KeyCounts counts_;
  const uint64_t loaded_bytes_;
  std::optional<storage::UndoLog> changed_;
  HeldMessages messages_;
  HeldCounts ran_;
  HeldVariables variables_;
  std::set<std::pair<int, std::string>> watched_;
  std::optional<uint16_t> wanted_slot_;
  bool has_used_key_ = false;
  bool abandoned_ = false;
};

}  // namespace server
