// What every service of a shard needs: the event loop, the clocks, the snapshots, the counters and
// the other shards.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "server/partition/replica/executor.h"
#include "server/platform/io/dns_resolver.h"
#include "server/platform/io/mailbox.h"
#include "server/platform/io/timer.h"
#include "server/platform/io/tls_context.h"
#include "server/platform/io/worker.h"
#include "server/shard/background_scheduler.h"
#include "server/shard/instruments.h"
#include "server/shard/shard_group.h"
#include "server/shard/tiering/shard_readers.h"
#include "storage/keyspace/access_clock.h"
#include "storage/keyspace/hit_density.h"

namespace server {

// Runs a shard's jobs on a worker. Their results return through the shard's mailbox.
class ShardExecutor final : public Executor {
 public:
  ShardExecutor(Worker& worker, Mailbox& home) : worker_(worker), home_(home) {}

  void Run(std::function<void()> work, std::function<void()> done) override {
    worker_.Submit([this, work = std::move(work), done = std::move(done)]() mutable {
      const uint64_t began_ns = base::ReadMonotonicNs();
      work();
      const uint64_t took_ns = base::ReadMonotonicNs() - began_ns;
      work = nullptr;  // Frees its captures before the shard continues.
      home_.Post([this, took_ns, done = std::move(done)] {
        last_job_ns_ = took_ns;
        done();
      });
    });
  }

  // Inside `done`: how long its work took.
  uint64_t last_job_ns() const { return last_job_ns_; }

 private:
  Worker& worker_;
  Mailbox& home_;
  uint64_t last_job_ns_ = 0;
};

class ShardLoop final : public Scheduler {
 public:
  // `on_stalled` is called when the clock shows that this thread has not run for a long time.
  ShardLoop(ShardGroup& group, ShardState state, std::function<void()> on_stalled);

  void SetSettings(std::shared_ptr<const Settings> settings);
  // Null if nothing uses TLS. Open connections keep the certificates that they began with.
  const std::shared_ptr<const TlsContext>& tls() const { return tls_; }
  void SetTls(std::shared_ptr<const TlsContext> tls) { tls_ = std::move(tls); }

  // Call it after reading a command's bytes. A time from before a process pause could make an
  // expired lease look valid.
  void UpdateTime();
  uint64_t ReadNs() { return read_ns_ = base::ReadMonotonicNs(); }  // The time stays as it is.
  // Advances the time to the last ReadNs. That mostly saves reading the clocks.
  void CatchUpTime() {
    if (read_ns_ / 1'000'000 > monotonic_ms()) return UpdateTime();
    state_.monotonic_ns = std::max(state_.monotonic_ns, read_ns_);
  }
  // Runs `work` in the middle of a command, for which the time must stand still.
  void KeepingTime(base::FunctionRef<void()> work);

  // Scheduler
  void Defer(std::function<void()> task) override { deferred_.push_back(std::move(task)); }
  void After(int64_t delay_ms, std::function<void()> task) override;
  void RunDeferred();
  bool has_deferred() const { return !deferred_.empty(); }

  BackgroundScheduler& background() { return background_; }
  // Runs a slice of background work. If none is due, it returns false, and the loop wakes in time.
  bool RunBackground();

  ShardState& state() { return state_; }
  const Settings& settings() const { return *state_.settings; }
  uint32_t index() const { return state_.index; }
  uint64_t monotonic_ms() const { return state_.time.monotonic_ms; }
  ShardStats& stats() { return stats_; }
  const storage::AccessClock& access_clock() const { return access_clock_; }
  storage::HitDensity& hit_density() { return hit_density_; }
  ShardGroup& group() { return group_; }
  SharedState& shared() { return group_.shared(); }
  Instruments* instruments() { return shared().instruments; }  // Null outside the simulator.
  EventLoop& events() { return events_; }
  Mailbox& mailbox() { return mailbox_; }
  Executor& executor() { return executor_; }  // The node's checkpoint thread.
  ValueReaders& readers() { return readers_; }
  Executor& reader_threads() { return reader_threads_; }  // Their jobs may run in any order.
  DnsResolver& resolver() { return resolver_; }

 private:
  void RunDueTasks();

  ShardGroup& group_;
  ShardState state_;
  uint64_t read_ns_ = 0;
  SlowClock slow_clock_;
  ShardStats stats_;
  storage::AccessClock access_clock_;
  storage::HitDensity hit_density_;
  const std::function<void()> on_stalled_;
  std::shared_ptr<const TlsContext> tls_;
  EventLoop events_;
  Mailbox mailbox_;
  ShardExecutor executor_;
  ShardExecutor reader_threads_{group_.shared().value_readers, mailbox_};
  ShardReaders readers_{events_, reader_threads_, [this] { UpdateTime(); }};
  DnsResolver resolver_;
  std::vector<std::function<void()>> deferred_;
  std::multimap<uint64_t, std::function<void()>> delayed_;  // By monotonic milliseconds.
  Timer delay_timer_;
  Timer background_timer_{events_, [] {}};  // It only causes an iteration.
  BackgroundScheduler background_;
};

}  // namespace server
