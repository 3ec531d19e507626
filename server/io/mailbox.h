// Where other threads leave work for a shard: a lock-free list, and one wake-up for as much as is
// there.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "server/io/handle.h"

namespace server {

class Mailbox {
 public:
  using Letter = std::function<void()>;
  // A client's command. `busy`: it is to be answered at once, without being run.
  using CommandLetter = std::function<void(bool busy)>;

  explicit Mailbox(uv_loop_t* loop);
  ~Mailbox();
  Mailbox(const Mailbox&) = delete;
  Mailbox& operator=(const Mailbox&) = delete;

  // Any thread. Letters of one sender are opened in the order sent.
  void Post(Letter letter) { Post(new Node{std::move(letter), {}, nullptr}); }
  void PostCommand(CommandLetter letter) { Post(new Node{{}, std::move(letter), nullptr}); }

  // The loop's thread, which a script keeps from turning: opens the commands alone, as busy.
  void RefuseCommands();

 private:
  struct Node {
    Letter letter;  // One of the two.
    CommandLetter command;
    Node* next;
  };

  void Post(Node* node);
  void TakeAll();
  void OpenAll();  // The loop's thread.

  std::atomic<Node*> newest_ = nullptr;
  std::deque<std::unique_ptr<Node>> unopened_;  // Taken from there, oldest first.
  Handle<uv_async_t> wake_;
};

}  // namespace server
