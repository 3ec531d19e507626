#include "server/client/fan_out.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <random>

#include "base/parse_number.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/call/ticks.h"
#include "server/commands/api/rerouting.h"
#include "server/partition/errors.h"
#include "server/partition/partition_call.h"
#include "server/transaction/key_split.h"
#include "server/transaction/merge_replies.h"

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

constexpr int kScanPartitionBits = 14;
static_assert(discovery::kSlots <= 1 << kScanPartitionBits);

// A node that forwards answers for the whole cluster.
std::vector<uint32_t> AskedPartitions(const Services& services, const Caller& caller) {
  const Topology& topology = *services.topology();
  std::vector<uint32_t> asked;
  for (uint32_t id = 0; id < services.state.partitions() && id < topology.partitions.size(); ++id) {
    const bool led = topology.partitions[id].leader == topology.self;
    if (led || caller.IsForwarded(services.settings().forwards())) asked.push_back(id);
  }
  return asked;
}

std::string ScanReply(uint64_t cursor, std::string_view elements) {
  const std::string digits = std::to_string(cursor);
  return "*2\r\n$" + std::to_string(digits.size()) + "\r\n" + digits + "\r\n" +
         std::string(elements);
}

// Takes a partition's reply apart and puts the cluster's cursor in.
std::string RewriteScanReply(std::string_view reply, uint32_t partition,
                             const std::vector<uint32_t>& asked, uint32_t partitions) {
  if (!reply.starts_with("*2\r\n$")) return std::string(reply);  // An error.
  std::string_view rest = reply.substr(4);
  rest.remove_prefix(rest.find("\r\n") + 2);
  const size_t end = rest.find("\r\n");
  const uint64_t inner = base::ParseNumber<uint64_t>(rest.substr(0, end)).value_or(0);
  const std::string_view elements = rest.substr(end + 2);
  if (inner != 0) return ScanReply(ScanCursor{inner, partition}.Encode(partitions), elements);
  for (const uint32_t next : asked) {
    if (next > partition) return ScanReply(next, elements);
  }
  return ScanReply(0, elements);
}

void Scan(Services& services, PartitionCall call, const OnOutcome& answer) {
  std::vector<std::string>& args = call.steps.front().args;
  const std::vector<uint32_t> asked = AskedPartitions(services, call.caller);
  const uint32_t partitions = services.state.partitions();
  const std::optional<uint64_t> cursor = commands::ParseCursor(args[1]);
  const ScanCursor at = ScanCursor::Decode(cursor.value_or(0), partitions);
  // A partition that moved away is skipped: its keys are the new leader's.
  uint32_t partition = partitions;
  for (const uint32_t id : asked) {
    if (id >= at.partition) {
      partition = id;
      break;
    }
  }
  if (cursor && partition == partitions) return answer(Outcome::Replied(ScanReply(0, "*0\r\n")));
  if (cursor) args[1] = std::to_string(partition == at.partition ? at.inner : 0);
  if (partition == partitions) partition = 0;  // Any partition can refuse the malformed cursor.
  RunParts(services, {{partition, DeferredOf(std::move(call), /*slot=*/0)}}, answer,
           [partition, asked, partitions](const std::vector<std::string>& replies) {
             return RewriteScanReply(replies[0], partition, asked, partitions);
           });
}

// Repeating a partial swap cannot complete it, so it starts only if every leader can take part.
std::string_view WhyNoSwap(const Topology& topology) {
  if (!topology.formed) return kClusterDownError;
  for (const PartitionPlacement& placement : topology.partitions) {
    const ClusterNode* leader = topology.Find(placement.leader);
    if (leader == nullptr || !leader->connected) return kClusterDownError;
    if (leader->call_format < 2) return "ERR SWAPDB is not possible until all nodes are upgraded";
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

// A cursor is position * partitions + partition. The position is the inner cursor without its low
// bits, which are 0 in any table of fewer than 2^38 buckets. Its lowest bit is set, which tells it
// from the whole inner cursor that 0.1.0 puts there, so that a scan outlasts an upgrade.
uint64_t ScanCursor::Encode(uint32_t partitions) const {
  return (inner >> kScanPartitionBits | 1) * partitions + partition;
}

ScanCursor ScanCursor::Decode(uint64_t cursor, uint32_t partitions) {
  const uint64_t position = cursor / partitions;
  return {.inner = position % 2 == 0 ? position : (position - 1) << kScanPartitionBits,
          .partition = static_cast<uint32_t>(cursor % partitions)};
}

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
