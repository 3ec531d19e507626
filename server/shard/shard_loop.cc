#include "server/shard/shard_loop.h"

#include "base/clock.h"
#include "server/shard/replicas/partition_settings.h"

namespace server {

ShardLoop::ShardLoop(ShardGroup& group, ShardState state, std::function<void()> on_stalled)
    : group_(group),
      state_(std::move(state)),
      on_stalled_(std::move(on_stalled)),
      mailbox_(events_, [this] { UpdateTime(); }),
      executor_(group.shared().checkpoint_worker, mailbox_),
      resolver_(events_, {.servers = settings().discovery_dns_servers}),
      delay_timer_(events_, [this] { RunDueTasks(); }) {
  SetSettings(state_.settings);
  UpdateTime();
}

void ShardLoop::SetSettings(std::shared_ptr<const Settings> settings) {
  access_clock_.kind = AccessKindOf(*settings);
  access_clock_.log_factor = settings->lfu_log_factor;
  access_clock_.decay_minutes = settings->lfu_decay_time;
  state_.settings = std::move(settings);
}

void ShardLoop::UpdateTime() {
  const uint64_t before_ms = monotonic_ms();
  state_.time.wall_ms = base::ReadUnixMicros() / 1000;
  state_.monotonic_ns = base::ReadMonotonicNs();
  state_.time.monotonic_ms = state_.monotonic_ns / 1'000'000;
  const bool busy = shared().busy.busy(monotonic_ms());
  state_.time.excused_ms = monotonic_ms() - slow_clock_.Advance(state_.monotonic_ns, busy);
  access_clock_.SetTime(state_.time.wall_ms, hit_density_.now());
  const auto stall_ms = static_cast<uint64_t>(settings().election_timeout_ms) / 2;
  if (before_ms != 0 && monotonic_ms() - before_ms > stall_ms) [[unlikely]]
    on_stalled_();
}

void ShardLoop::KeepingTime(base::FunctionRef<void()> work) {
  const IterationTime time = state_.time;
  const uint64_t monotonic_ns = state_.monotonic_ns;
  work();
  state_.time = time;
  state_.monotonic_ns = monotonic_ns;
}

void ShardLoop::RunDeferred() {
  for (const auto& task : std::exchange(deferred_, {})) task();
}

bool ShardLoop::RunBackground() {
  const bool has_run = background_.RunSlice([this] {
    UpdateTime();
    return state_.monotonic_ns;
  });
  if (const auto due_ns = background_.due_ns(); due_ns && !has_run)
    background_timer_.After((*due_ns - state_.monotonic_ns + 999'999) / 1'000'000);
  return has_run;
}

void ShardLoop::After(int64_t delay_ms, std::function<void()> task) {
  const auto delay = static_cast<uint64_t>(delay_ms);
  const auto added = delayed_.emplace(monotonic_ms() + delay, std::move(task));
  if (added == delayed_.begin()) delay_timer_.After(delay);
}

void ShardLoop::RunDueTasks() {
  UpdateTime();
  const uint64_t now_ms = monotonic_ms();
  while (!delayed_.empty() && delayed_.begin()->first <= now_ms)
    delayed_.extract(delayed_.begin()).mapped()();
  if (!delayed_.empty()) delay_timer_.After(delayed_.begin()->first - now_ms);
}

}  // namespace server
