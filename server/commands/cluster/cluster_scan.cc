// CLUSTERSCAN: a SCAN of one partition after another. The hash tag in its cursor leads a cluster
// client to the right node.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "discovery/slots.h"
#include "resp/reply_size.h"
#include "server/call/errors.h"
#include "server/commands/api/services.h"
#include "server/commands/cluster/cluster_commands.h"
#include "server/commands/scan_options.h"

namespace server::commands {
namespace {

// A cursor is "0-{tag}-position". The scan continues with the tag's slot and the later slots of its
// partition. All replicas order their keys alike, so the position outlasts a failover.
struct SlotCursor {
  static std::optional<SlotCursor> Parse(std::string_view text) {
    const size_t end = text.find("}-");
    if (!text.starts_with("0-{") || end == std::string_view::npos) return std::nullopt;
    const std::string_view position = text.substr(end + 2);
    if (!base::ParseNumber<uint64_t>(position)) return std::nullopt;
    return SlotCursor{std::string(text.substr(0, end + 2)), std::string(position)};
  }
  static SlotCursor AtStartOf(uint16_t slot) {
    uint32_t tag = 0;
    while (discovery::SlotOf(std::to_string(tag)) != slot) ++tag;
    return {"0-{" + std::to_string(tag) + "}-", "0"};
  }
  uint16_t slot() const { return discovery::SlotOf(prefix); }
  std::string text() const { return prefix + position; }

  std::string prefix;
  std::string position;
};

// Removes a bulk string from the front of this server's own reply.
std::string_view TakeScanBulk(std::string_view& reply) {
  const std::string_view whole = reply.substr(0, resp::ReplySize(reply));
  reply.remove_prefix(whole.size());
  const size_t begin = whole.find('\n') + 1;
  return whole.substr(begin, whole.size() - begin - 2);
}

std::string ClusterScanReply(std::string_view cursor, const CountedBulks& keys) {
  std::string reply;
  resp::Writer writer(reply, 2);
  writer.Array(2);
  writer.Bulk(cursor);
  keys.SendTo(writer);
  return reply;
}

// `scanned` is the reply to SCAN. With `ends`, no slot follows `last_slot`.
std::string FromScanReply(std::string_view scanned, SlotCursor cursor, uint16_t last_slot,
                          bool ends) {
  constexpr std::string_view kPair = "*2\r\n";
  if (!scanned.starts_with(kPair)) return std::string(scanned);  // An error.
  scanned.remove_prefix(kPair.size());
  cursor.position = TakeScanBulk(scanned);
  scanned.remove_prefix(scanned.find('\n') + 1);
  const uint16_t first_slot = cursor.slot();
  CountedBulks keys(2);
  while (!scanned.empty()) {
    const std::string_view key = TakeScanBulk(scanned);
    const uint16_t slot = discovery::SlotOf(key);
    if (slot >= first_slot && slot <= last_slot) keys.Add(key);
  }
  if (cursor.position != "0") return ClusterScanReply(cursor.text(), keys);
  return ClusterScanReply(
      ends ? "0" : SlotCursor::AtStartOf(static_cast<uint16_t>(last_slot + 1)).text(), keys);
}

struct ClusterScanOptions {
  std::optional<uint16_t> slot;
  std::vector<std::string_view> of_scan;
};

// Returns nullopt after an error reply. SCAN checks the values of its own options.
std::optional<ClusterScanOptions> ParseClusterScan(SessionCall& call) {
  ClusterScanOptions options;
  const auto fail = [&](std::string_view error) {
    call.reply.Error(error);
    return std::nullopt;
  };
  if (call.args.size() % 2 != 0) return fail(kSyntaxError);
  for (size_t i = 2; i < call.args.size(); i += 2) {
    const std::string name = base::ToLower(call.args[i]);
    if (name == "match" || name == "count" || name == "type") {
      options.of_scan.insert(options.of_scan.end(), {call.args[i], call.args[i + 1]});
      continue;
    }
    if (name != "slot") return fail(kSyntaxError);
    if (options.slot) return fail("ERR SLOT option can only be specified once");
    options.slot = ParseSlot(call.args[i + 1]);
    if (!options.slot) return fail(kInvalidSlotError);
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
    return call.reply.Raw(ClusterScanReply(first.text(), CountedBulks(2)));
  }
  const std::optional<SlotCursor> cursor = SlotCursor::Parse(call.args[1]);
  if (!cursor) return call.reply.Error("ERR Invalid cursor");
  const uint16_t slot = cursor->slot();
  if (options->slot.value_or(slot) != slot)
    return call.reply.Error("ERR Cursor slot mismatch with SLOT argument");

  const discovery::PartitionMap& map = call.node.state.partition_map;
  const uint16_t last_slot = options->slot.value_or(map.LastSlot(map.PartitionOf(slot)));
  const bool ends = options->slot || last_slot + 1 == discovery::kSlots;
  std::vector<std::string_view> args = {"scan", cursor->position};
  args.insert(args.end(), options->of_scan.begin(), options->of_scan.end());
  SubmitToSlot(call, slot, args,
               [answer = call.session.Defer(), cursor, last_slot, ends](const std::string& reply) {
                 answer(FromScanReply(reply, *cursor, last_slot, ends));
               });
}

}  // namespace server::commands
