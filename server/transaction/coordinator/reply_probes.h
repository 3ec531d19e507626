// Learns under the locks how large the replies of a transaction will be. Once it has written, its
// coordinator must take them, so it can refuse them only beforehand.
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <string_view>

#include "resp/memory_errors.h"
#include "resp/reply_type.h"
#include "server/call/peer_commands.h"
#include "server/call/replies_ok.h"
#include "server/partition/execution/errors.h"
#include "server/transaction/coordinator/plan.h"

namespace server {

// A step's reply, the joined one, and the connection's.
inline constexpr size_t kCoordinatorReplyCopies = 3;

// Does nothing for a command whose reply is always short.
inline void AddReplyProbe(const Command& command, std::span<const std::string_view> args,
                          int database, LockRequest& lock) {
  if (command.Has(kWrite) && !WriteReturnsValues(command, args)) return;
  StoredCommand& probe = lock.probes.emplace_back(StoredCommand{database});
  probe.args.reserve(args.size() + 1);
  probe.args.emplace_back(commands::kReplySize.name);
  probe.args.insert(probe.args.end(), args.begin(), args.end());
}

inline size_t ProbedReplyBytes(const ByPartition<StepReply>& granted) {
  size_t bytes = 0;
  for (const auto& [partition, reply] : granted) {
    for (const std::string_view size : reply.replies)
      bytes += resp::IntegerOf<size_t>(size).value_or(0);
  }
  return bytes;
}

inline ByPartition<size_t> ReplyBytesByPartition(const ByPartition<StepReply>& granted) {
  ByPartition<size_t> bytes;
  for (const auto& [partition, reply] : granted) {
    for (const std::string_view size : reply.replies)
      bytes[partition] += resp::IntegerOf<size_t>(size).value_or(0);
  }
  return bytes;
}

// Returns the error that ends the attempt unless such replies fit, or else an empty string.
inline std::string RefusalOfReplies(base::BudgetRef memory, size_t reply_bytes) {
  const size_t bytes = kCoordinatorReplyCopies * reply_bytes;
  if (base::MayAllocate(memory, base::MemoryUse::kWork, bytes)) return {};
  return resp::LackError(memory.PlanRetry({.needed_bytes = bytes}));
}

// Holds the memory for the replies of other nodes, so that no other transaction counts on it. A
// local participant does that itself. Returns like RefusalOfReplies.
inline std::string ReserveReplies(const CoordinatorEnvironment& env,
                                  const ByPartition<size_t>& reply_bytes,
                                  base::Reservation& memory) {
  size_t needed = 0;
  for (const auto& [partition, bytes] : reply_bytes) {
    if (!env.leads || env.leads(partition)) continue;
    if (bytes > kForwardedReplyBytesMax) return std::string(kTooLargeToReturnError);
    needed += kCoordinatorReplyCopies * bytes;
  }
  if (needed <= base::kUnreservedBytes) return {};
  memory = base::Reservation(env.workspace.memory, base::MemoryUse::kWork);
  if (memory.Grow(needed)) return {};
  return resp::LackError(env.workspace.memory.PlanRetry({.needed_bytes = needed}));
}

}  // namespace server
