#include "server/client/fan_out.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <random>

#include "resp/memory_errors.h"
#include "server/api/scatter.h"
#include "server/call/numbers.h"
#include "server/call/ticks.h"
#include "server/client/keyspace_coverage.h"
#include "server/commands/keys/scan_cursor.h"
#include "server/partition/execution/partition_call.h"
#include "server/transaction/coordinator/key_split.h"
#include "server/transaction/coordinator/merge_replies.h"

namespace server {
namespace {

// How a command runs under the current map.
struct CommandParts {
  std::vector<uint32_t> partitions = {};
  std::vector<PartitionCall> calls = {};  // One for each partition. Empty: all get the client's.
  uint16_t slot = 0;                      // For MOVED.
  std::function<std::string(std::vector<std::string>& replies)> join = {};  // Null: MergeReplies.
  bool forwards = false;                                                    // In any view.
};

class CommandScatter final : public Scatter<> {
 public:
  using Split = std::function<CommandParts(const Services&, const PartitionCall&)>;
  CommandScatter(Services& services, PartitionCall call, Split split)
      : Scatter(services), services_(services), call_(std::move(call)), split_(std::move(split)) {}

 private:
  std::vector<uint32_t> Begin() override {
    parts_ = split_(services_, call_);
    replies_.assign(parts_.partitions.size(), {});
    failures_.clear();
    reply_bytes_ = 0;
    return std::move(parts_.partitions);
  }
  Deferred Ask(const Step& step) override {
    Deferred part =
        parts_.calls.empty() ? Wrap(step, call_) : Wrap(step, std::move(parts_.calls[step.index]));
    part.slot = parts_.slot;
    if (part.command->verb() == Verb::kSwapDatabases || parts_.forwards)
      part.caller.forwards = true;
    return part;
  }
  Next Take(const Step& step, std::string reply) override {
    reply_bytes_ += reply.size();
    // Merging copies the replies twice. Only those of reads are large.
    if (base::MayAllocate(services_.state.memory, base::MemoryUse::kWork, 2 * reply_bytes_)) {
      replies_[step.index] = std::move(reply);
    } else {
      OnFailure(Outcome::Replied(std::string(resp::kRefusedReply)));
    }
    return std::nullopt;
  }
  void OnFailure(Outcome error) override { failures_.push_back(std::move(error)); }
  void EndRound() override {
    const Command& command = *call_.steps.front().command;
    if (!failures_.empty()) return Answer(MergeFailures(command, failures_, replies_.size()));
    Answer(Outcome::Replied(parts_.join ? parts_.join(replies_) : MergeReplies(command, replies_)));
  }

  const Services& services_;
  const PartitionCall call_;
  const Split split_;
  CommandParts parts_;
  std::vector<std::string> replies_;
  size_t reply_bytes_ = 0;
  std::vector<Outcome> failures_;
};

// Skips the slots of other leaders.
std::optional<uint16_t> NextAskedSlot(const Services& services, const KeyspaceCoverage& coverage,
                                      uint32_t from) {
  const discovery::PartitionMap& map = services.state.partition_map;
  while (from < discovery::kSlots) {
    const auto slot = static_cast<uint16_t>(from);
    if (coverage.Covers(services.state, map.PartitionOf(slot))) return slot;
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

CommandParts SplitScan(const Services& services, const KeyspaceCoverage& coverage,
                       const PartitionCall& call) {
  using commands::RangeScan;
  std::vector<PartitionCall> calls(1, call);
  std::vector<std::string> args = call.steps.front().args.copies();
  const discovery::PartitionMap& map = services.state.partition_map;
  const std::optional<uint64_t> cursor = commands::ParseCursor(args[1]);
  RangeScan range = RangeScan::At(map, cursor.value_or(0));
  const std::optional<uint16_t> first = NextAskedSlot(services, coverage, range.slots().first);
  if (cursor && !first)
    return {
        .join = [](const auto&) { return commands::ScanReply("0", commands::CountedBulks(2)); }};
  // Any partition can refuse a malformed cursor.
  if (first && first != range.slots().first) range = RangeScan::From(map, *first, 0);
  const uint32_t partition = map.PartitionOf(range.slots().first);
  if (cursor) args[1] = std::to_string(range.partitions_cursor());
  MultiplyScanCount(args, map.SlotsOf(partition).size() / range.slots().size());
  calls[0].steps.front().args = base::PackedStrings(args);
  const std::optional<uint16_t> next = NextAskedSlot(services, coverage, range.slots().last + 1U);
  const auto join = [range, next](const std::vector<std::string>& replies) {
    commands::CountedBulks keys(2);
    const std::optional<uint64_t> position = range.Accept(replies[0], keys);
    if (!position) return replies[0];
    const std::optional<uint16_t> slot = *position != 0 ? range.slots().first : next;
    return commands::ScanReply(std::to_string(slot ? range.CursorOf(*slot, *position) : 0), keys);
  };
  return {{partition}, std::move(calls), range.slots().first, join};
}

// Repeating a partial swap cannot complete it, so it starts only if every leader can take part.
bool MaySwap(const Topology& topology) {
  for (uint32_t id = 0; topology.formed && id < topology.map.partitions(); ++id) {
    const ClusterNode* leader = topology.Find(topology.partitions[id].leader);
    if (leader == nullptr || !leader->connected) return false;
  }
  return topology.formed;
}

// A node without keys answers as an empty one.
std::string ReplyWithoutKeys(const Command& command, int resp_version) {
  if (command.verb() == Verb::kCountKeys) return ":0\r\n";
  if (command.verb() == Verb::kListKeys) return "*0\r\n";
  if (command.verb() == Verb::kPickKey) return resp_version == 3 ? "_\r\n" : "$-1\r\n";
  return "+OK\r\n";
}

CommandParts SplitByKey(const Services& services, const PartitionCall& call) {
  const PartitionCall::Step& step = call.steps.front();
  const std::vector<std::string_view> args = step.views();
  CommandParts parts;
  std::vector<std::vector<size_t>> positions;
  for (KeyPart& part : SplitKeys(*step.command, args, services.state.partition_map)) {
    parts.partitions.push_back(part.partition);
    parts.calls.push_back(CallOf(*step.command, part.args, step.database, /*resp_version=*/2));
    SetCaller(parts.calls.back(), call.caller, /*may_span=*/false);
    positions.push_back(std::move(part.positions));
  }
  parts.join = std::bind_front(JoinReplies, std::cref(*step.command), std::move(positions));
  return parts;
}

CommandParts SplitKeyspace(const Services& services, const KeyspaceCoverage& coverage,
                           const PartitionCall& call) {
  const Command& command = *call.steps.front().command;
  if (command.verb() == Verb::kScanKeys) return SplitScan(services, coverage, call);
  CommandParts parts;
  for (uint32_t id = 0; id < services.state.partitions(); ++id) {
    if (command.verb() == Verb::kSwapDatabases || coverage.Covers(services.state, id))
      parts.partitions.push_back(id);
  }
  if (command.verb() == Verb::kPickKey)  // The first reply with a key wins.
    std::ranges::shuffle(parts.partitions,
                         std::mt19937_64(services.state.monotonic_ns ^ ReadTicks()));
  if (parts.partitions.empty())
    parts.join = [&](const auto&) { return ReplyWithoutKeys(command, call.caller.resp_version); };
  return parts;
}

}  // namespace

void RunKeyByKey(Services& services, PartitionCall call, const OnOutcome& answer) {
  std::make_shared<CommandScatter>(services, std::move(call), SplitByKey)->Run(answer);
}

void FanOut(Services& services, const Session& session, PartitionCall call,
            const OnOutcome& answer) {
  const Verb verb = call.steps.front().command->verb();
  if (verb == Verb::kSwapDatabases && !MaySwap(*services.topology()))
    return answer(Outcome::Of(Outcome::Status::kNoLeader));
  const KeyspaceCoverage coverage(services.state, session, verb,
                                  call.caller.IsForwarded(services.settings().forwards()));
  const auto split = [coverage](const Services& node, const PartitionCall& whole) {
    CommandParts parts = SplitKeyspace(node, coverage, whole);
    parts.forwards = coverage.forwards();
    return parts;
  };
  std::make_shared<CommandScatter>(services, std::move(call), split)->Run(answer);
}

}  // namespace server
