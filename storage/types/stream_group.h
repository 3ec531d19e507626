// A consumer group of a stream: how far it has read, and which entries its consumers have been
// given and not acknowledged yet.
//
// An entry that XNACK has released belongs to no consumer. It is stored as delivered at time 0 to
// the consumer with the empty name, because Redis 7.0 can read that. That
// consumer is hidden until a client uses its name.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory_resource>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "storage/types/id_runs.h"
#include "storage/types/journal.h"
#include "storage/types/stream_id.h"

namespace storage {

class Stream;

// NOLINTNEXTLINE(readability-redundant-string-init): its data must not be null.
inline constexpr std::string_view kNoOwner = "";

struct PendingId {
  StreamId id;
};

// They may differ between replicas, because a read that finds nothing is not logged.
struct ConsumerTimes {
  static constexpr int64_t kNever = -1;
  int64_t seen_ms = kNever;    // The last attempt to read or claim.
  int64_t active_ms = kNever;  // The last one that made an entry pending.
};

class StreamConsumer {
 public:
  using allocator_type = std::pmr::polymorphic_allocator<>;
  explicit StreamConsumer(allocator_type memory) : pending(memory) {}
  StreamConsumer(StreamConsumer&& other, allocator_type /*the same*/)
      : pending(std::move(other.pending)), times_(other.times_) {}

  const ConsumerTimes& times() const { return times_; }

  IdRuns<PendingId> pending;  // This consumer's share of the group's pending entries.

 private:
  friend class StreamGroup;
  ConsumerTimes times_;
};

// In the order of their names, as Redis lists them.
template <typename Value>
using StreamNames = std::pmr::map<std::pmr::string, Value, std::less<>>;
using StreamConsumers = StreamNames<StreamConsumer>;
using NamedConsumer = StreamConsumers::value_type;  // The name is `first`.

inline bool IsHidden(const NamedConsumer& consumer) {
  return consumer.first == kNoOwner && consumer.second.times().seen_ms == ConsumerTimes::kNever;
}

struct PendingEntry {
  StreamId id;
  int64_t delivered_ms = 0;  // The time of the last delivery.
  uint64_t deliveries = 0;
  NamedConsumer* consumer = nullptr;
  uint64_t turn = 0;  // Orders the deliveries of one millisecond. The group sets it.

  // Sorts released entries first, then the others by the time of their last delivery.
  StreamId rank() const;
  bool released() const {
    return delivered_ms == 0 && consumer != nullptr && consumer->first == kNoOwner;
  }
};

class StreamGroup {
 public:
  using allocator_type = std::pmr::polymorphic_allocator<>;
  StreamGroup(Stream& stream, allocator_type memory)
      : stream_(stream), consumers_(memory), pending_(memory), by_delivery_(memory) {}
  // Only for Stream::Defragment, which corrects the name.
  StreamGroup(StreamGroup&& other, allocator_type /*the same*/) : StreamGroup(std::move(other)) {}
  StreamGroup(const StreamGroup&) = delete;
  StreamGroup& operator=(const StreamGroup&) = delete;

  std::string_view name() const { return name_; }

  static constexpr int64_t kUnknown = -1;
  StreamId last_id() const { return last_id_; }  // The last entry delivered as new.
  // Counts all entries ever added up to last_id().
  int64_t entries_read() const { return entries_read_; }
  void SetProgress(StreamId last_id, int64_t entries_read);

  // These include a hidden consumer.
  const StreamConsumers& consumers() const { return consumers_; }
  NamedConsumer* FindConsumer(std::string_view name);  // Null: there is none.
  NamedConsumer& FindOrAddConsumer(std::string_view name);
  void SetTimes(NamedConsumer& consumer, const ConsumerTimes& times);
  // Also deletes its pending entries. Those of kNoOwner include the released ones.
  void DeleteConsumer(NamedConsumer& consumer);

  const IdRuns<PendingEntry>& pending() const { return pending_; }
  const PendingEntry* FindPending(StreamId id) const { return pending_.Find(id); }
  // Assigns the pending entry to its consumer, replacing any previous owner.
  void SetPending(const PendingEntry& entry);
  void Release(StreamId id, uint64_t deliveries);  // Makes it pending for no consumer.
  bool Acknowledge(StreamId id);                   // False: it was not pending.

  // Visits the released entries in the order of their release, and then the other pending entries
  // from the longest idle on, while `visit` returns true.
  void ForEachByDelivery(base::FunctionRef<bool(const PendingEntry&)> visit,
                         StreamId first_rank = kStreamIdMin) const;
  StreamId last_rank() const { return by_delivery_.back().id; }  // Requires a pending entry.
  std::vector<PendingEntry> Released() const;
  size_t released_count() const { return released_count_; }

 private:
  friend class Stream;
  struct Ranked {
    StreamId id;  // The rank in ForEachByDelivery.
    StreamId entry;
  };

  StreamGroup(StreamGroup&&) = default;

  // Offers the pending entries, and the first `count` consumers. Returns how many there were.
  size_t Defragment(size_t count, Mover& mover);
  void Put(const PendingEntry& entry);
  void RemoveFromIndexes(const PendingEntry& entry);
  void Clear();
  // These record the state before a change.
  void JournalConsumer(const NamedConsumer& consumer);
  void JournalPending(StreamId id, const PendingEntry* before);
  template <typename Undo>
  void AddUndo(Journal<Stream>& journal, Undo undo);

  Stream& stream_;
  std::string_view name_;  // Its key in the stream's map.
  StreamId last_id_;
  int64_t entries_read_ = kUnknown;
  StreamConsumers consumers_;
  IdRuns<PendingEntry> pending_;
  IdRuns<Ranked> by_delivery_;
  size_t released_count_ = 0;
  uint64_t turns_ = 0;
};

}  // namespace storage
