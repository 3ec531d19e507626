// Reads a shard's cold values (docs/internals/tiering.md). The kernel reads the small values of
// commands by itself, which saves two switches of threads for each. Threads read the others, and
// repeat every read that fails, so only they report errors.
#pragma once

#include <functional>
#include <memory>

#include "server/partition/replica/executor.h"
#include "server/partition/replica/value_readers.h"
#include "server/platform/io/disk_queue.h"

namespace server {

class ShardReaders final : public ValueReaders {
 public:
  // `on_woken` is called before results are reported.
  ShardReaders(EventLoop& loop, Executor& threads, std::function<void()> on_woken)
      : loop_(loop), threads_(threads), on_woken_(std::move(on_woken)) {}

  void Read(Reads reads, storage::Urgency urgency, std::function<void(Reads)> done) override;

 private:
  using Done = std::shared_ptr<const std::function<void(Reads)>>;

  bool AddToQueue(const std::shared_ptr<storage::ValueRead>& read, const Done& done);
  void ReadOnThread(Reads reads, const Done& done);

  EventLoop& loop_;
  Executor& threads_;
  const std::function<void()> on_woken_;
  std::unique_ptr<DiskQueue> queue_;  // It is opened on first use.
  bool lacks_queue_ = false;          // It could not be opened.
};

}  // namespace server
