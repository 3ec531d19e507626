// The messages that producers have lately added to a stream with XADD IDMP, so that a message that
// is sent again is recognised.
//
// A message is as old as the time in its entry's id. Expired messages count as absent, whether or
// not they have been removed, so replicas need not remove them at the same moment.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "base/function_ref.h"
#include "storage/types/stream_group.h"
#include "storage/types/stream_id.h"
#include "storage/types/stream_limits.h"

namespace storage {

struct StreamMessage {
  std::string_view producer;
  std::string_view name;  // Redis calls it the idempotent id.
};

class StreamProducers {
 public:
  struct Limits {
    static constexpr uint64_t kDurationMax = 86'400;
    static constexpr uint64_t kMessagesMax = 10'000;

    uint64_t duration_s = StreamLimits().idmp_duration_s;
    uint64_t messages = StreamLimits().idmp_entries;  // For each producer.

    bool valid() const {
      return duration_s > 0 && duration_s <= kDurationMax && messages > 0 &&
             messages <= kMessagesMax;
    }
    bool operator==(const Limits&) const = default;
  };
  struct Totals {
    uint64_t added = 0;
    uint64_t duplicates = 0;
    bool operator==(const Totals&) const = default;
  };
  struct Tracked {
    size_t producers = 0;
    size_t messages = 0;
  };

  StreamProducers(Stream& stream, std::pmr::memory_resource* memory)
      : stream_(stream), producers_(memory), oldest_(memory) {}
  StreamProducers(const StreamProducers&) = delete;
  StreamProducers& operator=(const StreamProducers&) = delete;

  const Limits& limits() const { return limits_; }
  void SetLimits(const Limits& limits);  // A change forgets all messages.
  const Totals& totals() const { return totals_; }
  void SetTotals(const Totals& totals);
  // True if nothing distinguishes the stream from one that has never had a producer.
  bool blank() const { return size_ == 0 && limits_ == Limits() && totals_ == Totals(); }

  // Returns the id of the message's entry. At time 0, no message has expired.
  std::optional<StreamId> Find(const StreamMessage& message, int64_t now_ms) const;
  Tracked Count(int64_t now_ms) const;
  // Replaces a message of that name, and forgets the producer's oldest if it has too many.
  void Add(const StreamMessage& message, StreamId id);
  void RemoveExpired(int64_t now_ms);
  void Clear();  // Forgets all messages.

  // Visits each producer, and then its messages from the oldest on.
  void ForEach(base::FunctionRef<void(std::string_view name, size_t messages)> visit_producer,
               base::FunctionRef<void(std::string_view name, StreamId id)> visit_message) const;
  // The same for one producer, if it exists.
  void ForOne(std::string_view name,
              base::FunctionRef<void(std::string_view name, size_t messages)> visit_producer,
              base::FunctionRef<void(std::string_view name, StreamId id)> visit_message) const;
  // Returns the next producer, or the first one if there is no `name`.
  std::optional<std::string_view> NameAfter(std::optional<std::string_view> name) const;

 private:
  struct Record {
    StreamId id;
    uint64_t arrival = 0;
  };
  using Records = StreamNames<Record>;
  struct Producer {  // Has at least one message.
    using allocator_type = std::pmr::polymorphic_allocator<>;
    explicit Producer(allocator_type memory) : records(memory), by_arrival(memory) {}
    const Records::value_type& oldest() const { return *by_arrival.begin()->second; }

    Records records;
    std::pmr::map<uint64_t, const Records::value_type*> by_arrival;
  };

  bool HasExpired(uint64_t added_ms, int64_t now_ms) const;
  void Insert(const StreamMessage& message, const Record& record);
  void Erase(const StreamMessage& message);
  void EraseOldestOf(std::string_view producer);

  Stream& stream_;
  Limits limits_;
  Totals totals_;
  StreamNames<Producer> producers_;
  // Each producer's name, after the time of its oldest message.
  std::pmr::set<std::pair<uint64_t, std::string_view>> oldest_;
  size_t size_ = 0;
  uint64_t arrivals_ = 0;
};

}  // namespace storage
