// The rows of all session commands, in one array for each file of handlers.
#pragma once

#include <array>
#include <cstddef>
#include <span>

#include "server/call/command.h"
#include "server/commands/changes.h"
#include "server/commands/cluster/cluster_commands.h"
#include "server/commands/keys/key_patterns.h"
#include "server/commands/keys/unreadable.h"
#include "server/commands/observing/key_reports.h"
#include "server/commands/observing/memory.h"
#include "server/commands/overview/overview.h"
#include "server/commands/roles/sentinel.h"
#include "server/commands/session/session_acl.h"
#include "server/commands/session/session_client.h"
#include "server/commands/session/session_connection.h"
#include "server/commands/session/session_latency.h"
#include "server/commands/session/session_pubsub.h"
#include "server/commands/session/session_replication.h"
#include "server/commands/session/session_server.h"
#include "server/commands/session/session_transaction.h"
#include "server/commands/standby.h"

namespace server::commands {

template <size_t... kSizes>
constexpr auto JoinRows(const Command (&... families)[kSizes]) {
  std::array<Command, (kSizes + ...)> rows;
  size_t next = 0;
  const auto append = [&](std::span<const Command> family) {
    for (const Command& row : family) rows[next++] = row;
  };
  (append(families), ...);
  return rows;
}

inline constexpr auto kSessionRows =
    JoinRows(kConnectionCommands, kClientCommands, kAclCommands, kTransactionCommands,
             kServerCommands, kConfigCommands, kPubSubCommands, kMemoryCommands, kSlowLogCommands,
             kLatencyCommands, kReplacedCommands, kReplicationCommands, kClusterCommands,
             kSentinelCommands, kKeyReportCommands, kOverviewCommands, kUnreadableCommands,
             kKeyPatternCommands, kChangesCommands, kStandbyCommands);

inline constexpr std::span<const Command> kSessionCommands = kSessionRows;

}  // namespace server::commands
