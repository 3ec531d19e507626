#include "tools/backup/batch_workers.h"

namespace backup {

storage::Status BatchWorkers::Add(copier::RdbKey key) {
  constexpr size_t kBatchKeys = 2000;
  filling_bytes_ += key.name.size() + key.payload.size();
  filling_.push_back(std::move(key));
  if (filling_.size() < kBatchKeys && filling_bytes_ < kBatchBytes) return {};
  return Start();
}

storage::Status BatchWorkers::Finish() {
  storage::Status status = filling_.empty() ? storage::Status() : Start();
  while (status && !running_.empty()) status = AwaitOldest();
  return status;
}

storage::Status BatchWorkers::Start() {
  const size_t bytes = std::exchange(filling_bytes_, 0);
  while (running_.size() == kWorkers ||
         (!running_.empty() && running_bytes_ + bytes > kRunningBytesMax)) {
    if (storage::Status status = AwaitOldest(); !status) return status;
  }
  // The caller must not read the next large value beside this one. And each thread's heap would
  // keep the memory of one.
  if (bytes > kRunningBytesMax) {
    Batch batch = std::exchange(filling_, {});
    return handle_(0, batch);
  }
  auto work = [this, worker = started_ % kWorkers, taken = std::exchange(filling_, {})]() mutable {
    Batch batch = std::move(taken);  // The future would keep it.
    return handle_(worker, batch);
  };
  ++started_;
  running_bytes_ += bytes;
  running_.emplace_back(bytes, threads_.Run(std::move(work)));
  return {};
}

storage::Status BatchWorkers::AwaitOldest() {
  storage::Status status = running_.front().status.get();
  running_bytes_ -= running_.front().bytes;
  running_.pop_front();
  return status;
}

}  // namespace backup
