#include "server/shard/clients/lending.h"

#include <algorithm>

#include "server/shard/clients/loan.h"

namespace server {

Lending::Lending(ShardLoop& loop, HostTable& hosts, DrainingSockets& draining)
    : loop_(loop), draining_(draining), hints_(hosts) {
  const auto receive = [this](std::unique_ptr<IoBlock> block) {
    arrived_.push_back(std::move(block));
  };
  for (int64_t i = 1; loop.index() == 0 && i < loop.settings().io_threads; ++i)
    threads_.emplace_back(loop.mailbox(), receive, std::bind_front(&KeyHints::Guess, &hints_));
}

void Lending::Deliver(const RunQueue& queue) {
  DeliverRest();
  if (!has_work()) return;
  loop_.UpdateTime();
  AnnounceRoom();  // Those replies go before the ones to the new commands.
  if (!loop_.state().busy_with) DeliverPostponed();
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

bool Lending::IsServedNow(const Slot& slot) const {
  return !loop_.state().busy_with || slot.loan == nullptr ||
         slot.loan->client_.IsServedDuringScript();
}

void Lending::AnnounceRoom() {
  for (const uint64_t number : std::exchange(awaiting_room_, {})) {
    Loan* const loan = slots_[number].loan;
    if (loan == nullptr) continue;
    if (IsServedNow(slots_[number])) {
      loan->client_.OnMayContinue();
    } else {
      loan->Recall();
    }
  }
}

// A part may start another long script, which adds to the queue.
void Lending::DeliverPostponed() {
  for (size_t count = postponed_.size(); count > 0; --count) {
    const Postponed first = std::move(postponed_.front());
    postponed_.pop_front();
    --slots_[first.part.connection].postponed;
    DeliverPart(first.part, first.bytes);
  }
}

void Lending::DeliverRest() {
  while (!rest_.empty()) {
    const IoBlock::Part& part = rest_.front();
    rest_ = rest_.subspan(1);
    hints_.Advance(part.hints_end);
    if (!rest_.empty()) {
      const std::string_view input = block_->BytesOf(rest_.front());
      storage::PrefetchBytes(input.data(), input.size());
      const std::span<const std::byte> next = slots_[rest_.front().connection].memory;
      for (size_t at = 0; at < next.size(); at += storage::kCacheLineBytes)
        __builtin_prefetch(&next[at], /*rw=*/1);
    }
    Slot& slot = slots_[part.connection];
    if (slot.postponed == 0 && IsServedNow(slot)) {
      DeliverPart(part, block_->BytesOf(part));
    } else {
      ++slot.postponed;
      postponed_.emplace_back(part, std::string(block_->BytesOf(part)));
    }
  }
}

void Lending::DeliverPart(const IoBlock::Part& part, std::string_view bytes) {
  Loan* const loan = slots_[part.connection].loan;
  if (part.kind == IoBlock::Kind::kReturned) {
    slots_[part.connection] = {};
    free_.push_back(part.connection);
    if (loan != nullptr) return loan->OnReturned(bytes);
    return closed_.extract(part.connection).mapped()(bytes);
  }
  if (loan == nullptr) return;
  if (part.kind == IoBlock::Kind::kStopped) return loan->OnStopped(part.end);
  loop_.CatchUpTime();
  loop_.stats().lent_reads.Add();
  loan->client_.OnLentInput(bytes);
}

uint64_t Lending::Add(Loan& loan) {
  if (free_.empty()) {
    free_.push_back(slots_.size());
    slots_.emplace_back();
  }
  const uint64_t number = free_.back();
  free_.pop_back();
  slots_[number] = {.loan = &loan, .memory = loan.memory_};
  return number;
}

BlockPort* Lending::PortFor(uint64_t number) {
  return count_ == 0 ? nullptr : &threads_[number % count_].port();
}

void Lending::AwaitReturn(uint64_t number, OnReturned on_returned) {
  slots_[number].loan = nullptr;
  closed_.emplace(number, std::move(on_returned));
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
  for (const Slot& slot : slots_) {
    if (slot.loan != nullptr && slot.loan->port_ != PortFor(slot.loan->number_))
      slot.loan->Recall();
  }
}

}  // namespace server
