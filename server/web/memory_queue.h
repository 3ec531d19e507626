// HTTP requests that wait for memory, in the order of their arrival.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>

#include "server/platform/io/timer.h"
#include "server/web/http_connection.h"

namespace server {

class MemoryQueue {
 public:
  using Fits = std::function<bool(uint64_t bytes)>;
  using Resume = std::move_only_function<void(bool fits)>;

  MemoryQueue(EventLoop& loop, Fits fits)
      : loop_(loop), fits_(std::move(fits)), timer_(loop, [this] { Poll(); }) {}

  // Calls `resume` once the bytes fit or the wait is too long, possibly before returning. A closed
  // connection is dropped instead.
  void Await(const HttpConnection& client, uint64_t bytes, Resume resume);

 private:
  struct Waiter {
    std::shared_ptr<HttpConnection*> connection;
    uint64_t bytes;
    uint64_t deadline_ms;
    Resume resume;
  };

  void Poll();

  EventLoop& loop_;
  const Fits fits_;
  std::deque<Waiter> waiters_;
  Timer timer_;
};

}  // namespace server
