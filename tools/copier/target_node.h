// Runs pipelines on one node of the target, and tells refused commands from those with an unknown
// outcome. An error with Code::kInvalid is final.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/copier/command.h"
#include "tools/copier/servers.h"

namespace copier {

class TargetNode {
 public:
  struct Traits {
    client::Url url;
    std::string name;         // What messages call the server.
    std::string advice;       // The end of a message about writes that may be lost.
    std::string run_id = {};  // Set if a restart may lose data.
    // A node that others have replaced refuses the commands that it reads afterwards, so it is safe
    // to stop waiting for it.
    bool is_replaceable = false;
    bool forwards = false;  // It passes commands on to other partitions.
  };
  struct Routed {
    const Command* command;
    uint16_t slot = 0;
  };

  TargetNode(Traits traits, Address address)
      : traits_(std::move(traits)), address_(std::move(address)) {}

  const Address& address() const { return address_; }
  Result<Reply> Ask(int database, const Words& words);
  // Neighbours in one transaction, database and slot stay atomic.
  Status Send(const std::vector<Routed>& commands);
  // Returns one reply for each command that Send was given. It is TRYAGAIN if the command was not
  // sent, and UNCERTAIN if its reply is lost.
  Result<std::vector<Reply>> Receive();

 private:
  Status Connect();
  Status Fence(Connection& connection);
  client::Error Lose(const client::Error& error);
  Status ReceiveGroup(size_t size, std::vector<Reply>& replies);

  Traits traits_;
  Address address_;
  std::optional<Connection> connection_;
  int database_ = 0;
  Words kill_;                   // Closes the server's end of the latest connection.
  std::vector<size_t> awaited_;  // The sizes of the groups in flight, or 0 for a SELECT.
  std::string unsent_;           // The reply to all of them, if there was no connection.
};

}  // namespace copier
