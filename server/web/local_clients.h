// Lends a bounded number of LocalClients to the HTTP connections, each for one request. Further
// requests wait in the order of their arrival.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "server/web/http_connection.h"

namespace server {

class LocalClients {
 public:
  using Start = std::move_only_function<void()>;

  LocalClients(EventLoop& loop, ClientPorts& ports) : loop_(loop), ports_(ports) {}

  // Calls `start` once, unless the connection is closed first. Its commands() are then set, or null
  // if none became free in time.
  void Borrow(HttpConnection& borrower, Start start);
  // Call it at the end of the request, or before the connection is destroyed.
  void Return(HttpConnection& borrower);
  // Ends the wait of this connection now. Returns false if it does not wait.
  bool Dismiss(const HttpConnection& connection);
  // Ends the waits that have become too long, and closes the idle clients beyond `idle_max`.
  void Tick(size_t idle_max);

  const std::vector<HttpConnection*>& borrowers() const { return borrowers_; }

 private:
  struct Waiter {
    std::shared_ptr<HttpConnection*> connection;
    uint64_t deadline_ms;
    Start start;
  };

  std::unique_ptr<LocalClient> Take(const std::string& address);
  void StartWaiters();

  EventLoop& loop_;
  ClientPorts& ports_;
  std::vector<std::unique_ptr<LocalClient>> idle_;
  std::vector<HttpConnection*> borrowers_;
  std::deque<Waiter> waiters_;
  bool is_starting_ = false;
  bool was_refused_ = false;  // A new client, since the last tick.
};

}  // namespace server
