// Shorthand for commands, whose words are separated by spaces, and for their coordinator.
#pragma once

#include <sstream>
#include <string>
#include <vector>

#include "server/partition/execution/command_services.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/execution/transaction_messages.h"

namespace server {

inline StoredCommand Stored(const std::string& text) {
  StoredCommand command;
  std::istringstream words(text);
  for (std::string word; words >> word;) command.args.push_back(word);
  return command;
}

// Several commands make a transaction.
inline PartitionCall CallWith(const std::vector<std::string>& commands) {
  PartitionCall call;
  call.transaction = commands.size() > 1;
  for (const std::string& text : commands)
    call.steps.push_back({Stored(text).row(), base::PackedStrings(Stored(text).args), 0, {}});
  return call;
}

}  // namespace server
