#include "server/platform/io/mailbox.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace server {
namespace {

class TaskMessage final : public Mailbox::Message {
 public:
  explicit TaskMessage(std::function<void()> task) : task_(std::move(task)) {}
  void Deliver(std::unique_ptr<Message> /*self*/) override { task_(); }

 private:
  std::function<void()> task_;
};

void Deliver(std::unique_ptr<Mailbox::Message> message) {
  Mailbox::Message& self = *message;
  self.Deliver(std::move(message));
}

}  // namespace

Mailbox::Mailbox(EventLoop& loop, std::function<void()> on_taken) : on_taken_(std::move(on_taken)) {
  const auto on_wake = [](uv_async_t* async) { static_cast<Mailbox*>(async->data)->DeliverAll(); };
  wake_ = MakeHandle<uv_async_t>(
      [&](uv_async_t* raw) { return uv_async_init(loop.raw(), raw, on_wake); }, this);
  assert(wake_ != nullptr);
}

Mailbox::~Mailbox() { TakeAll(); }

std::unique_ptr<Mailbox::Message> Mailbox::MessageOf(std::function<void()> task) {
  return std::make_unique<TaskMessage>(std::move(task));
}

void Mailbox::Post(std::function<void()> task) {
  PostWithoutWaking(MessageOf(std::move(task)));
  Wake();
}

// uv_async_send does nothing while a wake-up is pending. With a weaker memory order, that wake-up
// could miss this message.
void Mailbox::PostWithoutWaking(std::unique_ptr<Message> message) {
  Message* const posted = message.release();
  Message* before = newest_.load(std::memory_order_relaxed);
  do {
    posted->next = before;
  } while (!newest_.compare_exchange_weak(before, posted));
}

void Mailbox::TakeAll() {
  const auto older = static_cast<ptrdiff_t>(taken_.size());
  for (Message* message = newest_.exchange(nullptr); message != nullptr; message = message->next)
    taken_.emplace_back(message);
  std::reverse(taken_.begin() + older, taken_.end());
}

void Mailbox::DeliverAll() {
  TakeAll();
  on_taken_();
  // A message may run a script, during which DeliverUrgent takes more.
  while (delivered_ < taken_.size()) Deliver(std::move(taken_[delivered_++]));
  taken_.clear();
  delivered_ = 0;
}

void Mailbox::DeliverUrgent() {
  TakeAll();
  size_t kept = delivered_;
  for (size_t i = delivered_; i < taken_.size(); ++i) {
    taken_[i]->urgent ? Deliver(std::move(taken_[i])) : taken_[kept++].swap(taken_[i]);
  }
  taken_.resize(kept);
  if (kept > delivered_) Wake();
}

}  // namespace server
