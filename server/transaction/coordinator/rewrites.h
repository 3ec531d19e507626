// Rules that replace a command on keys of several partitions by commands on one key each. They copy
// no values, so the time of a pop or move does not depend on the length of its queue.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/transaction/coordinator/plan.h"

namespace server {

// A well-formed command.
struct Original {
  const Command& row;
  std::vector<std::string> args;
  std::vector<size_t> keys;  // Indexes into `args`.
  int resp_version = 2;
  bool has_blocked = false;  // As in Redis, a key of another type alone does not end its wait.

  const std::string& key(size_t index) const { return args[keys[index]]; }
};

struct OneKeyCommand {
  size_t key;  // An index into Original::keys.
  std::vector<std::string> args;
};

// It is empty if the command has found nothing.
struct Rewritten {
  std::vector<OneKeyCommand> commands = {};
  std::string reply = {};  // Empty: the replies of the commands make it up.
};

struct RewriteRule {
  // Returns the reads that `rewrite` needs. It gets their replies in RESP2.
  std::vector<OneKeyCommand> (*probe)(const Original& command);
  Rewritten (*rewrite)(Original& command, std::span<const std::string> found);
  Awaited (*await)(const Original& command);  // Null unless the command can block.
};

const RewriteRule* RewriteRuleOf(const Command& row);  // Null if there is none.

// Returns the index of the group's name in the arguments of XREADGROUP, or 0.
size_t GroupIndexOf(const Original& command);
// Returns the first bulk string in a reply, or an empty string.
std::string_view FirstBulkOf(std::string_view reply);
// The pop and the push that make up an LMOVE or one of its relatives.
std::pair<std::string, std::string> ListMoveCommandsOf(std::span<const std::string> args);

}  // namespace server
