#include "server/commands/observing/key_reports.h"

#include <algorithm>
#include <cmath>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/memory_budget.h"
#include "discovery/slots.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/observing/gather_keys.h"
#include "server/commands/observing/memory.h"
#include "server/commands/overview/overview_api.h"
#include "server/platform/config/settings.h"

namespace server::commands {
namespace {

using KeyReportWriter = std::function<void(const ClusterKeyReport&, resp::Writer&)>;
using TrackingAction = ReportRequest::Action;

void ReplyWithKeyReport(SessionCall& call, Topic topic, KeyReportWriter write) {
  constexpr size_t kBytesPerPeer = 128 << 10;  // Its report is held until all have answered.
  auto memory =
      std::make_shared<base::Reservation>(call.node.state.memory, base::MemoryUse::kUpkeep);
  const size_t peers = std::max<size_t>(call.node.topology()->nodes.size(), 1) - 1;
  if (!memory->Cover(kBytesPerPeer * peers)) return call.reply.Error(kNoMemoryForCommand);
  GatherKeyReport(call.node, {topic},
                  [memory, write = std::move(write), answer = call.session.Defer(),
                   version = call.reply.version(), user = call.session.login.rights,
                   command = &call.command](ClusterKeyReport report) {
                    HideForbiddenNames(user.get(), *command, report.sum);
                    std::string out;
                    resp::Writer reply(out, version);
                    write(report, reply);
                    answer(std::move(out));
                  });
}

void WriteFigure(std::string_view name, double figure, resp::Writer& reply) {
  reply.Bulk(name);
  reply.Integer(std::llround(figure));
}

void WriteRatio(std::string_view name, double part, double whole, resp::Writer& reply) {
  constexpr double kSteps = 1e4;
  reply.Bulk(name);
  reply.Double(whole > 0 ? std::round(part / whole * kSteps) / kSteps : 0);
}

void WriteMissingNodes(const ClusterKeyReport& report, resp::Writer& reply) {
  reply.Bulk("missing-nodes");
  reply.Array(report.missing_nodes.size());
  for (const std::string& name : report.missing_nodes) reply.Bulk(name);
}

// Opens the map of a CACHE.REPORT, whose caller writes `fields` more.
void BeginKeyReport(const ClusterKeyReport& report, size_t fields, resp::Writer& reply) {
  reply.Map(3 + fields);
  WriteFigure("complete", report.is_complete ? 1 : 0, reply);
  WriteFigure("nodes", static_cast<double>(report.nodes), reply);
  WriteMissingNodes(report, reply);
}

template <typename Row>
std::span<const Row> FirstRows(const std::vector<Row>& rows, size_t count) {
  return std::span(rows).first(std::min(count, rows.size()));
}

void WriteKeyName(const Tally& row, resp::Writer& reply) {
  reply.Bulk("key");
  reply.Bulk(row.name);
  WriteFigure("db", row.database, reply);
}

void WriteKeysSampled(const KeyReport& report, resp::Writer& reply) {
  WriteFigure("total-keys", report.keys, reply);
  WriteFigure("sampled-keys", report.sampled_keys, reply);
}

struct SpanningFields {
  std::string_view list;
  std::string_view name;
  std::string_view calls;
};

void WriteTogether(const std::vector<discovery::HomeRule>& rules, resp::Writer& reply) {
  reply.Bulk("together");
  reply.Array(rules.size());
  for (const discovery::HomeRule& rule : rules) {
    reply.Map(2);
    reply.Bulk("pattern");
    reply.Bulk(rule.pattern);
    reply.Bulk("state");
    const std::string_view unfinished = rule.leaves ? "spreading" : "gathering";
    reply.Bulk(rule.is_complete() ? "together" : unfinished);
  }
}

void WriteSpanningRows(const SpanningFields& fields, std::span<const SpanningTally> rows,
                       double all_steps, resp::Writer& reply) {
  reply.Bulk(fields.list);
  reply.Array(rows.size());
  for (const SpanningTally& row : rows) {
    reply.Map(6);
    reply.Bulk(fields.name);
    reply.Bulk(row.name);
    WriteFigure(fields.calls, row.calls, reply);
    WriteRatio("per-second", row.per_second, 1, reply);
    WriteRatio("mean-steps", row.rank, row.calls, reply);
    WriteRatio("mean-ms", row.ms, row.calls, reply);
    WriteRatio("share", std::min(row.rank, all_steps), all_steps, reply);
  }
}

std::optional<int64_t> IntegerWithin(std::string_view text, int64_t min, int64_t max) {
  const std::optional<int64_t> number = ParseInteger(text);
  return number && *number >= min && *number <= max ? number : std::nullopt;
}

constexpr std::string_view kRowCountError = "ERR COUNT must be between 1 and 64";

// Returns nullopt after an error reply.
std::optional<size_t> ParseRowCount(SessionCall& call) {
  if (call.args.size() == 2) return 10;
  if (call.args.size() != 4 || !EqualsIgnoreCase(call.args[2], "count"))
    return call.reply.Fail(kSyntaxError);
  const std::optional<int64_t> count = IntegerWithin(call.args[3], 1, KeyReport::kRowsMax);
  if (count) return static_cast<size_t>(*count);
  return call.reply.Fail(kRowCountError);
}

// Reads the arguments of HOTKEYS START. Each step returns an error, or an empty text.
class TrackingParser {
 public:
  explicit TrackingParser(const SessionCall& call)
      : rest_(call.args.subspan(2)), has_slots_(call.sees_cluster()) {}

  std::expected<TrackingOptions, std::string_view> Parse() {
    std::string_view error = TakeMetrics();
    while (error.empty() && !rest_.empty()) error = TakeOption();
    if (!error.empty()) return std::unexpected(error);
    return options_;
  }

 private:
  std::string_view Take() { return std::exchange(rest_, rest_.subspan(1)).front(); }

  // As in Redis, an unknown metric is ignored beside a known one.
  std::string_view TakeMetrics() {
    if (rest_.size() < 2 || !EqualsIgnoreCase(Take(), "metrics"))
      return "ERR METRICS parameter is required";
    const std::optional<int64_t> count = IntegerWithin(Take(), 1, 2);
    if (!count) return "ERR METRICS count must be > 0 and <= 2";
    for (int64_t i = 0; i < *count; ++i) {
      if (rest_.empty()) return "ERR METRICS count does not match number of metric types provided";
      const std::string_view metric = Take();
      if (EqualsIgnoreCase(metric, "cpu") && std::exchange(options_.by_cpu, true))
        return "ERR METRICS CPU defined more than once!";
      if (EqualsIgnoreCase(metric, "net") && std::exchange(options_.by_net, true))
        return "ERR METRICS NET defined more than once!";
    }
    if (options_.by_cpu || options_.by_net) return {};
    return "ERR METRICS no valid metrics passed. Supported: CPU|NET";
  }

  std::string_view TakeOption() {
    if (rest_.size() < 2) return kSyntaxError;
    const std::string_view name = Take();
    if (EqualsIgnoreCase(name, "slots")) return TakeSlots();
    const std::string_view value = Take();
    if (EqualsIgnoreCase(name, "count")) {
      options_.count =
          static_cast<uint32_t>(IntegerWithin(value, 1, KeyReport::kRowsMax).value_or(0));
      return options_.count == 0 ? kRowCountError : "";
    }
    if (EqualsIgnoreCase(name, "duration")) {
      options_.duration_ms = 1000 * IntegerWithin(value, 1, 1'000'000).value_or(0);
      return options_.duration_ms == 0 ? "ERR DURATION must be between 1 and 1000000" : "";
    }
    if (!EqualsIgnoreCase(name, "sample")) return kSyntaxError;
    options_.sample_ratio = static_cast<uint32_t>(IntegerWithin(value, 1, INT32_MAX).value_or(0));
    return options_.sample_ratio == 0 ? "ERR SAMPLE ratio must be positive" : "";
  }

  std::string_view TakeSlots() {
    std::vector<uint16_t>& slots = options_.slots;
    if (!has_slots_) return "ERR SLOTS parameter cannot be used in non-cluster mode";
    if (!slots.empty()) return "ERR SLOTS parameter already specified";
    const std::optional<int64_t> count = IntegerWithin(Take(), 1, discovery::kSlots);
    if (!count) return "ERR SLOTS count must be between 1 and 16384";
    if (*count > std::ssize(rest_)) return "ERR not enough slot numbers provided";
    while (std::ssize(slots) < *count) {
      const std::optional<int64_t> slot = IntegerWithin(Take(), 0, discovery::kSlots - 1);
      if (!slot) return "ERR Invalid or out of range slot";
      slots.push_back(static_cast<uint16_t>(*slot));
    }
    std::ranges::sort(slots);
    return std::ranges::adjacent_find(slots) != slots.end() ? "ERR duplicate slot number" : "";
  }

  std::span<const std::string_view> rest_;
  const bool has_slots_;
  TrackingOptions options_;
};

// A range of one slot has one element.
void WriteSelectedSlots(const std::vector<uint16_t>& slots, resp::Writer& reply) {
  std::vector<std::pair<int, int>> ranges;
  if (slots.empty()) ranges.emplace_back(0, discovery::kSlots - 1);
  for (const uint16_t slot : slots) {
    if (ranges.empty() || ranges.back().second + 1 != slot) ranges.emplace_back(slot, slot);
    ranges.back().second = slot;
  }
  reply.Bulk("selected-slots");
  reply.Array(ranges.size());
  for (const auto& [first, last] : ranges) {
    reply.Array(first == last ? 1 : 2);
    reply.Integer(first);
    if (first != last) reply.Integer(last);
  }
}

void WriteCostliest(std::string_view name, std::span<const Tally> rows, resp::Writer& reply) {
  reply.Bulk(name);
  reply.Array(2 * rows.size());
  for (const Tally& row : rows) {
    reply.Bulk(row.name);
    reply.Integer(std::llround(row.rank));
  }
}

void WriteTracking(const ClusterKeyReport& report, resp::Writer& reply) {
  if (!report.sum.tracking) return reply.Null();
  const TrackingResult& result = *report.sum.tracking;
  const TrackingOptions& options = result.options;
  const bool selects = !options.slots.empty();
  const bool samples = selects && options.sample_ratio > 1;
  const bool is_partial = !report.missing_nodes.empty();
  reply.Array(1);
  reply.Map(size_t{7} + (selects ? 2 : 0) + (samples ? 2 : 0) + (options.by_cpu ? 3 : 0) +
            (options.by_net ? 2 : 0) + (is_partial ? 1 : 0));
  WriteFigure("tracking-active", result.active ? 1 : 0, reply);
  WriteFigure("sample-ratio", options.sample_ratio, reply);
  WriteSelectedSlots(options.slots, reply);
  if (samples) WriteFigure("sampled-commands-selected-slots-us", result.sampled.micros, reply);
  if (selects) WriteFigure("all-commands-selected-slots-us", result.selected.micros, reply);
  WriteFigure("all-commands-all-slots-us", result.all.micros, reply);
  if (samples)
    WriteFigure("net-bytes-sampled-commands-selected-slots", result.sampled.bytes, reply);
  if (selects) WriteFigure("net-bytes-all-commands-selected-slots", result.selected.bytes, reply);
  WriteFigure("net-bytes-all-commands-all-slots", result.all.bytes, reply);
  WriteFigure("collection-start-time-unix-ms", static_cast<double>(options.start_ms), reply);
  WriteFigure("collection-duration-ms", static_cast<double>(result.elapsed_ms), reply);
  if (options.by_cpu) WriteFigure("total-cpu-time-user-ms", result.user_ms, reply);
  if (options.by_cpu) WriteFigure("total-cpu-time-sys-ms", result.system_ms, reply);
  if (options.by_net) WriteFigure("total-net-bytes", result.sampled.bytes, reply);
  if (options.by_cpu)
    WriteCostliest("by-cpu-time-us", FirstRows(result.by_cpu, options.count), reply);
  if (options.by_net)
    WriteCostliest("by-net-bytes", FirstRows(result.by_net, options.count), reply);
  if (is_partial) WriteMissingNodes(report, reply);
}

// A node that misses the start is named in the result. One that misses the end goes on measuring.
std::string TrackingOutcome(TrackingAction action, const ClusterKeyReport& after) {
  if (action == TrackingAction::kStartTracking || after.silent_nodes == 0) return OkReply();
  return ErrorReply("ERR done only on the nodes that answered; repeat it when the other " +
                    std::to_string(after.silent_nodes) + " are back");
}

// Asks all nodes for their session, and then has them act on it. `decide` may complete the request,
// or return a reply instead.
using TrackingDecision =
    std::function<std::string(const std::optional<TrackingResult>& session, ReportRequest& next)>;

void ChangeTracking(SessionCall& call, TrackingAction action, TrackingDecision decide) {
  GatherKeyReport(call.node, {Topic::kTracking},
                  [&node = call.node, action, decide = std::move(decide),
                   answer = call.session.Defer()](const ClusterKeyReport& report) {
                    ReportRequest next{Topic::kTracking, action};
                    std::string instead = decide(report.sum.tracking, next);
                    if (!instead.empty()) return answer(std::move(instead));
                    GatherKeyReport(node, next, [answer, action](const ClusterKeyReport& after) {
                      answer(TrackingOutcome(action, after));
                    });
                  });
}

// The other nodes are taken to be like this one.
void WriteLimitCurve(const MissEstimate& estimate, const overview::MemoryLimit& limit,
                     std::string_view ratio, resp::Writer& reply) {
  reply.Bulk("limit");
  if (limit.setting.empty() || !estimate.has_curve()) return reply.Null();
  reply.Map(4);
  reply.Bulk("setting");
  reply.Bulk(limit.setting);
  WriteFigure("bytes", static_cast<double>(limit.bytes), reply);
  WriteFigure("may-begin-compressing", limit.may_begin_compressing ? 1 : 0, reply);
  reply.Bulk("curve");
  reply.Array(kSizeFactors.size());
  for (size_t i = 0; i < kSizeFactors.size(); ++i) {
    reply.Map(3);
    WriteRatio("size", kSizeFactors[i], 1, reply);
    WriteFigure("bytes", kSizeFactors[i] * static_cast<double>(limit.bytes), reply);
    WriteRatio(ratio, estimate.MissesAt(limit.room[i]), estimate.lookups, reply);
  }
}

void ReportCurve(SessionCall& call, Topic topic, std::string_view ratio) {
  if (RefuseIfSizesAreHidden(call)) return;
  // With tiering, memory decides what is read from disk, and not what misses.
  const bool is_tiered = call.node.settings().tiering == TieringMode::kYes;
  const bool is_over_memory =
      call.node.overviews != nullptr && is_tiered == (topic == Topic::kDisk);
  const overview::MemoryLimit limit =
      is_over_memory ? call.node.overviews->DescribeLimit() : overview::MemoryLimit();
  ReplyWithKeyReport(call, topic,
                     [ratio, limit](const ClusterKeyReport& report, resp::Writer& reply) {
                       const MissEstimate& estimate = report.sum.misses;
                       BeginKeyReport(report, 6, reply);
                       WriteFigure("lookups", estimate.lookups, reply);
                       WriteFigure("sampled-lookups", estimate.sampled, reply);
                       WriteFigure("bytes", estimate.bytes, reply);
                       WriteRatio(ratio, estimate.misses, estimate.lookups, reply);
                       reply.Bulk("curve");
                       const size_t points = estimate.has_curve() ? kSizeFactors.size() : 0;
                       reply.Array(points);
                       for (size_t i = 0; i < points; ++i) {
                         reply.Map(3);
                         WriteRatio("size", kSizeFactors[i], 1, reply);
                         WriteFigure("bytes", kSizeFactors[i] * estimate.bytes, reply);
                         WriteRatio(ratio, estimate.misses_at[i], estimate.lookups, reply);
                       }
                       WriteLimitCurve(estimate, limit, ratio, reply);
                     });
}

}  // namespace

void ReportMisses(SessionCall& call) { ReportCurve(call, Topic::kMisses, "miss-ratio"); }
void ReportDisk(SessionCall& call) { ReportCurve(call, Topic::kDisk, "disk-ratio"); }

void ReportHot(SessionCall& call) {
  const std::optional<size_t> count = ParseRowCount(call);
  if (!count) return;
  ReplyWithKeyReport(call, Topic::kHot,
                     [count = *count](const ClusterKeyReport& report, resp::Writer& reply) {
                       BeginKeyReport(report, 2, reply);
                       WriteFigure("requests", report.sum.requests, reply);
                       const std::span<const Tally> rows = FirstRows(report.sum.hot, count);
                       reply.Bulk("keys");
                       reply.Array(rows.size());
                       for (const Tally& row : rows) {
                         reply.Map(5);
                         WriteKeyName(row, reply);
                         WriteFigure("requests", row.rank, reply);
                         WriteFigure("per-second", row.per_second, reply);
                         WriteRatio("share", row.rank, report.sum.requests, reply);
                       }
                     });
}

void ReportLarge(SessionCall& call) {
  if (RefuseIfSizesAreHidden(call)) return;
  const std::optional<size_t> count = ParseRowCount(call);
  if (!count) return;
  ReplyWithKeyReport(call, Topic::kLarge,
                     [count = *count](const ClusterKeyReport& report, resp::Writer& reply) {
                       BeginKeyReport(report, 3, reply);
                       WriteKeysSampled(report.sum, reply);
                       const std::span<const Tally> rows = FirstRows(report.sum.large, count);
                       reply.Bulk("keys");
                       reply.Array(rows.size());
                       for (const Tally& row : rows) {
                         reply.Map(3);
                         WriteKeyName(row, reply);
                         WriteFigure("bytes", row.rank, reply);
                       }
                     });
}

void ReportPrefixes(SessionCall& call) {
  if (RefuseIfSizesAreHidden(call)) return;
  const std::optional<size_t> count = ParseRowCount(call);
  if (!count) return;
  ReplyWithKeyReport(call, Topic::kPrefixes,
                     [count = *count](const ClusterKeyReport& report, resp::Writer& reply) {
                       BeginKeyReport(report, 3, reply);
                       WriteKeysSampled(report.sum, reply);
                       const std::span<const Tally> rows = FirstRows(report.sum.prefixes, count);
                       reply.Bulk("prefixes");
                       reply.Array(rows.size());
                       for (const Tally& row : rows) {
                         reply.Map(5);
                         reply.Bulk("prefix");
                         reply.Bulk(row.name);
                         WriteFigure("hits", row.hits, reply);
                         WriteFigure("misses", row.misses, reply);
                         WriteFigure("keys", row.keys, reply);
                         WriteFigure("bytes", row.bytes, reply);
                       }
                     });
}

void ReportCompression(SessionCall& call) {
  const bool is_on = call.node.settings().compression_in_effect() != CompressionMode::kNo;
  const auto write = [is_on](const ClusterKeyReport& report, resp::Writer& reply) {
    BeginKeyReport(report, 2, reply);
    WriteFigure("compression", is_on ? 1 : 0, reply);
    const std::span<const Tally> rows = FirstRows(report.sum.compression, KeyReport::kRowsMax);
    reply.Bulk("prefixes");
    reply.Array(rows.size());
    for (const Tally& row : rows) {
      reply.Map(4);
      reply.Bulk("prefix");
      reply.Bulk(row.name);
      WriteFigure("keys", row.keys, reply);
      WriteFigure("plain-bytes", row.rank, reply);
      WriteFigure("compressed-bytes", row.bytes, reply);
    }
  };
  ReplyWithKeyReport(call, Topic::kCompression, write);
}

void ReportSpanning(SessionCall& call) {
  const std::optional<size_t> count = ParseRowCount(call);
  if (!count) return;
  std::vector<discovery::HomeRule> together = call.node.state.partition_map.home().rules;
  std::erase_if(together, [&](const discovery::HomeRule& rule) {
    return IsForbiddenName(call.session.login.rights.get(), call.command, rule.pattern);
  });
  ReplyWithKeyReport(
      call, Topic::kSpanning,
      [count = *count, together](const ClusterKeyReport& report, resp::Writer& reply) {
        const SpanningReport sum = report.sum.spanning.value_or(SpanningReport());
        BeginKeyReport(report, 5, reply);
        WriteFigure("transactions", sum.transactions, reply);
        WriteFigure("steps", sum.steps, reply);
        WriteSpanningRows({"scripts", "script", "calls"}, FirstRows(sum.scripts, count), sum.steps,
                          reply);
        WriteSpanningRows({"prefixes", "prefix", "transactions"}, FirstRows(sum.prefixes, count),
                          sum.steps, reply);
        WriteTogether(together, reply);
      });
}

void HotKeysGet(SessionCall& call) { ReplyWithKeyReport(call, Topic::kTracking, WriteTracking); }

void HotKeysStart(SessionCall& call) {
  ChangeTracking(call, TrackingAction::kStartTracking,
                 [options = TrackingParser(call).Parse(), now_ms = call.node.wall_ms()](
                     const std::optional<TrackingResult>& session, ReportRequest& next) {
                   if (session && session->active)
                     return ErrorReply("ERR hotkey tracking session already in progress");
                   if (!options) return ErrorReply(options.error());
                   next.options = *options;
                   // The later session wins, whatever the clocks of the nodes say.
                   next.options.start_ms =
                       session ? std::max(now_ms, session->options.start_ms + 1) : now_ms;
                   return std::string();
                 });
}

void HotKeysStop(SessionCall& call) {
  std::string null;
  resp::Writer(null, call.reply.version()).Null();
  ChangeTracking(call, TrackingAction::kStopTracking,
                 [null](const std::optional<TrackingResult>& session, ReportRequest&) {
                   return session && session->active ? std::string() : null;
                 });
}

void HotKeysReset(SessionCall& call) {
  ChangeTracking(
      call, TrackingAction::kResetTracking,
      [](const std::optional<TrackingResult>& session, ReportRequest&) {
        if (!session || !session->active) return std::string();
        return ErrorReply("ERR hotkey tracking session in progress, stop tracking first");
      });
}

}  // namespace server::commands
