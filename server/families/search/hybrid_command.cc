// FT.HYBRID: a text search, then a vector search, and an aggregation of their fused hits.
#include <algorithm>
#include <cfloat>
#include <map>
#include <memory>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/api/services.h"
#include "server/commands/session/session_call.h"
#include "server/families/search/best_hits.h"
#include "server/families/search/family.h"
#include "server/families/search/hybrid_options.h"
#include "server/families/search/query_commands.h"

namespace server::search {
namespace {

// It ends with the best hits of one search, in their order.
class RankingReceiver : public Receiver {
 public:
  explicit RankingReceiver(const QueryOptions& options) : best_(options.selection, options.query) {}

  void Restart() override {
    best_.Clear();
    hits_.clear();
  }
  queries::Result<void> Take(StepReply& reply, StepRequest& request) override {
    const queries::Result<void> taken = best_.Take(reply, request);
    return taken ? memory.Hold(queries::QueryMemory::kHits, best_.memory_bytes()) : taken;
  }
  Sequel EndRound() override {
    hits_ = best_.Release();
    return {};
  }
  std::string Finish() override { return {}; }

  const std::vector<queries::Hit>& hits() const { return hits_; }

 private:
  BestHits best_;
  std::vector<queries::Hit> hits_;
};

// Takes the hits of the vector search, and fuses them with those of the finished text search.
class FusingReceiver final : public RankingReceiver {
 public:
  FusingReceiver(const SessionCall& call, SchemaPtr schema, HybridOptions options,
                 aggregation::Pipeline pipeline, std::shared_ptr<RankingReceiver> text)
      : RankingReceiver(options.searches[kVector]),
        state_(call.node.state),
        resp_version_(call.reply.version()),
        schema_(std::move(schema)),
        options_(std::move(options)),
        pipeline_(std::move(pipeline)),
        text_(std::move(text)) {
    pipeline_.set_memory(memory);
  }

  void Restart() override {
    RankingReceiver::Restart();
    pipeline_.Restart();
    unpushed_.clear();
    total_.reset();
  }

  Sequel EndRound() override {
    if (!total_) {
      RankingReceiver::EndRound();
      Add(kText, text_->hits());
      Add(kVector, hits());
      total_ = unpushed_.size();
    }
    progress_ = pipeline_.PushSome([this]() -> std::optional<queries::Hit> {
      if (unpushed_.empty()) return std::nullopt;
      const Fused fused = unpushed_.extract(unpushed_.begin()).mapped();
      if (!memory.Hold(queries::QueryMemory::kPage, BytesOf(*fused.hit))) return std::nullopt;
      return HitOf(fused);
    });
    return {.yields = progress_.value_or(false)};
  }

  std::string Finish() override {
    if (!progress_) return commands::ErrorReply(progress_.error());
    const queries::Result<aggregation::Rows> rows = pipeline_.Finish(*total_);
    return rows ? ReplyWith(*rows) : commands::ErrorReply(rows.error());
  }

 private:
  using enum HybridOptions::Side;
  struct Fused {
    const queries::Hit* hit = nullptr;
    std::array<std::optional<double>, 2> scores = {};
    double combined = 0;
  };

  double SimilarityOf(double distance) const {
    const double similarity =
        options_.metric == vectors::Metric::kL2 ? 1 / (1 + distance) : 1 - distance / 2;
    return std::clamp<double>(similarity, -FLT_MAX, FLT_MAX);  // A weight of 0 must not give NaN.
  }

  void Add(HybridOptions::Side side, const std::vector<queries::Hit>& ranking) {
    double rank = 0;
    for (const queries::Hit& hit : ranking) {
      const double score = side == kText ? hit.score : SimilarityOf(hit.sort_number);
      Fused& fused = unpushed_[hit.key];
      fused.hit = &hit;
      fused.scores[side] = score;
      fused.combined += options_.is_linear ? options_.weights[side] * score
                                           : 1 / (options_.rank_constant + ++rank);
    }
  }

  queries::Hit HitOf(const Fused& fused) const {
    queries::Hit hit = *fused.hit;
    hit.score = fused.combined;
    const auto set = [&hit](std::string_view name, std::optional<double> score) {
      if (name.empty()) return;
      std::erase_if(hit.values, [name](const auto& value) { return value.name == name; });
      if (!score) return;
      hit.values.push_back(
          {std::string(name), aggregation::Value::Number(*score).TakeText(), true});
    };
    set(kHybridDistance, std::nullopt);
    for (const auto side : {kText, kVector}) set(options_.score_names[side], fused.scores[side]);
    set(options_.combined_name, fused.combined);
    return hit;
  }

  std::string ReplyWith(const aggregation::Rows& rows) {
    size_t bytes = kFrameBytes;
    for (const aggregation::Row& row : rows.rows) bytes += ReplyBytesOf(row);
    if (!memory.Hold(queries::QueryMemory::kReply, bytes)) return {};
    std::string out;
    out.reserve(bytes);
    resp::Writer reply(out, resp_version_);
    reply.Map(4);
    reply.Simple("total_results");
    reply.Integer(static_cast<int64_t>(rows.total));
    reply.Simple("results");
    reply.Array(rows.rows.size());
    for (const aggregation::Row& row : rows.rows) WriteCells(row, reply);
    reply.Simple("warnings");
    reply.Array(0);
    reply.Simple("execution_time");
    reply.Double(static_cast<double>(state_.monotonic_ns - began_ns_) / 1e6);
    return out;
  }

  const ShardState& state_;
  const uint64_t began_ns_ = state_.monotonic_ns;
  const int resp_version_;
  const SchemaPtr schema_;  // The pipeline refers to it.
  const HybridOptions options_;
  aggregation::Pipeline pipeline_;
  const std::shared_ptr<RankingReceiver> text_;
  std::map<std::string_view, Fused> unpushed_;
  std::optional<uint64_t> total_;           // Set once all partitions have answered.
  queries::Result<bool> progress_ = false;  // Whether the pipeline has more to do.
};

}  // namespace

void Hybrid(SessionCall& call) {
  const std::optional<IndexDefinition> index = FindIndex(call, call.args[1]);
  if (!index) return call.reply.Error(NoSuchIndex(call.args[1]));
  const base::BudgetRef budget = call.node.state.memory;
  const queries::Words args = call.args.subspan(2);
  // The vector search has the filter as its query.
  const auto filter = std::find_if(args.begin() + 2, args.end() - 1, [](std::string_view word) {
    return base::EqualsIgnoreCase(word, "filter");
  });
  auto query = filter + 1 == args.end() ? args.begin() : filter + 1;
  if (query + 1 != args.end() && base::ParseNumber<uint64_t>(*query)) ++query;
  queries::Result<base::Reservation> for_text = ReserveToParse(budget, args.subspan(1), *index);
  queries::Result<base::Reservation> for_vector =
      ReserveToParse(budget, {query, args.end()}, *index);
  if (!for_text || !for_vector) return call.reply.Error(queries::NoMemory().error());
  const queries::Result<SchemaPtr> schema = SchemaOf(index->bytes);
  if (!schema) return call.reply.Error(schema.error());
  aggregation::Pipeline pipeline(**schema);
  queries::Result<HybridOptions> options = ParseHybrid(**schema, args, pipeline);
  if (!options) return call.reply.Error(options.error());

  const auto& [text, vector] = options->searches;
  const auto ranking = std::make_shared<RankingReceiver>(text);
  Gathering first = GatheringOf(*index, text, std::move(*for_text));
  first.receiver = ranking;
  const auto second =
      std::make_shared<Gathering>(GatheringOf(*index, vector, std::move(*for_vector)));
  second->receiver = std::make_shared<FusingReceiver>(call, *schema, std::move(*options),
                                                      std::move(pipeline), ranking);
  SetClient(call, first);
  SetClient(call, *second);
  Gather(call.node, std::move(first),
         [&node = call.node, second, answer = call.session.DeferOutcome()](Outcome outcome) {
           outcome.is_error() ? answer(std::move(outcome))
                              : Gather(node, std::move(*second), answer);
         });
}

}  // namespace server::search
