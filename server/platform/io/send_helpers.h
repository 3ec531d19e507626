// Threads that encrypt and send short replies for a busy event loop (docs/internals/threads.md).
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <string_view>
#include <vector>

#include "server/platform/io/mailbox.h"
#include "server/platform/io/socket.h"
#include "server/platform/io/worker.h"

namespace server {

// Use it only on the loop's thread. The mailbox must outlive it.
class SendHelpers {
 public:
  // For fewer replies in one iteration, waking a thread costs more than it saves.
  static constexpr size_t kRepliesMin = 8;

  SendHelpers(Mailbox& mailbox, size_t threads) : mailbox_(mailbox), helpers_(threads) {}

  // If it returns true, a copy of all bytes leaves after Flush, and before any later write.
  bool Send(Socket& socket, std::string_view bytes);
  void Flush();

 private:
  struct Helper {
    std::atomic<int> lists = 0;  // Those that it has not finished.
    Worker worker{"send"};
  };

  Mailbox& mailbox_;
  std::deque<Helper> helpers_;
  Helper* chosen_ = nullptr;  // It gets `list_`.
  std::vector<std::shared_ptr<Socket::LentWrite>> list_;
};

}  // namespace server
