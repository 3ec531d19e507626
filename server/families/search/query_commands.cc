// FT.SEARCH, FT.AGGREGATE and FT.CURSOR.
#include <algorithm>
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

namespace server::search {
namespace {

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

class SearchReceiver final : public Receiver {
 public:
  SearchReceiver(QueryOptions options, int resp_version)
      : options_(std::move(options)),
        resp_version_(resp_version),
        best_(options_.selection, options_.query) {}

  void Restart() override { best_.Clear(); }
  queries::Result<void> Take(StepReply& reply, StepRequest& request) override {
    return best_.Take(reply, request);
  }

  std::string Finish() override {
    const uint64_t total = best_.total();
    const std::vector<queries::Hit> hits = best_.Release();
    const size_t first = std::min<size_t>(options_.offset, hits.size());
    const size_t items = 1 + size_t{options_.with_scores} + size_t{options_.with_content};
    std::string out;
    resp::Writer reply(out, resp_version_);
    WriteResults(reply, total, std::min<size_t>(options_.limit, hits.size() - first), items,
                 [&](size_t i) { WriteHit(hits[first + i], reply); });
    return out;
  }

 private:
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
};

// The rows of an aggregation, of which the client has read those before `next`.
struct Pages {
  aggregation::Rows rows;
  size_t next = 0;
  uint64_t page_rows = 0;
  uint64_t idle_ms = 0;
};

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
        best_(options_.selection, options_.query) {}

  void Restart() override {
    best_.Clear();
    pipeline_.Restart();
  }

  queries::Result<void> Take(StepReply& reply, StepRequest& request) override {
    const bool streams = !options_.query.nearest && options_.selection.count == queries::kAllHits;
    const queries::Result<void> pushed = streams ? Push(std::exchange(reply.hits, {})) : Push({});
    return pushed ? best_.Take(reply, request) : pushed;
  }

  std::string Finish() override {
    const uint64_t total = best_.total();
    if (const auto pushed = Push(best_.Release()); !pushed)
      return commands::ErrorReply(pushed.error());
    queries::Result<aggregation::Rows> rows = pipeline_.Finish(total);
    if (!rows) return commands::ErrorReply(rows.error());
    std::string out;
    resp::Writer reply(out, resp_version_);
    if (!options_.with_cursor) {
      WriteRows(*rows, 0, rows->rows.size(), reply);
      return out;
    }
    cursor_.bytes = rows->bytes;
    cursor_.result = std::make_shared<Pages>(
        Pages{std::move(*rows), 0, options_.page_rows, options_.cursor_idle_ms});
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

Gathering GatheringOf(IndexDefinition index, const QueryOptions& options) {
  Gathering gathering;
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
  const queries::Result<SchemaPtr> schema = SchemaOf(index->bytes);
  if (!schema) return call.reply.Error(schema.error());
  queries::Result<QueryOptions> options = ParseSearch(**schema, call.args.subspan(2));
  if (!options) return call.reply.Error(options.error());

  Gathering gathering = GatheringOf(std::move(*index), *options);
  gathering.receiver = std::make_shared<SearchReceiver>(std::move(*options), call.reply.version());
  Gather(call, std::move(gathering));
}

void Aggregate(SessionCall& call) {
  const std::optional<IndexDefinition> index = FindIndex(call, call.args[1]);
  if (!index) return call.reply.Error(NoSuchIndex(call.args[1]));
  const queries::Result<SchemaPtr> schema = SchemaOf(index->bytes);
  if (!schema) return call.reply.Error(schema.error());
  aggregation::Pipeline pipeline(**schema);
  queries::Result<QueryOptions> options = ParseAggregate(**schema, call.args.subspan(2), pipeline);
  if (!options) return call.reply.Error(options.error());

  Gathering gathering = GatheringOf(*index, *options);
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
  if (count) static_cast<Pages*>(cursor->result.get())->page_rows = static_cast<uint64_t>(*count);
  WritePage(call.node.state, id, std::move(*cursor), call.reply);
}

void CursorDel(SessionCall& call) {
  uint64_t id = 0;
  if (TakeCursor(call, id)) call.reply.Ok();
}

}  // namespace server::search
