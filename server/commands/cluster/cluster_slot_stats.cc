// CLUSTER SLOT-STATS. It counts the keys when it is asked, so that commands pay nothing for it.
#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "discovery/slots.h"
#include "server/api/scatter.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/cluster/cluster_commands.h"
#include "server/partition/execution/partition.h"
#include "storage/keyspace/slot_index.h"

namespace server::commands {
namespace {

struct SlotStatsQuery {
  enum class Order { kBySlot, kDescending, kAscending };

  uint16_t first = 0;
  uint16_t last = discovery::kSlots - 1;
  Order order = Order::kBySlot;
  size_t limit = discovery::kSlots;
};

// These two return an error, or nothing.
std::string ParseSlotsRange(std::span<const std::string_view> args, SlotStatsQuery& query) {
  const std::optional<uint16_t> first = ParseSlot(args[0]);
  const std::optional<uint16_t> last = ParseSlot(args[1]);
  if (!first || !last) return std::string(kInvalidSlotError);
  if (*first > *last) {
    return "ERR Start slot number " + std::to_string(*first) + " is greater than end slot number " +
           std::to_string(*last);
  }
  query = {.first = *first, .last = *last};
  return {};
}

std::string ParseOrderBy(std::span<const std::string_view> args, SlotStatsQuery& query) {
  if (!EqualsIgnoreCase(args[0], "key-count"))
    return "ERR Unrecognized sort metric for ORDERBY. Only KEY-COUNT is measured.";
  query = {.order = SlotStatsQuery::Order::kDescending, .limit = 16};
  int limits = 0;
  int orders = 0;
  for (size_t i = 1; i < args.size(); ++i) {
    const std::string option = base::ToLower(args[i]);
    if (option == "limit" && i + 1 < args.size()) {
      const int64_t limit = ParseInteger(args[++i]).value_or(0);
      if (limit < 1 || limit > discovery::kSlots)
        return "ERR Limit has to lie in between 1 and 16384 (maximum number of slots).";
      query.limit = static_cast<size_t>(limit);
      ++limits;
    } else if (option == "asc" || option == "desc") {
      if (option == "asc") query.order = SlotStatsQuery::Order::kAscending;
      ++orders;
    } else {
      return std::string(kSyntaxError);
    }
  }
  return limits > 1 || orders > 1 ? "ERR Multiple filters of the same type are disallowed." : "";
}

std::string SlotStatsReply(const SlotStatsQuery& query, std::vector<uint16_t> slots,
                           const std::vector<int64_t>& counts, int resp_version) {
  if (query.order != SlotStatsQuery::Order::kBySlot) {
    const int sign = query.order == SlotStatsQuery::Order::kAscending ? 1 : -1;
    std::ranges::sort(slots, {},
                      [&](uint16_t slot) { return std::pair(sign * counts[slot], slot); });
  }
  slots.resize(std::min(slots.size(), query.limit));
  std::string out;
  resp::Writer reply(out, resp_version);
  reply.Array(slots.size());
  for (const uint16_t slot : slots) {
    reply.Array(2);
    reply.Integer(slot);
    reply.Map(1);
    reply.Bulk("key-count");
    reply.Integer(counts[slot]);
  }
  return out;
}

constexpr Command kCountSlots = {"cluster|slot-stats", 1, kRead, {}, nullptr, nullptr, "", "", ""};

// Counts the keys of one partition in steps.
struct SlotStatsWalk {
  void Advance(const storage::Keyspace& keyspace, std::vector<int64_t>& counts) {
    const uint64_t first_hash = storage::Database::HashAt(cursor);  // A scan may repeat keys.
    cursor = keyspace.database(database).Scan(
        cursor, storage::SlotIndex::kStepKeys, [&](const storage::ItemHead& item) {
          if (!item.hidden() && !keyspace.IsForeign(item.key()) &&
              keyspace.Hash(item.key()).hash >= first_hash)
            ++counts[discovery::SlotOf(item.key())];
        });
    if (cursor != 0) return;
    const auto used = keyspace.databases_in_use();
    const auto next = std::ranges::upper_bound(used, database);
    done = next == used.end();
    if (!done) database = *next;
  }

  int database = 0;
  uint64_t cursor = 0;
  bool done = false;
};

// As with COUNTKEYSINSLOT, a node reports the slots that it leads.
class SlotCounting final : public Scatter<> {
 public:
  SlotCounting(SessionCall& call, const SlotStatsQuery& query)
      : Scatter(call.node),
        state_(call.node.state),
        query_(query),
        version_(call.reply.version()) {}

 private:
  std::vector<uint32_t> Begin() override {
    counts_ = std::make_shared<std::vector<int64_t>>(discovery::kSlots);
    slots_.clear();
    std::set<uint32_t> partitions;
    for (uint16_t slot = query_.first; slot <= query_.last; ++slot) {
      if (!state_.Leads(map().PartitionOf(slot))) continue;
      slots_.push_back(slot);
      partitions.insert(map().PartitionOf(slot));
    }
    walks_ = std::make_shared<std::vector<SlotStatsWalk>>(partitions.size());
    return {partitions.begin(), partitions.end()};
  }
  Deferred Ask(const Step& step) override {
    Deferred count;
    count.command = &kCountSlots;
    count.caller.stale = true;  // Leadership may have just moved.
    count.slot = map().FirstSlot(step.partition);
    count.run = [all = counts_, walks = walks_, index = step.index](Partition& on, std::string&) {
      (*walks)[index].Advance(on.keyspace(), *all);
      return Gate{};
    };
    return count;
  }
  Next Take(const Step& step, std::string) override {
    RenewDeadline();
    return (*walks_)[step.index].done ? Next() : Next(step.cursor);
  }
  void EndRound() override {
    Answer(Outcome::Replied(SlotStatsReply(query_, std::move(slots_), *counts_, version_)));
  }

  const ShardState& state_;
  const SlotStatsQuery query_;
  const int version_;
  std::vector<uint16_t> slots_;
  // Each partition's thread writes only the counts of its own slots.
  std::shared_ptr<std::vector<int64_t>> counts_;
  std::shared_ptr<std::vector<SlotStatsWalk>> walks_;  // By Step::index.
};

}  // namespace

void ClusterSlotStats(SessionCall& call) {
  if (!RequireCluster(call)) return;
  SlotStatsQuery query;
  std::string error = "ERR unknown subcommand or wrong number of arguments for '" +
                      std::string(call.args[1]) + "'. Try CLUSTER HELP.";
  if (EqualsIgnoreCase(call.args[2], "slotsrange") && call.args.size() == 5)
    error = ParseSlotsRange(call.args.subspan(3), query);
  if (EqualsIgnoreCase(call.args[2], "orderby")) error = ParseOrderBy(call.args.subspan(3), query);
  if (!error.empty()) return call.reply.Error(error);
  std::make_shared<SlotCounting>(call, query)->Run(call.session.DeferOutcome());
}

}  // namespace server::commands
