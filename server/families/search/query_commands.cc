// FT.SEARCH, and what FT.AGGREGATE shares with it.
#include "server/families/search/query_commands.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "server/api/services.h"
#include "server/commands/session/session_call.h"
#include "server/families/search/best_hits.h"
#include "server/families/search/family.h"
#include "server/families/search/options.h"
#include "server/families/search/queries/limits.h"

namespace server::search {
namespace {

void WriteResult(resp::Writer& reply, size_t items, base::FunctionRef<void()> write_items) {
  if (reply.version() == 2) return write_items();
  reply.Map(items + 1);
  write_items();
  reply.Simple("values");
  reply.Array(0);
}

// `write_result` is called `count` times.
void WriteResults(resp::Writer& reply, uint64_t total, size_t count, size_t items_per_result,
                  base::FunctionRef<void(size_t index)> write_result) {
  WriteAroundResults(reply, total, count, items_per_result, [&] {
    for (size_t i = 0; i < count; ++i)
      WriteResult(reply, items_per_result, [&] { write_result(i); });
  });
}

// Only RESP3 names the items of a result.
void WriteItemName(resp::Writer& reply, std::string_view name) {
  if (reply.version() == 3) reply.Simple(name);
}

// A page that skips many hits takes two rounds. The first finds its keys, and the second loads
// their values. Both are ordinary queries. If the page keeps changing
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
    if (options_.divides_by_best_score && !hits.empty() && hits[0].score > 0)
      score_unit_ = hits[0].score;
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
    const size_t items = 1 + size_t{options_.with_scores} + size_t{options_.with_sort_keys} +
                         size_t{options_.with_content};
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
      return std::unexpected(std::string(queries::kHitsTooLarge));
    return memory.Hold(queries::QueryMemory::kPage, page_bytes_);
  }

  void WriteHit(const queries::Hit& hit, resp::Writer& reply) const {
    WriteItemName(reply, "id");
    reply.Bulk(hit.key);
    if (options_.with_scores) {
      WriteItemName(reply, "score");
      reply.Double(hit.score / score_unit_);
    }
    if (options_.with_sort_keys) {
      WriteItemName(reply, "sortkey");
      hit.has_sort_value ? reply.Bulk(options_.SortKeyOf(hit)) : reply.Null();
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
  double score_unit_ = 1;
  std::vector<queries::Hit> page_;

  bool is_loading_ = false;
  std::map<std::string, size_t> unloaded_;  // Indexes in `page_`. Those that stay no longer match.
  size_t page_bytes_ = 0;
  bool has_changed_ = false;  // A document has moved in the order since the first round.
  int tries_ = 0;
};

}  // namespace

void WriteAroundResults(resp::Writer& reply, uint64_t total, size_t count, size_t items_per_result,
                        base::FunctionRef<void()> write_all) {
  if (reply.version() == 2) {
    reply.Array(1 + count * items_per_result);
    reply.Integer(static_cast<int64_t>(total));
    return write_all();
  }
  reply.Map(5);
  reply.Simple("attributes");
  reply.Array(0);
  reply.Simple("format");
  reply.Simple("STRING");
  reply.Simple("results");
  reply.Array(count);
  write_all();
  reply.Simple("total_results");
  reply.Integer(static_cast<int64_t>(total));
  reply.Simple("warning");
  reply.Array(0);
}

size_t ReplyBytesOf(const aggregation::Row& row) {
  constexpr size_t kItemBytes = 48;
  size_t bytes = kItemBytes;
  for (const aggregation::Cell& cell : row) {
    bytes += kItemBytes + cell.name.size() + cell.text.size();
    for (const std::string& element : cell.list) bytes += kItemBytes + element.size();
  }
  return bytes;
}

void WriteRow(const aggregation::Row& row, resp::Writer& reply) {
  WriteResult(reply, 1, [&] {
    WriteItemName(reply, "extra_attributes");
    WriteCells(row, reply);
  });
}

void WriteCells(const aggregation::Row& row, resp::Writer& reply) {
  reply.Map(row.size());
  for (const aggregation::Cell& cell : row) {
    reply.Bulk(cell.name);
    if (cell.kind == aggregation::Cell::Kind::kText) {
      reply.Bulk(cell.text);
    } else if (cell.kind == aggregation::Cell::Kind::kList) {
      reply.Array(cell.list.size());
      for (const std::string& element : cell.list) reply.Bulk(element);
    } else {
      reply.Null();
    }
  }
}

queries::Result<base::Reservation> ReserveToParse(base::BudgetRef budget, queries::Words args,
                                                  const IndexDefinition& index) {
  constexpr size_t kTreeBytesMax = 4 << 20;
  size_t argument_bytes = 0;
  for (const std::string_view word : args) argument_bytes += sizeof(std::string) + word.size();
  const auto uses = static_cast<size_t>(std::ranges::count(args[0], '$'));
  const size_t bytes = 16 * index.bytes.size() + 3 * argument_bytes +
                       std::min(64 * args[0].size(), kTreeBytesMax) +
                       std::min(uses * argument_bytes, queries::kSubstitutedBytesMax);
  base::Reservation reservation(budget, base::MemoryUse::kWork);
  if (!reservation.Cover(bytes)) return queries::NoMemory();
  return reservation;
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

void Search(SessionCall& call) {
  std::optional<IndexDefinition> index = FindIndex(call, call.args[1]);
  if (!index) return call.reply.Error(NoSuchIndex(call.args[1]));
  queries::Result<base::Reservation> parsed =
      ReserveToParse(call.node.state.memory, call.args.subspan(2), *index);
  if (!parsed) return call.reply.Error(parsed.error());
  const queries::Result<SchemaPtr> schema = SchemaOf(index->bytes);
  if (!schema) return call.reply.Error(schema.error());
  queries::Result<QueryOptions> options =
      ParseSearch(**schema, call.args.subspan(2), {.dialect = DefaultDialect(call)});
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

}  // namespace server::search
