// A consumer group of a stream: how far it has read, and which entries its consumers have been
// given and not acknowledged yet.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory_resource>
#include <string>
#include <string_view>

#include "storage/types/id_runs.h"
#include "storage/types/stream_id.h"

namespace storage {

struct PendingId {
  StreamId id;
};

struct StreamConsumer {
  using allocator_type = std::pmr::polymorphic_allocator<>;
  explicit StreamConsumer(allocator_type memory) : pending(memory) {}

  int64_t seen_ms = 0;        // May differ between replicas: an empty poll is not logged.
  IdRuns<PendingId> pending;  // This consumer's share of the group's pending entries.
};

// In the order of their names, as Redis lists them.
template <typename Value>
using StreamNames = std::pmr::map<std::pmr::string, Value, std::less<>>;
using StreamConsumers = StreamNames<StreamConsumer>;
using NamedConsumer = StreamConsumers::value_type;  // The name is `first`.

struct PendingEntry {
  StreamId id;
  int64_t delivered_ms = 0;  // The time of the last delivery.
  uint64_t deliveries = 0;
  NamedConsumer* consumer = nullptr;
};

class StreamGroup {
 public:
  using allocator_type = std::pmr::polymorphic_allocator<>;
  explicit StreamGroup(allocator_type memory) : consumers_(memory), pending_(memory) {}
  StreamGroup(const StreamGroup&) = delete;
  StreamGroup& operator=(const StreamGroup&) = delete;

  static constexpr int64_t kUnknown = -1;
  StreamId last_id;                 // The last entry delivered as new.
  int64_t entries_read = kUnknown;  // Counts all entries ever added up to `last_id`.

  const StreamConsumers& consumers() const { return consumers_; }
  NamedConsumer* FindConsumer(std::string_view name);  // Null: there is none.
  NamedConsumer& FindOrAddConsumer(std::string_view name);
  void DeleteConsumer(NamedConsumer& consumer);  // Also deletes its pending entries.

  const IdRuns<PendingEntry>& pending() const { return pending_; }
  const PendingEntry* FindPending(StreamId id) { return pending_.Find(id); }
  // Assigns the pending entry to its consumer, replacing any previous owner.
  void SetPending(const PendingEntry& entry);
  bool Acknowledge(StreamId id);  // False: it was not pending.

 private:
  StreamConsumers consumers_;
  IdRuns<PendingEntry> pending_;
};

}  // namespace storage
