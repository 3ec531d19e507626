#include "server/shard/clients/lending.h"

#include <algorithm>
#include <cassert>

#include "server/shard/clients/connection.h"

namespace server {

Lending::Lending(ShardLoop& loop, HostTable& hosts, SlotTable<Connection>& connections)
    : loop_(loop), connections_(connections), hints_(hosts) {
  const auto receive = [this](std::unique_ptr<IoBlock> block) {
    arrived_.push_back(std::move(block));
  };
  for (int64_t i = 1; loop.index() == 0 && i < loop.settings().io_threads; ++i)
    threads_.emplace_back(loop.mailbox(), receive, std::bind_front(&KeyHints::Guess, &hints_));
}

void Lending::Deliver(const RunQueue& queue) {
  DeliverRest();
  if (arrived_.empty()) return;
  loop_.UpdateTime();
  // Their replies go before those of the new commands.
  for (const uint64_t number : std::exchange(awaiting_room_, {})) {
    if (Connection* connection = connections_.Find(number)) connection->session().Resume();
  }
  // A block waits for the next iteration more cheaply than its sessions would in the queue. But
  // they must join a queue that exists, and a long script must not hold them up.
  const uint64_t end_ns = loop_.state().monotonic_ns + RunQueue::kIterationNs / 2;
  while (!arrived_.empty()) {
    if (loop_.state().monotonic_ns > end_ns && queue.empty() && !loop_.state().busy_with) break;
    std::unique_ptr<IoBlock> block = std::move(arrived_.front());
    arrived_.pop_front();
    block_ = block.get();
    rest_ = block->parts;
    hints_.Begin(block->hints);
    DeliverRest();
    BlockPort& port = *block->receiver;
    port.Release(std::move(block));
  }
}

void Lending::DeliverRest() {
  while (!rest_.empty()) {
    const IoBlock::Part& part = rest_.front();
    rest_ = rest_.subspan(1);
    hints_.Advance(part.hints_end);
    if (!rest_.empty()) {
      storage::PrefetchLine(block_->BytesOf(rest_.front()).data());
      if (const Connection* next = connections_.Find(rest_.front().connection)) next->Prefetch();
    }
    DeliverPart(part, block_->BytesOf(part));
  }
}

void Lending::DeliverPart(const IoBlock::Part& part, std::string_view bytes) {
  Connection* const connection = connections_.Find(part.connection);
  if (part.kind == IoBlock::Kind::kReturned) {
    if (auto closed = closed_.extract(part.connection)) return closed.mapped()(bytes);
    assert(connection != nullptr);
    return connection->OnReturned(bytes);
  }
  if (connection == nullptr) return;
  if (part.kind == IoBlock::Kind::kStopped) return connection->OnStopped(part.end);
  loop_.CatchUpTime();
  connection->OnLentInput(bytes);
}

void Lending::LendIfWanted(Connection& connection) {
  if (connection.NoteActivity(period_)) ++active_clients_;
  if (count_ != 0 && connection.MayLend())
    connection.Lend(*PortFor(connection.session().address.connection));
}

BlockPort* Lending::PortFor(uint64_t connection) {
  return count_ == 0 ? nullptr
                     : &threads_[SlotTable<Connection>::SlotOf(connection) % count_].port();
}

void Lending::Flush() {
  for (IoThread& thread : threads_) thread.port().Flush();
}

void Lending::Tick() {
  if (loop_.monotonic_ms() < at_begin_.ms + IoThreadCount::kPeriodMs) return;
  const IoThreadCount::Period period = EndPeriod();
  // Otherwise the other shards have clients too, and need the cores.
  const bool is_alone = loop_.state().shards == 1 || loop_.state().ServesOnHomeShard();
  size_t count = wanted_.Update(period, is_alone ? threads_.size() : 0);
  if (loop_.settings().io_threads_always_active) count = threads_.size();
  if (loop_.instruments()) loop_.instruments()->AdjustIoThreads(count, threads_.size());
  Publish(period);
  SetCount(count);
}

IoThreadCount::Period Lending::EndPeriod() {
  IoThreadCount::Period now{.ms = loop_.monotonic_ms(), .loop_busy_ms = loop_.events().busy_ms()};
  for (const IoThread& thread : threads_) now.threads_busy_ms += thread.busy_ms();
  const IoThreadCount::Period begin = std::exchange(at_begin_, now);
  ++period_;
  return {.ms = now.ms - begin.ms,
          .loop_busy_ms = now.loop_busy_ms - begin.loop_busy_ms,
          .threads_busy_ms = now.threads_busy_ms - begin.threads_busy_ms,
          .clients = std::exchange(active_clients_, 0)};
}

void Lending::Publish(const IoThreadCount::Period& period) {
  loop_.stats().loop_busy_ms.Add(period.loop_busy_ms);
  loop_.stats().io_threads_busy_ms.Add(period.threads_busy_ms);
}

void Lending::SetCount(size_t count) {
  size_t started = 0;
  while (started < count && threads_[started].Start()) ++started;
  if (count_ == started) return;
  count_ = started;
  loop_.stats().io_threads.Set(count_);
  connections_.ForEach([this](Connection& connection) {
    if (connection.port() != PortFor(connection.session().address.connection)) connection.Recall();
  });
}

}  // namespace server
