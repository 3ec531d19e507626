#include "server/io/mailbox.h"

#include <cassert>
#include <memory>
#include <utility>

namespace server {

Mailbox::Mailbox(uv_loop_t* loop)
    : wake_(MakeHandle<uv_async_t>(
          [loop](uv_async_t* raw) {
            return uv_async_init(loop, raw, [](uv_async_t* async) {
              static_cast<Mailbox*>(async->data)->OpenAll();
            });
          },
          this)) {
  assert(wake_ != nullptr);
}

Mailbox::~Mailbox() {
  for (Node* node = newest_.exchange(nullptr); node != nullptr;)
    delete std::exchange(node, node->next);
}

void Mailbox::Post(Node* node) {
  Node* before = newest_.load(std::memory_order_relaxed);
  node->next = before;
  while (!newest_.compare_exchange_weak(before, node, std::memory_order_release,
                                        std::memory_order_relaxed)) {
    node->next = before;
  }
  // The node is the loop's now, and perhaps gone already. Whoever found the list empty wakes the
  // loop; it takes all that is there by then.
  if (before == nullptr) uv_async_send(wake_.get());
}

void Mailbox::TakeAll() {
  Node* newest = newest_.exchange(nullptr, std::memory_order_acquire);
  Node* oldest = nullptr;
  while (newest != nullptr) {  // The list is newest first.
    Node* next = newest->next;
    newest->next = oldest;
    oldest = newest;
    newest = next;
  }
  while (oldest != nullptr) unopened_.emplace_back(std::exchange(oldest, oldest->next));
}

void Mailbox::OpenAll() {
  TakeAll();
  while (!unopened_.empty()) {
    const std::unique_ptr<Node> node = std::move(unopened_.front());
    unopened_.pop_front();
    node->letter ? node->letter() : node->command(/*busy=*/false);
  }
}

void Mailbox::RefuseCommands() {
  TakeAll();
  std::deque<std::unique_ptr<Node>> kept;
  for (std::unique_ptr<Node>& node : std::exchange(unopened_, {})) {
    node->command ? node->command(/*busy=*/true) : kept.push_back(std::move(node));
  }
  unopened_ = std::move(kept);
  if (!unopened_.empty()) uv_async_send(wake_.get());  // For when the loop turns again.
}

}  // namespace server
