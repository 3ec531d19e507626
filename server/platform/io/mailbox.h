// Takes messages from other threads to an event loop. It is a lock-free list, and one wake-up
// delivers all that it holds. Messages of one sender keep their order.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <vector>

#include "server/platform/io/event_loop.h"

namespace server {

class Mailbox {
 public:
  class Message {
   public:
    virtual ~Message() = default;
    // Runs on the loop's thread. `self` owns this message, which may be posted again.
    virtual void Deliver(std::unique_ptr<Message> self) = 0;

    bool urgent = false;      // See DeliverUrgent.
    Message* next = nullptr;  // For the mailbox.
  };

  // `on_taken` runs after a batch of messages has been taken, and before they are delivered.
  Mailbox(EventLoop& loop, std::function<void()> on_taken);
  ~Mailbox();
  Mailbox(const Mailbox&) = delete;
  Mailbox& operator=(const Mailbox&) = delete;

  static std::unique_ptr<Message> MessageOf(std::function<void()> task);

  // Any thread may call these three.
  void Post(std::function<void()> task);
  // The sender must call Wake later. That costs one system call for any number of messages.
  void PostWithoutWaking(std::unique_ptr<Message> message);
  void Wake() { uv_async_send(wake_.get()); }

  // For the loop's thread while a script blocks the loop. The other messages stay.
  void DeliverUrgent();

 private:
  void TakeAll();
  void DeliverAll();

  alignas(64) std::atomic<Message*> newest_ = nullptr;       // Other threads write its cache line.
  alignas(64) std::vector<std::unique_ptr<Message>> taken_;  // Oldest first.
  size_t delivered_ = 0;
  const std::function<void()> on_taken_;
  Handle<uv_async_t> wake_;
};

}  // namespace server
