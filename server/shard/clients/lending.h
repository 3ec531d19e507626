// Lends a busy shard's connections to I/O threads, and passes on what those have received
// (docs/internals/threads.md).
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "server/client/run_queue.h"
#include "server/platform/io/io_thread.h"
#include "server/shard/clients/io_thread_count.h"
#include "server/shard/clients/key_hints.h"
#include "server/shard/clients/slot_table.h"
#include "server/shard/shard_loop.h"

namespace server {

class Connection;

class Lending {
 public:
  using OnReturned = std::move_only_function<void(std::string_view unsent)>;

  Lending(ShardLoop& loop, HostTable& hosts, SlotTable<Connection>& connections);

  // Runs the commands that have arrived. A long script may call it again from within.
  void Deliver(const RunQueue& queue);
  bool has_work() const { return !arrived_.empty(); }
  // After a connection has been flushed. No command may be running.
  void Consider(Connection& connection) {
    if (!threads_.empty()) LendIfWanted(connection);
  }
  void Flush();
  void Tick();

  // Resumes the connection's session once a port may have room again.
  void AwaitRoom(uint64_t connection) { awaiting_room_.push_back(connection); }
  // For a recalled connection that closes. `on_returned` owns its socket meanwhile.
  void AwaitReturn(uint64_t connection, OnReturned on_returned) {
    closed_.emplace(connection, std::move(on_returned));
  }
  bool awaits_returns() const { return !closed_.empty(); }

 private:
  void LendIfWanted(Connection& connection);
  BlockPort* PortFor(uint64_t connection);
  void DeliverRest();
  void DeliverPart(const IoBlock::Part& part, std::string_view bytes);
  IoThreadCount::Period EndPeriod();
  void Publish(const IoThreadCount::Period& period);
  void SetCount(size_t count);

  ShardLoop& loop_;
  SlotTable<Connection>& connections_;
  KeyHints hints_;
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
  std::vector<uint64_t> awaiting_room_;
};

}  // namespace server
