// A command of a script or transaction that the audit trail records, such as FLUSHALL. It travels
// to its client's thread, which knows the user and the address.
#pragma once

#include <cstdint>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/hybrid_clock.h"
#include "server/call/command.h"
#include "server/partition/execution/caller.h"

namespace server {

struct NestedAudit {
  // `error` is the command's reply if it has failed.
  static NestedAudit Of(const Command& command, std::span<const std::string_view> args,
                        int database, const Caller& caller, std::string_view error) {
    constexpr size_t kArgsMax = 4;  // More than any such command takes, like the next.
    constexpr size_t kBytesMax = 32;
    NestedAudit audit{&command,      {},
                      database,      std::string(error.substr(0, kBytesMax)),
                      caller.client, caller.counted_by};
    for (const std::string_view arg : args | std::views::take(kArgsMax))
      audit.args.emplace_back(arg.substr(0, kBytesMax));
    return audit;
  }

  const Command* command = nullptr;
  std::vector<std::string> args;
  int database = 0;
  std::string error;
  uint64_t client = 0;  // As in Caller, like the next.
  raft::NodeId counted_by = raft::kNobody;
  base::Stamp moment = 0;  // See AuditEntry.

  bool operator==(const NestedAudit&) const = default;
};

}  // namespace server
