#include "server/web/memory_queue.h"

#include <utility>

namespace server {
namespace {

constexpr uint64_t kHttpMemoryWaitMs = 5000;
constexpr uint64_t kHttpMemoryPollMs = 2;

}  // namespace

void MemoryQueue::Await(const HttpConnection& client, uint64_t bytes, Resume resume) {
  if (waiters_.empty()) {
    if (fits_(bytes)) return resume(true);
    timer_.After(kHttpMemoryPollMs);
  }
  waiters_.push_back(
      {client.handle(), bytes, loop_.now_ms() + kHttpMemoryWaitMs, std::move(resume)});
}

void MemoryQueue::Poll() {
  while (!waiters_.empty()) {
    Waiter& first = waiters_.front();
    const bool is_open = *first.connection != nullptr;
    const bool fits = is_open && fits_(first.bytes);
    if (is_open && !fits && loop_.now_ms() < first.deadline_ms)
      return timer_.After(kHttpMemoryPollMs);
    Resume resume = std::move(first.resume);
    waiters_.pop_front();
    if (is_open) resume(fits);
  }
}

}  // namespace server
