// CLUSTERSCAN: a SCAN of one range of slots after another. The hash tag in its cursor leads a
// cluster client to the right node.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "discovery/slots.h"
#include "server/api/rerouting.h"
#include "server/call/errors.h"
#include "server/commands/cluster/cluster_commands.h"
#include "server/commands/cluster/own_call.h"
#include "server/commands/keys/scan_cursor.h"

namespace server::commands {
namespace {

// A cursor is "0-{tag}-position". The scan continues with the tag's slot and the later slots of its
// range. See RangeScan for the position.
struct SlotCursor {
  static std::optional<SlotCursor> Parse(std::string_view text) {
    const size_t end = text.find("}-");
    if (!text.starts_with("0-{") || end == std::string_view::npos) return std::nullopt;
    const auto position = base::ParseNumber<uint64_t>(text.substr(end + 2));
    if (!position) return std::nullopt;
    return SlotCursor{std::string(text.substr(0, end + 2)), *position};
  }
  static SlotCursor AtStartOf(uint16_t slot) {
    uint32_t tag = 0;
    while (discovery::SlotOf(std::to_string(tag)) != slot) ++tag;
    return {"0-{" + std::to_string(tag) + "}-", 0};
  }
  uint16_t slot() const { return discovery::SlotOf(prefix); }
  std::string text() const { return prefix + std::to_string(position); }

  std::string prefix;
  uint64_t position = 0;
};

// `scanned` is the reply to SCAN. With `is_alone`, no range follows this one.
std::string FromScanReply(const std::string& scanned, SlotCursor cursor, const RangeScan& range,
                          bool is_alone) {
  CountedBulks keys(2);
  const std::optional<uint64_t> position = range.Accept(scanned, keys);
  if (!position) return scanned;
  cursor.position = *position;
  if (*position != 0) return ScanReply(cursor.text(), keys);
  const auto next = static_cast<uint16_t>(range.slots().last + 1);
  const bool ends = is_alone || next == discovery::kSlots;
  return ScanReply(ends ? "0" : SlotCursor::AtStartOf(next).text(), keys);
}

struct ClusterScanOptions {
  std::optional<uint16_t> slot;
  std::vector<std::string_view> of_scan;
};

// Returns nullopt after an error reply. SCAN checks the values of its own options.
std::optional<ClusterScanOptions> ParseClusterScan(SessionCall& call) {
  ClusterScanOptions options;
  if (call.args.size() % 2 != 0) return call.reply.Fail(kSyntaxError);
  for (size_t i = 2; i < call.args.size(); i += 2) {
    const std::string name = base::ToLower(call.args[i]);
    if (name == "match" || name == "count" || name == "type") {
      options.of_scan.insert(options.of_scan.end(), {call.args[i], call.args[i + 1]});
      continue;
    }
    if (name != "slot") return call.reply.Fail(kSyntaxError);
    if (options.slot) return call.reply.Fail("ERR SLOT option can only be specified once");
    options.slot = ParseSlot(call.args[i + 1]);
    if (!options.slot) return call.reply.Fail(kInvalidSlotError);
  }
  return options;
}

}  // namespace

void ClusterScan(SessionCall& call) {
  if (!RequireCluster(call)) return;
  const std::optional<ClusterScanOptions> options = ParseClusterScan(call);
  if (!options) return;
  // Any node may get the first call, which therefore only says where to begin.
  if (call.args[1] == "0") {
    const SlotCursor first = SlotCursor::AtStartOf(options->slot.value_or(0));
    return call.reply.Raw(ScanReply(first.text(), CountedBulks(2)));
  }
  const std::optional<SlotCursor> cursor = SlotCursor::Parse(call.args[1]);
  if (!cursor) return call.reply.Error("ERR Invalid cursor");
  const uint16_t slot = cursor->slot();
  if (options->slot.value_or(slot) != slot)
    return call.reply.Error("ERR Cursor slot mismatch with SLOT argument");

  std::vector<std::string_view> args = {"scan", "0"};
  args.insert(args.end(), options->of_scan.begin(), options->of_scan.end());
  const auto attempt = [&node = call.node, scan = OwnCallOf(call, args), cursor = *cursor, slot,
                        is_alone = options->slot.has_value()](const OnOutcome& answer) {
    const discovery::PartitionMap& map = node.state.partition_map;
    const RangeScan range = is_alone ? RangeScan(map, {slot, slot}, cursor.position)
                                     : RangeScan::From(map, slot, cursor.position);
    PartitionCall step = scan;
    std::vector<std::string> its_args = scan.steps[0].args.copies();
    its_args[1] = std::to_string(range.partitions_cursor());
    step.steps[0].args = base::PackedStrings(its_args);
    Deferred deferred = DeferredOf(std::move(step), slot);
    deferred.answer = [=](Outcome outcome) {
      outcome.reply = FromScanReply(outcome.reply, cursor, range, is_alone);
      answer(std::move(outcome));
    };
    SubmitByMap(node, map.PartitionOf(slot), std::move(deferred));
  };
  UntilRouted(call.node, attempt, call.session.DeferOutcome());
}

}  // namespace server::commands
