// FT.SEARCH, FT.AGGREGATE and FT.CURSOR.
#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "base/system_random.h"
#include "server/api/services.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/session/session_call.h"
#include "server/families/search/best_hits.h"
#include "server/families/search/family.h"
#include "server/families/search/options.h"
#include "server/families/search/queries/limits.h"

namespace server::search {
namespace {

constexpr size_t kFrameBytes = 256;  // Of a reply without results.

// Writes what surrounds the results. `write_result` is called `count` times.
void WriteResults(resp::Writer& reply, uint64_t total, size_t count, size_t items_per_result,
                  base::FunctionRef<void(size_t index)> write_result) {
  if (reply.version() == 2) {
    reply.Array(1 + count * items_per_result);
    reply.Integer(static_cast<int64_t>(total));
    for (size_t i = 0; i < count; ++i) write_result(i);
    return;
  }
  reply.Map(5);
  reply.Simple("attributes");
  reply.Array(0);
  reply.Simple("format");
  reply.Simple("STRING");
  reply.Simple("results");
  reply.Array(count);
  for (size_t i = 0; i < count; ++i) {
    reply.Map(items_per_result + 1);
    write_result(i);
    reply.Simple("values");
    reply.Array(0);
  }
  reply.Simple("total_results");
  reply.Integer(static_cast<int64_t>(total));
  reply.Simple("warning");
  reply.Array(0);
}

// Only RESP3 names the items of a result.
void WriteItemName(resp::Writer& reply, std::string_view name) {
  if (reply.version() == 3) reply.Simple(name);
}

// A page that skips many hits takes two rounds. The first finds its keys, and the second loads
// their values. Both are ordinary queries, which 0.2.0 answers too. If the page keeps changing
// between them, one round does both.
class SearchReceiver final : public Receiver {
 public:
  SearchReceiver(QueryOptions options, int resp_version)
      : options_(std::move(options)),
        resp_version_(resp_version),
        best_(options_.selection, options_.query) {}

  bool loads_later() const {
    constexpr uint64_t kSkippedMin = 20;
    constexpr uint64_t kKeysMax = 10'000;  // Each step of the second round names them.
    return tries_ < kTriesMax &&
           (options_.selection.loads_all || !options_.selection.loads.empty()) &&
           best_.count() >= options_.limit + kSkippedMin && options_.limit <= kKeysMax;
  }

  void Restart() override {
    best_.Clear();
    page_ = std::vector<queries::Hit>();
    unloaded_.clear();
    page_bytes_ = 0;
    is_loading_ = has_changed_ = false;
  }

  queries::Result<void> Take(StepReply& reply, StepRequest& request) override {
    if (is_loading_) return TakeValues(reply.hits);
    const queries::Result<void> taken = best_.Take(reply, request);
    return taken ? memory.Hold(queries::QueryMemory::kHits, best_.memory_bytes()) : taken;
  }

  Sequel EndRound() override {
    if (is_loading_) {
      Sequel sequel{.restarts = has_changed_ || !unloaded_.empty()};
      if (sequel.restarts && ++tries_ == kTriesMax) sequel.selection = options_.selection;
      return sequel;
    }
    total_ = best_.total();
    std::vector<queries::Hit> hits = best_.Release();
    hits.resize(std::min<size_t>(options_.offset + options_.limit, hits.size()));
    const auto first =
        hits.begin() + static_cast<ptrdiff_t>(std::min<size_t>(options_.offset, hits.size()));
    page_.assign(std::make_move_iterator(first), std::make_move_iterator(hits.end()));
    is_loading_ = loads_later() && !page_.empty();
    if (!is_loading_) return {};

    queries::Selection selection = options_.selection;
    selection.count = queries::kAllHits;
    selection.in_keys.clear();
    for (size_t i = 0; i < page_.size(); ++i) unloaded_[page_[i].key] = i;
    for (const auto& [key, index] : unloaded_) selection.in_keys.push_back(key);
    return {.selection = std::move(selection)};
  }

  std::string Finish() override {
    size_t bytes = 0;
    for (const queries::Hit& hit : page_) bytes += BytesOf(hit);
    if (!memory.Hold(queries::QueryMemory::kReply, bytes)) return {};
    const size_t items = 1 + size_t{options_.with_scores} + size_t{options_.with_content};
    std::string out;
    out.reserve(kFrameBytes + bytes);
    resp::Writer reply(out, resp_version_);
    WriteResults(reply, total_, page_.size(), items,
                 [&](size_t i) { WriteHit(std::exchange(page_[i], {}), reply); });
    return out;
  }

 private:
  static constexpr int kTriesMax = 2;

  queries::Result<void> TakeValues(std::vector<queries::Hit>& hits) {
    const auto rank = [](const queries::Hit& hit) {
      return std::tie(hit.score, hit.distance, hit.has_sort_value, hit.sort_number, hit.sort_text);
    };
    for (queries::Hit& hit : hits) {
      const auto entry = unloaded_.extract(hit.key);
      if (entry.empty()) continue;
      queries::Hit& known = page_[entry.mapped()];
      has_changed_ = has_changed_ || rank(known) != rank(hit);
      page_bytes_ += BytesOf(hit);
      known.values = std::move(hit.values);
    }
    if (page_bytes_ > queries::kHitsBytesMax)
      return tl::unexpected(std::string(queries::kHitsTooLarge));
    return memory.Hold(queries::QueryMemory::kPage, page_bytes_);
  }

  void WriteHit(const queries::Hit& hit, resp::Writer& reply) const {
    WriteItemName(reply, "id");
    reply.Bulk(hit.key);
    if (options_.with_scores) {
      WriteItemName(reply, "score");
      reply.Double(hit.score);
    }
    if (!options_.with_content) return;
    WriteItemName(reply, "extra_attributes");
    reply.Map(hit.values.size());
    for (const queries::LoadedValue& value : hit.values) {
      reply.Bulk(value.name);
      reply.Bulk(value.text);
    }
  }

  const QueryOptions options_;
  const int resp_version_;
  BestHits best_;
  uint64_t total_ = 0;
  std::vector<queries::Hit> page_;

  bool is_loading_ = false;
  std::map<std::string, size_t> unloaded_;  // Indexes in `page_`. Those that stay no longer match.
  size_t page_bytes_ = 0;
  bool has_changed_ = false;  // A document has moved in the order since the first round.
  int tries_ = 0;
};

// The rows of an aggregation, of which the client has read those before `next`.
struct Pages {
  aggregation::Rows rows;
  size_t next = 0;
  uint64_t page_rows = 0;
  uint64_t idle_ms = 0;
  base::Reservation memory = {};
};

// An upper bound for the reply with up to `count` rows.
size_t ReplyBytes(const aggregation::Rows& rows, size_t first, size_t count) {
  constexpr size_t kItemBytes = 48;
  size_t bytes = kFrameBytes;
  for (size_t i = first; i < rows.rows.size() && i - first < count; ++i) {
    bytes += kItemBytes;
    for (const aggregation::Cell& cell : rows.rows[i]) {
      bytes += kItemBytes + cell.name.size() + cell.text.size();
      for (const std::string& element : cell.list) bytes += kItemBytes + element.size();
    }
  }
  return bytes;
}

void WriteRow(const aggregation::Row& row, resp::Writer& reply) {
  WriteItemName(reply, "extra_attributes");
  reply.Map(row.size());
  for (const aggregation::Cell& cell : row) {
    reply.Bulk(cell.name);
    if (cell.kind == aggregation::Cell::Kind::kNull) reply.Null();
    if (cell.kind == aggregation::Cell::Kind::kText) reply.Bulk(cell.text);
    if (cell.kind != aggregation::Cell::Kind::kList) continue;
    reply.Array(cell.list.size());
    for (const std::string& element : cell.list) reply.Bulk(element);
  }
}

void WriteRows(const aggregation::Rows& rows, size_t first, size_t count, resp::Writer& reply) {
  WriteResults(reply, rows.total, count, 1,
               [&](size_t i) { WriteRow(rows.rows[first + i], reply); });
}

// Replies with the next page, and keeps the cursor under `id` if rows are left.
void WritePage(const ShardState& state, uint64_t id, Cursors::Cursor cursor, resp::Writer& reply) {
  Pages& pages = *static_cast<Pages*>(cursor.result.get());
  const size_t first = pages.next;
  const size_t count = std::min<size_t>(pages.page_rows, pages.rows.rows.size() - first);
  pages.next += count;
  cursor.end_ms = state.time.monotonic_ms + pages.idle_ms;
  const bool has_more = pages.next < pages.rows.rows.size();
  if (has_more && !state.counters.cursors.Put(id, cursor))
    return reply.Error("ERR The open cursors of this node exceed 1024 or 256 MiB");
  reply.Array(2);
  WriteRows(pages.rows, first, count, reply);
  reply.Integer(has_more ? static_cast<int64_t>(id) : 0);
}

class AggregateReceiver final : public Receiver {
 public:
  AggregateReceiver(SessionCall& call, std::string index, SchemaPtr schema, QueryOptions options,
                    aggregation::Pipeline pipeline)
      : state_(call.node.state),
        resp_version_(call.reply.version()),
        cursor_{.source = std::move(index), .user = call.session.login.user, .result = nullptr},
        schema_(std::move(schema)),
        options_(std::move(options)),
        pipeline_(std::move(pipeline)),
        best_(options_.selection, options_.query) {
    pipeline_.set_memory(memory);
  }

  void Restart() override {
    best_.Clear();
    pipeline_.Restart();
  }

  queries::Result<void> Take(StepReply& reply, StepRequest& request) override {
    const bool streams = !options_.query.nearest && options_.selection.count == queries::kAllHits;
    const queries::Result<void> pushed = streams ? Push(std::exchange(reply.hits, {})) : Push({});
    const queries::Result<void> taken = pushed ? best_.Take(reply, request) : pushed;
    return taken ? memory.Hold(queries::QueryMemory::kHits, best_.memory_bytes()) : taken;
  }

  std::string Finish() override {
    const uint64_t total = best_.total();
    if (const auto pushed = Push(best_.Release()); !pushed)
      return commands::ErrorReply(pushed.error());
    queries::Result<aggregation::Rows> rows = pipeline_.Finish(total);
    if (!rows) return commands::ErrorReply(rows.error());
    const size_t bytes = ReplyBytes(*rows, 0, options_.with_cursor ? options_.page_rows : SIZE_MAX);
    if (!memory.Hold(queries::QueryMemory::kHits, 0) ||
        !memory.Hold(queries::QueryMemory::kReply, bytes))
      return {};
    std::string out;
    out.reserve(bytes);
    resp::Writer reply(out, resp_version_);
    if (!options_.with_cursor) {
      WriteRows(*rows, 0, rows->rows.size(), reply);
      return out;
    }
    auto kept = memory.Keep(rows->rows.size() > options_.page_rows ? rows->bytes : 0);
    if (!kept) return {};
    cursor_.bytes = rows->bytes;
    cursor_.result = std::make_shared<Pages>(
        Pages{std::move(*rows), 0, options_.page_rows, options_.cursor_idle_ms, std::move(*kept)});
    // Another node must not have the same id, and JavaScript must hold it exactly.
    WritePage(state_, base::RandomBits() >> 11 | 1, std::move(cursor_), reply);
    return out;
  }

 private:
  queries::Result<void> Push(std::vector<queries::Hit> hits) {
    for (queries::Hit& hit : hits) {
      if (queries::Result<void> pushed = pipeline_.Push(std::move(hit)); !pushed) return pushed;
    }
    return {};
  }

  const ShardState& state_;
  const int resp_version_;
  Cursors::Cursor cursor_;
  const SchemaPtr schema_;  // The pipeline refers to it.
  const QueryOptions options_;
  aggregation::Pipeline pipeline_;
  BestHits best_;
};

// Reserves for the parsed schema and the copies of the arguments. Returns nullopt after an error
// reply.
std::optional<base::Reservation> ReserveToParse(SessionCall& call, const IndexDefinition& index) {
  constexpr size_t kTreeBytesMax = 4 << 20;
  size_t argument_bytes = 0;
  for (const std::string_view word : call.args) argument_bytes += sizeof(std::string) + word.size();
  const auto uses = static_cast<size_t>(std::ranges::count(call.args[2], '$'));
  const size_t bytes = 16 * index.bytes.size() + 3 * argument_bytes +
                       std::min(64 * call.args[2].size(), kTreeBytesMax) +
                       std::min(uses * argument_bytes, queries::kSubstitutedBytesMax);
  base::Reservation reservation(call.node.state.memory, base::MemoryUse::kWork);
  if (reservation.Cover(bytes)) return reservation;
  call.reply.Error(queries::NoMemory().value());
  return std::nullopt;
}

Gathering GatheringOf(IndexDefinition index, const QueryOptions& options,
                      base::Reservation parsed) {
  Gathering gathering;
  parsed.Settle();
  gathering.parsed = std::move(parsed);
  gathering.request = {.index = std::move(index), .selection = options.selection};
  gathering.needs_counts =
      options.selection.scores && (options.query.HasText() || options.query.HasTags());
  gathering.timeout_ms = options.timeout_ms;
  return gathering;
}

// Returns nullopt after an error reply.
std::optional<Cursors::Cursor> TakeCursor(SessionCall& call, uint64_t& id) {
  const std::optional<IndexDefinition> index = FindIndex(call, call.args[2]);
  id = static_cast<uint64_t>(commands::ParseInteger(call.args[3]).value_or(0));
  std::optional<Cursors::Cursor> cursor;
  if (index)
    cursor = call.node.state.counters.cursors.Take(id, index->name, call.session.login.user);
  if (!cursor) {
    call.reply.Error(index ? "ERR Cursor not found: it has ended, or belongs to another node"
                           : NoSuchIndex(call.args[2]));
  }
  return cursor;
}

}  // namespace

void Search(SessionCall& call) {
  std::optional<IndexDefinition> index = FindIndex(call, call.args[1]);
  if (!index) return call.reply.Error(NoSuchIndex(call.args[1]));
  std::optional<base::Reservation> parsed = ReserveToParse(call, *index);
  if (!parsed) return;
  const queries::Result<SchemaPtr> schema = SchemaOf(index->bytes);
  if (!schema) return call.reply.Error(schema.error());
  queries::Result<QueryOptions> options = ParseSearch(**schema, call.args.subspan(2));
  if (!options) return call.reply.Error(options.error());

  Gathering gathering = GatheringOf(std::move(*index), *options, std::move(*parsed));
  auto receiver = std::make_shared<SearchReceiver>(std::move(*options), call.reply.version());
  if (receiver->loads_later()) {
    gathering.request.selection.loads_all = false;
    gathering.request.selection.loads.clear();
  }
  gathering.receiver = std::move(receiver);
  Gather(call, std::move(gathering));
}

void Aggregate(SessionCall& call) {
  const std::optional<IndexDefinition> index = FindIndex(call, call.args[1]);
  if (!index) return call.reply.Error(NoSuchIndex(call.args[1]));
  std::optional<base::Reservation> parsed = ReserveToParse(call, *index);
  if (!parsed) return;
  const queries::Result<SchemaPtr> schema = SchemaOf(index->bytes);
  if (!schema) return call.reply.Error(schema.error());
  aggregation::Pipeline pipeline(**schema);
  queries::Result<QueryOptions> options = ParseAggregate(**schema, call.args.subspan(2), pipeline);
  if (!options) return call.reply.Error(options.error());

  Gathering gathering = GatheringOf(*index, *options, std::move(*parsed));
  gathering.receiver = std::make_shared<AggregateReceiver>(
      call, index->name, *schema, std::move(*options), std::move(pipeline));
  Gather(call, std::move(gathering));
}

void CursorRead(SessionCall& call) {
  std::optional<int64_t> count;
  if (call.args.size() != 4) {
    if (call.args.size() == 6 && base::EqualsIgnoreCase(call.args[4], "count"))
      count = commands::ParseInteger(call.args[5]);
    if (count.value_or(0) <= 0) return call.reply.Error(commands::kSyntaxError);
  }
  uint64_t id = 0;
  std::optional<Cursors::Cursor> cursor = TakeCursor(call, id);
  if (!cursor) return;
  Pages& pages = *static_cast<Pages*>(cursor->result.get());
  if (count) pages.page_rows = static_cast<uint64_t>(*count);
  if (!call.reply.Expect(ReplyBytes(pages.rows, pages.next, pages.page_rows))) {
    (void)call.node.state.counters.cursors.Put(id, std::move(*cursor));  // For a smaller COUNT.
    return;
  }
  WritePage(call.node.state, id, std::move(*cursor), call.reply);
}

void CursorDel(SessionCall& call) {
  uint64_t id = 0;
  if (TakeCursor(call, id)) call.reply.Ok();
}

}  // namespace server::search
