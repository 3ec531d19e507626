#include "server/families/search/hybrid_options.h"

#include <algorithm>
#include <utility>

#include "server/families/search/aggregation/word_reader.h"
#include "server/families/search/queries/arguments.h"
#include "server/families/search/queries/limits.h"

namespace server::search {
namespace {

// Makes the word one token of a query.
std::string AsToken(std::string_view word) {
  std::string token;
  for (const char c : word) token.append({'\\', c});
  return token;
}

class HybridReader {
 public:
  HybridReader(const queries::Schema& schema, queries::Words args, aggregation::Pipeline& pipeline)
      : schema_(schema), pipeline_(pipeline), in_(args, "FT.HYBRID", error_) {}

  queries::Result<HybridOptions> Read() {
    ReadText();
    ReadVector();
    if (in_.Take("combine")) ReadCombination();
    while (in_.has_more()) ReadClause();
    if (error_.empty()) Plan();
    if (!error_.empty()) return std::unexpected(error_);
    return std::move(options_);
  }

 private:
  using WordReader = aggregation::WordReader;
  using enum HybridOptions::Side;
  static constexpr uint64_t kWindowMax = 10'000;

  template <typename T>
  T Checked(queries::Result<T> result) {
    if (result) return std::move(*result);
    in_.Fail(std::unexpected(result.error()));
    return {};
  }

  static void Refuse(WordReader& from) {
    from.Reject(aggregation::Quoted(from.Word()) + " is unknown or not supported");
  }

  static bool TakeName(WordReader& from, std::string& name) {
    if (!from.Take("yield_score_as")) return false;
    name = from.Property();
    return true;
  }

  void ReadText() {
    if (!in_.Take("search")) in_.Reject("SEARCH is missing");
    text_ = in_.Word(queries::kQueryBytesMax);
    while (true) {
      if (in_.Take("scorer")) {
        if (in_.Take("bm25std.norm")) in_.Reject("BM25STD.NORM is not supported");
        scorer_ = in_.Word();
      } else if (!TakeName(in_, options_.score_names[kText])) {
        return;
      }
    }
  }

  void ReadVector() {
    if (!in_.Take("vsim")) in_.Reject("VSIM must follow SEARCH and its options");
    field_ = in_.Property();
    vector_ = in_.Word(queries::kQueryBytesMax);
    const bool is_range = in_.Take("range");
    if (is_range || in_.Take("knn")) ReadMethod(in_.Counted(), is_range);
    TakeName(in_, options_.score_names[kVector]);
    if (!in_.Take("filter")) return;
    if (in_.has_more() && base::ParseNumber<uint64_t>(in_.rest()[0])) {
      WordReader list = in_.Counted();
      ReadFilter(list);
      if (list.has_more()) Refuse(list);
    } else {
      ReadFilter(in_);
    }
    TakeName(in_, options_.score_names[kVector]);
  }

  void ReadMethod(WordReader list, bool is_range) {
    while (list.has_more()) {
      if (!is_range && list.Take("k")) {
        nearest_ = Checked(queries::ParseCount("K", list.Word(), 1, queries::kNearestMax));
      } else if (!is_range && list.Take("ef_runtime")) {
        attributes_ += ";$EF_RUNTIME:" + AsToken(list.Word());
      } else if (is_range && list.Take("radius")) {
        radius_ = list.Word();
      } else if (is_range && list.Take("epsilon")) {
        attributes_ += ";$EPSILON:" + AsToken(list.Word());
      } else if (!TakeName(list, options_.score_names[kVector])) {
        Refuse(list);
      }
    }
    if (is_range && radius_.empty()) list.Reject("RANGE needs a RADIUS");
  }

  void ReadFilter(WordReader& from) {
    filter_ = from.Word(queries::kQueryBytesMax);
    if (from.Take("policy"))
      attributes_ += ";$HYBRID_POLICY:" + AsToken(from.Take("adhoc") ? "adhoc_bf" : from.Word());
    if (from.Take("batch_size")) attributes_ += ";$BATCH_SIZE:" + AsToken(from.Word());
  }

  void ReadCombination() {
    const bool is_linear = options_.is_linear = in_.Take("linear");
    if (!is_linear && !in_.Take("rrf")) in_.Reject("COMBINE supports only RRF and LINEAR");
    for (WordReader list = in_.Counted(); list.has_more();) {
      const auto amount = [&](std::string_view name) {
        return Checked(queries::ParseAmount(name, list.Word(), 0, queries::kWeightMax));
      };
      if (list.Take("window")) {
        window_ = Checked(queries::ParseCount("WINDOW", list.Word(), 1, kWindowMax));
      } else if (!is_linear && list.Take("constant")) {
        options_.rank_constant = amount("CONSTANT");
      } else if (is_linear && list.Take("alpha")) {
        options_.weights[kText] = amount("ALPHA");
      } else if (is_linear && list.Take("beta")) {
        options_.weights[kVector] = amount("BETA");
      } else if (!TakeName(list, options_.combined_name)) {
        Refuse(list);
      }
    }
    TakeName(in_, options_.combined_name);
  }

  void ReadClause() {
    has_limit_ = has_limit_ || base::EqualsIgnoreCase(in_.rest()[0], "limit");
    if (const size_t words = Checked(pipeline_.TakeClause(in_.rest())); words != 0) {
      in_.Skip(words);
    } else if (in_.Take("params")) {
      for (uint64_t left = in_.Number(); left > 0 && error_.empty(); --left)
        parameters_.push_back(in_.Word(SIZE_MAX));
    } else if (in_.Take("timeout")) {
      timeout_ = in_.Word();
    } else if (!in_.Take("nosort")) {  // NOSORT allows any order, so also the usual one.
      Refuse(in_);
    }
  }

  QueryOptions ParseSide(std::vector<std::string_view> args) {
    const std::string window = std::to_string(window_);
    const std::string count = std::to_string(parameters_.size());
    args.insert(args.end(), {"NOCONTENT", "DIALECT", "2", "LIMIT", "0", window, "TIMEOUT", timeout_,
                             "PARAMS", count});
    args.insert(args.end(), parameters_.begin(), parameters_.end());
    return Checked(ParseSearch(schema_, args, {.scores_tags = false}));
  }

  // The bytes of a vector may begin with `$` too, so only the name of a parameter refers to one.
  std::string VectorParameter() {
    for (size_t i = 0; i < parameters_.size() && vector_.starts_with('$'); i += 2) {
      if (parameters_[i] == vector_.substr(1)) return " $" + AsToken(parameters_[i]);
    }
    const auto is_printable = [](char c) { return c > ' ' && c <= '~'; };
    if (vector_.starts_with('$') && std::ranges::all_of(vector_, is_printable))
      in_.Reject("there is no parameter " + aggregation::Quoted(vector_));
    parameters_.insert(parameters_.end(), {"__hybrid_vector", vector_});
    return " $__hybrid_vector";
  }

  std::string VectorQuery() {
    const std::string field = "@" + AsToken(field_);
    const std::string end = VectorParameter() +
                            "]=>{$YIELD_DISTANCE_AS:" + std::string(kHybridDistance) + attributes_ +
                            "}";
    const std::string filter = "(" + std::string(filter_) + ")";
    if (radius_.empty())
      return filter + "=>[KNN " + std::to_string(std::min(nearest_, window_)) + " " + field + end;
    return field + ":[VECTOR_RANGE " + AsToken(radius_) + end + " " + filter;
  }

  void Plan() {
    options_.searches[kText] = ParseSide({text_, "SCORER", scorer_});
    // The filter is parsed alone too, so that it cannot close the parentheses around it.
    if (options_.searches[kText].query.nearest || ParseSide({filter_}).query.nearest)
      in_.Reject("only VSIM can have KNN");
    options_.searches[kVector] = ParseSide({VectorQuery(), "SORTBY", kHybridDistance});
    if (const queries::Field* field = schema_.Find(field_)) options_.metric = field->vector.metric;

    constexpr std::string_view kDefaultLimit[] = {"LIMIT", "0", "10"};
    if (!has_limit_) Checked(pipeline_.TakeClause(kDefaultLimit));
    std::vector<std::string> names = {options_.score_names[kText], options_.score_names[kVector],
                                      options_.combined_name};
    std::erase(names, "");
    for (const std::string& name : names) {
      if (std::ranges::count(names, name) > 1 || schema_.Find(name) != nullptr || name == "__key" ||
          name == "__score")
        in_.Reject("the name " + aggregation::Quoted(name) + " is taken");
    }
    const queries::Selection loads = Checked(pipeline_.PlanFused(std::move(names)));
    for (QueryOptions& search : options_.searches) {
      search.selection.loads_all = loads.loads_all;
      search.selection.loads = loads.loads;
    }
  }

  const queries::Schema& schema_;
  aggregation::Pipeline& pipeline_;
  std::string error_;
  WordReader in_;
  HybridOptions options_;
  std::string_view text_;
  std::string_view scorer_ = "BM25STD";
  std::string field_;
  std::string_view vector_;
  std::string_view filter_ = "*";
  std::string_view radius_;  // Empty for KNN.
  std::string attributes_;
  uint64_t nearest_ = 10;
  uint64_t window_ = 20;
  std::vector<std::string_view> parameters_;
  std::string timeout_ = std::to_string(kDefaultTimeoutMs);
  bool has_limit_ = false;
};

}  // namespace

queries::Result<HybridOptions> ParseHybrid(const queries::Schema& schema, queries::Words args,
                                           aggregation::Pipeline& pipeline) {
  return HybridReader(schema, args, pipeline).Read();
}

}  // namespace server::search
