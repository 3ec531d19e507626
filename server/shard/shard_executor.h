// Runs a shard's jobs on a worker. Their results return through the shard's mailbox.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "server/io/clock.h"
#include "server/io/mailbox.h"
#include "server/io/worker.h"
#include "server/replica/executor.h"

namespace server {

class ShardExecutor final : public Executor {
 public:
  ShardExecutor(Worker& worker, Mailbox& home) : worker_(worker), home_(home) {}

  void Run(std::function<void()> work, std::function<void()> done) override {
    worker_.Submit([this, work = std::move(work), done = std::move(done)]() mutable {
      const uint64_t began_ns = ReadMonotonicNs();
      work();
      const uint64_t took_ns = ReadMonotonicNs() - began_ns;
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

}  // namespace server
