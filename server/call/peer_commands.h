// Commands that a node sends to a leader, mostly as part of a session command. They are not in the
// command table, so no client can call them.
#pragma once

#include "server/call/call.h"
#include "server/call/command.h"

namespace server::commands {

void DatabasesInfo(Call& call);
void DescribeObject(Call& call);
void DigestValue(Call& call);
inline void ConfirmFence(Call& call) { call.reply.Ok(); }

inline constexpr Command kDatabasesInfo = {"databases.info", 1,  kRead, {}, DatabasesInfo,
                                           nullptr,          "", "",    ""};
inline constexpr Command kDescribeObject = {
    "debug.object", 2, kRead | kNoTouch, {1, 1, 1}, DescribeObject, nullptr, "", "", ""};
inline constexpr Command kDigestValue = {
    "debug.digest-value", 2, kRead, {1, 1, 1}, DigestValue, nullptr, "", "", ""};
// See FenceCall.
inline constexpr Command kFence = {"calls.fence", 1,  kMayWrite, {}, ConfirmFence,
                                   nullptr,       "", "",        ""};

inline const Command* FindPeerCommand(std::string_view name) {
  for (const Command* command : {&kDatabasesInfo, &kDescribeObject, &kDigestValue, &kFence}) {
    if (command->name == name) return command;
  }
  return nullptr;
}

}  // namespace server::commands
