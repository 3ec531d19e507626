// A client whose connection has state, such as a database or subscriptions. Unlike Client, it never
// connects again by itself.
#pragma once

#include "tests/simulation/workloads/client.h"

namespace sim {

class SessionClient {
 public:
  explicit SessionClient(Stage& stage, Seat seat = kClientSeat) : client_(stage, seat) {
    client_.timeout = 4 * kSecond;
  }

  // Makes a new connection, and returns whether all commands of `setup` have succeeded on it. With
  // a key, it goes to a node that serves the key.
  bool Open(const std::vector<Words>& setup, const std::string& key = "");
  void Close() { client_.Disconnect(); }
  bool is_open() const { return link_ && link_->usable(); }
  ClientLink& link() { return *link_; }

  // As in Client, but MOVED is returned, and a closed connection reads as TRYAGAIN.
  std::vector<Reply> Pipeline(const std::vector<Words>& commands);
  Reply Call(const Words& command) { return Pipeline({command})[0]; }

  std::function<void(const Reply& message)> on_push;  // Set it before Open.

 private:
  Client client_;
  std::shared_ptr<ClientLink> link_;
};

// Waits until `problem` returns an empty string for each node that has not left the cluster.
void AwaitOnMembers(Stage& stage, const std::string& title,
                    const std::function<std::string(Seat)>& problem);
Seat AnyOtherSeat(Stage& stage, Seat seat);  // The same one, if there is no other.

Words SplitAtSpaces(std::string_view text);

}  // namespace sim
