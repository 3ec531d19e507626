#include "server/web/local_clients.h"

#include <algorithm>
#include <utility>

#include "server/shard/clients/client_ports.h"

namespace server {
namespace {

constexpr size_t kBorrowersMax = 192;
constexpr uint64_t kBorrowWaitMs = 5000;

}  // namespace

void LocalClients::Borrow(HttpConnection& borrower, Start start) {
  waiters_.push_back({borrower.handle(), loop_.now_ms() + kBorrowWaitMs, std::move(start)});
  StartWaiters();
}

void LocalClients::Return(HttpConnection& borrower) {
  if (std::erase(borrowers_, &borrower) == 0) return;
  std::unique_ptr<LocalClient> client = std::move(borrower.commands());
  if (client && client->connected() && !client->busy()) idle_.push_back(std::move(client));
  StartWaiters();
}

bool LocalClients::Dismiss(const HttpConnection& connection) {
  const auto found = std::ranges::find(waiters_, connection.handle(), &Waiter::connection);
  if (found == waiters_.end()) return false;
  Start start = std::move(found->start);
  waiters_.erase(found);
  start();
  return true;
}

void LocalClients::Tick(size_t idle_max) {
  was_refused_ = false;
  std::erase_if(waiters_, [](const Waiter& waiter) { return *waiter.connection == nullptr; });
  StartWaiters();
  if (idle_.size() > idle_max) idle_.resize(idle_max);
}

std::unique_ptr<LocalClient> LocalClients::Take(const std::string& address) {
  if (borrowers_.size() == kBorrowersMax) return nullptr;
  while (!idle_.empty()) {
    std::unique_ptr<LocalClient> client = std::move(idle_.back());
    idle_.pop_back();
    if (client->connected() && ports_.Reassign(client->connection(), address)) return client;
  }
  if (was_refused_ && !borrowers_.empty()) return nullptr;
  std::unique_ptr<LocalClient> client = LocalClient::Connect(ports_, address);
  was_refused_ = client == nullptr;
  return client;
}

// A request may end within its start, and so call this again.
void LocalClients::StartWaiters() {
  if (is_starting_) return;
  is_starting_ = true;
  while (!waiters_.empty()) {
    HttpConnection* connection = *waiters_.front().connection;
    if (connection != nullptr) {
      connection->commands() = Take(connection->address());
      if (connection->commands()) {
        borrowers_.push_back(connection);
      } else if (!borrowers_.empty() && loop_.now_ms() < waiters_.front().deadline_ms) {
        break;
      }
    }
    Start start = std::move(waiters_.front().start);
    waiters_.pop_front();
    if (connection != nullptr) start();
  }
  is_starting_ = false;
}

}  // namespace server
