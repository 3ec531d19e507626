// Undoes a script that began in one partition and then needs a key that is elsewhere or locked. The
// client's node then runs it as a transaction across partitions.
//
// It copies each value before its first change. Large values are exempt once the script has a
// history of staying local, so that such a script does not take time in proportion to their size.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory_resource>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/partition/held_messages.h"
#include "storage/keyspace/keyspace.h"

namespace server {

class Partition;

class Savepoint {
 public:
  // Covers the partition's commands until Keep or Undo.
  Savepoint(Partition& partition, uint64_t script_id);
  // Call it for each outer command, before the first one runs. It keeps views of the keys.
  void Declare(const Command& command, std::span<const std::string_view> args);

  void BeforeChange(int database, const storage::HashedKey& key);
  // WATCH learns of a change only if it is kept.
  void OnWatchedChange(int database, std::string_view key);
  HeldMessages& messages() { return messages_; }

  // Whether a script's command may run here. If not, the call is abandoned if it can be undone.
  bool MayRun(const Command& command, std::span<const std::string_view> args);
  bool abandoned() const { return abandoned_; }

  void Keep();
  void Undo();
  std::optional<uint16_t> wanted_slot() const { return wanted_slot_; }  // See Outcome::slot.

 private:
  using Key = std::pair<int, std::string_view>;
  struct Range {
    size_t begin = 0;
    size_t size = 0;  // 0: the key was absent.
  };

  std::string_view CopyOf(std::string_view key);
  bool IsHere(std::string_view key);
  bool ShouldCopy(const storage::Item& item);
  void End();

  Partition& partition_;
  const uint64_t script_id_;
  const size_t entry_bytes_;
  const size_t notifications_;
  HeldMessages messages_;
  std::array<std::byte, 1024> buffer_;  // Most scripts need no allocation beyond it.
  std::pmr::monotonic_buffer_resource arena_{buffer_.data(), buffer_.size()};
  std::pmr::vector<std::string_view> declared_{&arena_};
  std::pmr::map<Key, Range> before_{&arena_};  // Into values_.
  std::string values_;
  std::set<std::pair<int, std::string>> watched_;
  // Of the declared keys, or else of the first key used. It is empty until another key is used.
  std::set<uint16_t> slots_;
  std::optional<uint16_t> wanted_slot_;
  bool changed_large_value_ = false;
  bool left_slots_ = false;
  bool can_undo_ = true;
  bool abandoned_ = false;
};

}  // namespace server
