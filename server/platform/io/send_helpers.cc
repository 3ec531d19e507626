#include "server/platform/io/send_helpers.h"

#include <algorithm>
#include <utility>

namespace server {

// If all helpers have fallen behind, the loop sends by itself.
bool SendHelpers::Send(Socket& socket, std::string_view bytes) {
  constexpr int kListsMax = 4;
  constexpr size_t kWritesPerList = 32;
  if (list_.empty()) {
    chosen_ = &*std::ranges::min_element(helpers_, {},
                                         [](const Helper& helper) { return helper.lists.load(); });
    if (chosen_->lists >= kListsMax) return false;
  }
  std::shared_ptr<Socket::LentWrite> write = socket.Lend(bytes);
  if (!write) return false;
  list_.push_back(std::move(write));
  if (list_.size() == kWritesPerList) Flush();
  return true;
}

void SendHelpers::Flush() {
  if (list_.empty()) return;
  ++chosen_->lists;
  chosen_->worker.Submit([&mailbox = mailbox_, helper = chosen_, list = std::exchange(list_, {})] {
    for (const std::shared_ptr<Socket::LentWrite>& write : list) {
      if (!write->Run()) mailbox.Post([write] { write->SendRest(); });
    }
    --helper->lists;
  });
}

}  // namespace server
