// The parts of session commands that need the data. A node may forward them to the leader, but they
// are not in the command table, so no client can call them.
#pragma once

#include "server/commands/command.h"

namespace server::commands {

void DatabasesInfo(Call& call);
void DescribeObject(Call& call);
void DigestValue(Call& call);

inline constexpr Command kDatabasesInfo = {"databases.info", 1,  kRead, {}, DatabasesInfo,
                                           nullptr,          "", "",    ""};
inline constexpr Command kDescribeObject = {
    "debug.object", 2, kRead | kNoTouch, {1, 1, 1}, DescribeObject, nullptr, "", "", ""};
inline constexpr Command kDigestValue = {
    "debug.digest-value", 2, kRead, {1, 1, 1}, DigestValue, nullptr, "", "", ""};

inline const Command* FindPeerCommand(std::string_view name) {
  for (const Command* command : {&kDatabasesInfo, &kDescribeObject, &kDigestValue}) {
    if (command->name == name) return command;
  }
  return nullptr;
}

}  // namespace server::commands
