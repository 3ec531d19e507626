// Lends a busy shard's connections to I/O threads, and passes on what those have received
// (docs/internals/threads.md).
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/client/run_queue.h"
#include "server/platform/io/draining_sockets.h"
#include "server/platform/io/io_thread.h"
#include "server/shard/clients/io_thread_count.h"
#include "server/shard/clients/key_hints.h"
#include "server/shard/shard_loop.h"

namespace server {

class Loan;

class Lending {
 public:
  using OnReturned = std::move_only_function<void(std::string_view unsent)>;

  Lending(ShardLoop& loop, HostTable& hosts, DrainingSockets& draining);

  // Runs the commands that have arrived. A long script may call it again from within.
  void Deliver(const RunQueue& queue);
  bool has_work() const { return !arrived_.empty() || !postponed_.empty(); }
  // Passes on all that was added for the threads. Call it before the event loop waits.
  void Flush();
  void Tick();
  bool awaits_returns() const { return !closed_.empty(); }
  // For replies that enter a block at once. Unlike a client's own buffer, it is in the CPU's cache.
  std::string& reply_buffer() { return reply_buffer_; }

 private:
  friend class Loan;

  // A number is free again once its socket has returned, because the thread then sends no more.
  struct Slot {
    Loan* loan = nullptr;  // Null if the slot is free, or its client has closed.
    std::span<const std::byte> memory;
    size_t postponed = 0;  // Its parts in postponed_.
  };
  struct Postponed {
    IoBlock::Part part;
    std::string bytes;
  };

  // For Loan.
  // Counts a client once in each period. Returns whether threads are in use.
  bool NoteActivity(uint64_t& active_period) {
    if (active_period != period_) ++active_clients_;
    active_period = period_;
    return count_ != 0;
  }
  uint64_t now_ms() const { return loop_.monotonic_ms(); }
  ShardStats& stats() { return loop_.stats(); }
  DrainingSockets& draining() { return draining_; }
  uint64_t Add(Loan& loan);
  BlockPort* PortFor(uint64_t number);
  void AwaitRoom(uint64_t number) { awaiting_room_.push_back(number); }
  // For a recalled loan whose client has closed. `on_returned` owns the socket meanwhile.
  void AwaitReturn(uint64_t number, OnReturned on_returned);

  bool IsServedNow(const Slot& slot) const;
  void AnnounceRoom();
  void DeliverPostponed();
  void DeliverRest();
  void DeliverPart(const IoBlock::Part& part, std::string_view bytes);
  IoThreadCount::Period EndPeriod();
  void Publish(const IoThreadCount::Period& period);
  void SetCount(size_t count);

  ShardLoop& loop_;
  DrainingSockets& draining_;
  KeyHints hints_;
  std::vector<Slot> slots_;  // By the numbers of the loans.
  std::vector<uint64_t> free_;
  std::map<uint64_t, OnReturned> closed_;
  std::deque<IoThread> threads_;  // The first `count_` are in use.
  size_t count_ = 0;
  IoThreadCount wanted_;
  uint64_t period_ = 0;             // The number of the current one,
  IoThreadCount::Period at_begin_;  // the clocks when it began,
  size_t active_clients_ = 0;       // and its clients so far.
  std::deque<std::unique_ptr<IoBlock>> arrived_;
  const IoBlock* block_ = nullptr;       // The one that is being delivered,
  std::span<const IoBlock::Part> rest_;  // and its parts that have yet to be.
  std::deque<Postponed> postponed_;      // Until a long script has ended.
  std::vector<uint64_t> awaiting_room_;
  std::string reply_buffer_;
};

}  // namespace server
