#include "server/client/fan_out.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <random>

#include "server/api/rerouting.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/call/ticks.h"
#include "server/commands/keys/scan_cursor.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/partition_call.h"
#include "server/transaction/coordinator/key_split.h"
#include "server/transaction/coordinator/merge_replies.h"

namespace server {
namespace {

struct CommandPart {
  uint32_t partition = 0;
  Deferred command;  // RunParts sets its answer.
};

// `join` gets the replies in the order of the parts.
void RunParts(Services& services, std::vector<CommandPart> parts, const OnOutcome& answer,
              std::function<std::string(std::vector<std::string> replies)> join) {
  struct Gathering {
    std::vector<std::string> replies;
    size_t missing;
    OnOutcome answer;
    std::function<std::string(std::vector<std::string>)> join;
    bool is_misrouted = false;
  };
  const auto all = std::make_shared<Gathering>(
      Gathering{std::vector<std::string>(parts.size()), parts.size(), answer, std::move(join)});
  for (size_t i = 0; i < parts.size(); ++i) {
    parts[i].command.answer = [all, i](Outcome outcome) {
      all->is_misrouted = all->is_misrouted || outcome.status == Outcome::Status::kMisrouted;
      all->replies[i] = std::move(outcome.reply);
      if (--all->missing > 0) return;
      all->answer(all->is_misrouted ? Outcome::Misrouted()
                                    : Outcome::Recognize(all->join(std::move(all->replies))));
    };
    SubmitByMap(services, parts[i].partition, std::move(parts[i].command));
  }
}

// A node that forwards answers for the whole cluster.
bool IsAsked(const Services& services, const Caller& caller, uint32_t partition) {
  return services.state.PlacementOf(partition) != nullptr &&
         !services.state.partition_map.SlotsOf(partition).empty() &&
         (services.state.Leads(partition) || caller.IsForwarded(services.settings().forwards()));
}

std::vector<uint32_t> AskedPartitions(const Services& services, const Caller& caller) {
  std::vector<uint32_t> asked;
  for (uint32_t id = 0; id < services.state.partitions(); ++id) {
    if (IsAsked(services, caller, id)) asked.push_back(id);
  }
  return asked;
}

// Skips the slots of other leaders.
std::optional<uint16_t> NextAskedSlot(const Services& services, const Caller& caller,
                                      uint32_t from) {
  const discovery::PartitionMap& map = services.state.partition_map;
  while (from < discovery::kSlots) {
    const auto slot = static_cast<uint16_t>(from);
    if (IsAsked(services, caller, map.PartitionOf(slot))) return slot;
    from = commands::RangeScan::From(map, slot, 0).slots().last + 1U;
  }
  return std::nullopt;
}

// The partition also returns the keys of its other ranges, which are dropped.
void MultiplyScanCount(std::vector<std::string>& args, int64_t factor) {
  constexpr int64_t kFactorMax = 16;
  if (factor == 1 || args.size() % 2 != 0) return;
  int64_t count = 10;
  for (size_t i = 2; i < args.size(); i += 2) {
    if (commands::EqualsIgnoreCase(args[i], "count"))
      count = commands::ParseInteger(args[i + 1]).value_or(0);
  }
  if (count > 0 && count <= INT32_MAX)
    args.insert(args.end(), {"count", std::to_string(count * std::min(factor, kFactorMax))});
}

void Scan(Services& services, PartitionCall call, const OnOutcome& answer) {
  using commands::RangeScan;
  std::vector<std::string>& args = call.steps.front().args;
  const discovery::PartitionMap& map = services.state.partition_map;
  const std::optional<uint64_t> cursor = commands::ParseCursor(args[1]);
  RangeScan range = RangeScan::At(map, cursor.value_or(0));
  const std::optional<uint16_t> first = NextAskedSlot(services, call.caller, range.slots().first);
  if (cursor && !first)
    return answer(Outcome::Replied(commands::ScanReply("0", commands::CountedBulks(2))));
  // Any partition can refuse a malformed cursor.
  if (first && first != range.slots().first) range = RangeScan::From(map, *first, 0);
  const uint32_t partition = map.PartitionOf(range.slots().first);
  if (cursor) args[1] = std::to_string(range.partitions_cursor());
  MultiplyScanCount(args, map.SlotsOf(partition).size() / range.slots().size());
  const std::optional<uint16_t> next =
      NextAskedSlot(services, call.caller, range.slots().last + 1U);
  RunParts(services, {{partition, DeferredOf(std::move(call), range.slots().first)}}, answer,
           [range, next](const std::vector<std::string>& replies) {
             commands::CountedBulks keys(2);
             const std::optional<uint64_t> position = range.Accept(replies[0], keys);
             if (!position) return replies[0];
             const std::optional<uint16_t> slot = *position != 0 ? range.slots().first : next;
             return commands::ScanReply(
                 std::to_string(slot ? RangeScan::CursorOf(*slot, *position) : 0), keys);
           });
}

// Repeating a partial swap cannot complete it, so it starts only if every leader can take part.
std::string_view WhyNoSwap(const Topology& topology) {
  if (!topology.formed) return kClusterDownError;
  for (uint32_t id = 0; id < topology.map.partitions(); ++id) {
    const ClusterNode* leader = topology.Find(topology.partitions[id].leader);
    if (leader == nullptr || !leader->connected) return kClusterDownError;
  }
  return {};
}

void SwapDatabases(Services& services, const PartitionCall& call, const OnOutcome& answer) {
  const std::string_view why = WhyNoSwap(*services.topology());
  if (!why.empty()) return answer(Outcome::Recognize(commands::ErrorReply(why)));
  Deferred swap = DeferredOf(call, /*slot=*/0);
  swap.caller.forwards = true;
  std::vector<CommandPart> parts;
  for (uint32_t partition = 0; partition < services.state.partitions(); ++partition) {
    parts.push_back({partition, swap});
  }
  RunParts(services, std::move(parts), answer,
           [command = swap.command](const std::vector<std::string>& replies) {
             return MergeReplies(*command, replies);
           });
}

// A node without keys answers as an empty one.
std::string ReplyWithoutKeys(const Command& command, int resp_version) {
  if (command.verb() == Verb::kCountKeys) return ":0\r\n";
  if (command.verb() == Verb::kListKeys) return "*0\r\n";
  if (command.verb() == Verb::kPickKey) return resp_version == 3 ? "_\r\n" : "$-1\r\n";
  return "+OK\r\n";
}

}  // namespace

void RunKeyByKey(Services& services, const PartitionCall& call, const OnOutcome& answer) {
  const PartitionCall::Step& step = call.steps.front();
  const std::vector<std::string_view> args = step.views();
  std::vector<CommandPart> parts;
  std::vector<std::vector<size_t>> positions;
  for (KeyPart& part : SplitKeys(*step.command, args, services.state.partition_map)) {
    PartitionCall its = CallOf(*step.command, part.args, step.database, call.caller.resp_version);
    SetCaller(its, call.caller, /*may_span=*/false);
    parts.push_back({part.partition, DeferredOf(std::move(its), /*slot=*/0)});
    positions.push_back(std::move(part.positions));
  }
  RunParts(services, std::move(parts), answer,
           [command = step.command, positions = std::move(positions)](const auto& replies) {
             return JoinReplies(*command, positions, replies);
           });
}

void FanOut(Services& services, PartitionCall call, const OnOutcome& answer) {
  const Command& command = *call.steps.front().command;
  if (command.verb() == Verb::kScanKeys) return Scan(services, std::move(call), answer);
  if (command.verb() == Verb::kSwapDatabases) return SwapDatabases(services, call, answer);
  const std::vector<uint32_t> asked = AskedPartitions(services, call.caller);
  if (asked.empty())
    return answer(Outcome::Replied(ReplyWithoutKeys(command, call.caller.resp_version)));
  std::vector<CommandPart> parts;
  for (const uint32_t partition : asked) {
    parts.push_back({partition, DeferredOf(call, /*slot=*/0)});
  }
  RunParts(services, std::move(parts), answer,
           [&command,
            seed = services.state.monotonic_ns ^ ReadTicks()](std::vector<std::string> replies) {
             // The first reply with a key wins, so RANDOMKEY shuffles them.
             if (command.verb() == Verb::kPickKey)
               std::ranges::shuffle(replies, std::mt19937_64(seed));
             return MergeReplies(command, replies);
           });
}

}  // namespace server
