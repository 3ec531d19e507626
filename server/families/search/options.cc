#include "server/families/search/options.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "resp/double_text.h"
#include "server/call/numbers.h"
#include "server/families/search/queries/limits.h"
#include "server/families/search/queries/words.h"

namespace server::search {
namespace {

constexpr uint64_t kListedMax = 4096;  // Of RETURN, INFIELDS and PARAMS.
constexpr uint64_t kDialectMax = 4;

constexpr std::pair<std::string_view, queries::Scoring> kScorers[] = {
    {"BM25STD", queries::Scoring::kBm25},      {"BM25", queries::Scoring::kOldBm25},
    {"BM25STD.NORM", queries::Scoring::kBm25}, {"BM25STD.TANH", queries::Scoring::kBm25Tanh},
    {"TFIDF", queries::Scoring::kTfIdf},       {"TFIDF.DOCNORM", queries::Scoring::kTfIdfByLength},
    {"DISMAX", queries::Scoring::kDisMax},     {"DOCSCORE", queries::Scoring::kDocument}};

std::string Shown(std::string_view word) { return std::string(word.substr(0, 64)); }

// After the first error, it has no more words.
class OptionReader {
 public:
  OptionReader(const queries::Schema& schema, queries::Words args, const QueryDefaults& defaults)
      : schema_(schema), rest_(args.subspan(1)) {
    options_.selection.query.text = args[0];
    options_.selection.query.dialect = defaults.dialect;
    extras_.scores_tags = defaults.scores_tags;
  }

  queries::Result<QueryOptions> ReadSearch();
  queries::Result<QueryOptions> ReadAggregate(aggregation::Pipeline& pipeline);

 private:
  void Fail(std::string error) {
    if (error_.empty()) error_ = std::move(error);
    rest_ = {};
  }
  bool Take(std::string_view keyword) {
    if (rest_.empty() || !base::EqualsIgnoreCase(rest_[0], base::ToLower(keyword))) return false;
    keyword_ = keyword;
    rest_ = rest_.subspan(1);
    return true;
  }
  queries::Words TakeWords(uint64_t count);
  std::string_view TakeWord();
  uint64_t TakeNumber(uint64_t min, uint64_t max);
  queries::Words TakeList(uint64_t count_max) { return TakeWords(TakeNumber(0, count_max)); }

  void TakeSharedOption();
  void TakeParameters();
  void TakeSearchOption();
  void TakeReturn();
  void TakeRange(uint64_t values);
  std::vector<std::string> TakeExcerptFields();
  void TakeHighlight();
  void TakeSummary();
  void CheckExcerpts();
  void OrderLoads();
  void ChooseScorer();
  void CheckSortField();
  void CheckPaths();
  void ParseQueryText();
  queries::Result<QueryOptions> Finish();

  const queries::Schema& schema_;
  queries::Words rest_;
  std::string_view keyword_;  // The last one, for errors.
  std::string_view scorer_ = "BM25STD";
  bool is_search_ = false;
  QueryOptions options_;
  queries::Extras& extras_ = options_.selection.query.extras;
  std::string error_;
};

queries::Words OptionReader::TakeWords(uint64_t count) {
  if (count > rest_.size()) {
    Fail("ERR Too few arguments for " + std::string(keyword_));
    return {};
  }
  return std::exchange(rest_, rest_.subspan(count)).first(count);
}

std::string_view OptionReader::TakeWord() {
  const queries::Words words = TakeWords(1);
  return words.empty() ? "" : words[0];
}

uint64_t OptionReader::TakeNumber(uint64_t min, uint64_t max) {
  const auto number = static_cast<uint64_t>(commands::ParseInteger(TakeWord()).value_or(-1));
  if (number >= min && number <= max) return number;
  Fail("ERR " + std::string(keyword_) + " needs a number from " + std::to_string(min) + " to " +
       std::to_string(max));
  return min;
}

void OptionReader::TakeParameters() {
  const queries::Words words = TakeList(2 * kListedMax);
  std::vector<queries::Parameter>& parameters = options_.selection.query.parameters;
  if (words.size() % 2 != 0 || !parameters.empty())
    return Fail("ERR PARAMS needs pairs of a name and a value, and may be given once");
  std::set<std::string_view> names;
  for (size_t i = 0; i < words.size(); i += 2) {
    if (!names.insert(words[i]).second) return Fail("ERR Duplicate parameter " + Shown(words[i]));
    if (words[i].empty()) continue;  // No query can use it.
    parameters.push_back({std::string(words[i]), std::string(words[i + 1])});
  }
}

void OptionReader::TakeSharedOption() {
  queries::QueryText& query = options_.selection.query;
  if (Take("PARAMS")) {
    TakeParameters();
  } else if (Take("DIALECT")) {
    query.dialect = static_cast<uint32_t>(TakeNumber(1, kDialectMax));
  } else if (Take("VERBATIM")) {
    query.verbatim = true;
  } else if (Take("TIMEOUT")) {
    const auto timeout_ms = static_cast<int64_t>(TakeNumber(0, INT64_MAX));
    options_.timeout_ms = timeout_ms != 0 ? timeout_ms : INT64_MAX;
  } else if (Take("SCORER")) {
    scorer_ = TakeWord();
  } else if (Take("BM25STD_TANH_FACTOR")) {
    extras_.tanh_factor = static_cast<uint32_t>(TakeNumber(1, 10'000));
  } else if (Take("SLOP")) {
    extras_.proximity.slop.reset();
    if (!Take("-1")) extras_.proximity.slop = static_cast<uint32_t>(TakeNumber(0, UINT32_MAX));
  } else if (Take("INORDER")) {
    extras_.proximity.in_order = true;
  } else if (Take("LANGUAGE")) {
    const std::string language = base::ToLower(Shown(TakeWord()));
    if (!queries::Stemmer::Knows(language)) Fail("ERR No such language");
    extras_.language = language == schema_.language ? "" : language;
  } else if (!Take("WITHCOUNT") && !Take("WITHOUTCOUNT")) {  // The count is always exact.
    Fail("ERR The option " + Shown(rest_[0]) + " is unknown or not supported");
  }
}

void OptionReader::TakeReturn() {
  const queries::Words words = TakeList(kListedMax);
  if (words.empty()) options_.with_content = false;
  options_.selection.loads_all = false;
  std::vector<queries::Load>& loads = options_.selection.loads;
  std::set<std::string_view> names;
  loads.clear();
  for (size_t i = 0; i < words.size(); ++i) {
    std::string_view source = words[i];
    if (source.starts_with('@') && schema_.Find(source) == nullptr) source.remove_prefix(1);
    std::string_view name = source;
    if (i + 1 < words.size() && base::EqualsIgnoreCase(words[i + 1], "as")) {
      i += 2;
      if (i == words.size()) return Fail("ERR AS in RETURN needs a name");
      name = words[i];
    }
    if (names.insert(name).second) loads.push_back({std::string(source), std::string(name)});
  }
}

void OptionReader::TakeRange(uint64_t values) {
  if (extras_.ranges.size() == kListedMax) return Fail("ERR There are more than 4096 filters");
  const queries::Words words = TakeWords(1 + values);
  if (!words.empty())
    extras_.ranges.push_back({std::string(words[0]), {words.begin() + 1, words.end()}});
}

std::vector<std::string> OptionReader::TakeExcerptFields() {
  const queries::Words words = Take("FIELDS") ? TakeList(kListedMax) : queries::Words();
  std::vector<std::string> fields(words.begin(), words.end());
  std::ranges::sort(fields);
  return fields;
}

void OptionReader::TakeHighlight() {
  if (extras_.highlight) return Fail("ERR A second HIGHLIGHT is not supported");
  extras_.highlight = {.fields = TakeExcerptFields()};
  if (!Take("TAGS")) return;
  extras_.highlight->open = TakeWord();
  extras_.highlight->close = TakeWord();
}

void OptionReader::TakeSummary() {
  if (extras_.summary) return Fail("ERR A second SUMMARIZE is not supported");
  extras_.summary = {.fields = TakeExcerptFields()};
  while (true) {
    if (Take("FRAGS")) {
      extras_.summary->fragments = static_cast<uint32_t>(TakeNumber(1, UINT32_MAX));
    } else if (Take("LEN")) {
      extras_.summary->words = static_cast<uint32_t>(TakeNumber(1, UINT32_MAX));
    } else if (Take("SEPARATOR")) {
      extras_.summary->separator = TakeWord();
    } else {
      return;
    }
  }
}

void OptionReader::TakeSearchOption() {
  queries::Selection& selection = options_.selection;
  if (Take("NOCONTENT")) {
    options_.with_content = false;
  } else if (Take("WITHSCORES")) {
    options_.with_scores = true;
  } else if (Take("WITHSORTKEYS")) {
    options_.with_sort_keys = true;
  } else if (Take("FILTER")) {
    TakeRange(2);
  } else if (Take("GEOFILTER")) {
    TakeRange(4);
  } else if (Take("HIGHLIGHT")) {
    TakeHighlight();
  } else if (Take("SUMMARIZE")) {
    TakeSummary();
  } else if (Take("LIMIT")) {
    options_.offset = TakeNumber(0, kResultsMax);
    options_.limit = TakeNumber(0, kResultsMax - options_.offset);
  } else if (Take("RETURN")) {
    TakeReturn();
  } else if (Take("SORTBY")) {
    const std::string_view field = TakeWord();
    selection.sort_by = field.substr(field.starts_with('@') ? 1 : 0);
    if (selection.sort_by.empty()) Fail("ERR SORTBY needs a field");
    selection.descending = !Take("ASC") && Take("DESC");
  } else if (Take("INKEYS")) {
    const queries::Words keys = TakeWords(TakeNumber(1, kResultsMax));
    selection.in_keys.assign(keys.begin(), keys.end());
    std::ranges::sort(selection.in_keys);
  } else if (Take("INFIELDS")) {
    const queries::Words fields = TakeList(kListedMax);
    selection.query.in_fields.assign(fields.begin(), fields.end());
  } else {
    TakeSharedOption();
  }
}

void OptionReader::ParseQueryText() {
  if (!error_.empty()) return;
  queries::Result<queries::Query> query = ParseQuery(schema_, options_.selection.query);
  if (!query) return Fail(query.error());
  options_.query = std::move(*query);
}

void OptionReader::CheckSortField() {
  const std::string& name = options_.selection.sort_by;
  if (name.empty() || std::ranges::count(options_.query.DistanceNames(), name) != 0) return;
  const queries::Field* field = schema_.Find(name);
  if (field == nullptr) return Fail("ERR Property `" + Shown(name) + "` not loaded nor in schema");
  if (field->type == queries::FieldType::kVector) Fail("ERR SORTBY cannot sort by a vector");
  options_.sorts_by_text =
      field->type == queries::FieldType::kText || field->type == queries::FieldType::kTag;
}

void OptionReader::CheckPaths() {
  size_t compile_steps = 0;
  for (const queries::Load& load : options_.selection.loads) {
    if (!schema_.on_json || !load.source.starts_with('$') || schema_.Find(load.source) != nullptr)
      continue;
    const json::Path path = json::ParsePath(load.source);
    if (!path.error.empty()) return Fail(path.error);
    compile_steps += path.compile_steps;
    if (compile_steps > queries::kPathPatternsMax * json::kStepsPerCompilation)
      return Fail("ERR The paths to load have too many regular expressions");
  }
}

void OptionReader::CheckExcerpts() {
  if (!extras_.highlight && !extras_.summary) return;
  const queries::Selection& selection = options_.selection;
  if (schema_.no_highlights) Fail("ERR An index with NOHL has no HIGHLIGHT or SUMMARIZE");
  if (schema_.on_json && (selection.loads_all || selection.query.dialect >= 3))
    Fail("ERR HIGHLIGHT and SUMMARIZE on JSON need RETURN, and DIALECT 1 or 2");
  std::set<std::string_view> known;
  for (const queries::Field& field : schema_.fields) known.insert({field.name, field.path});
  for (const queries::Load& load : selection.loads) known.insert(load.name);
  const auto check = [&](const std::string& name) {
    if (!known.contains(name)) Fail("ERR Property `" + Shown(name) + "` not loaded nor in schema");
  };
  if (extras_.highlight) std::ranges::for_each(extras_.highlight->fields, check);
  if (extras_.summary) std::ranges::for_each(extras_.summary->fields, check);
}

// As in Redis, a hit begins with its distances and the field that it is sorted by.
void OptionReader::OrderLoads() {
  queries::Selection& selection = options_.selection;
  extras_.shows_sort_field = selection.loads_all && schema_.Find(selection.sort_by) != nullptr;
  std::vector<std::string> distances = options_.query.DistanceNames();
  std::ranges::sort(distances);
  std::ranges::stable_sort(selection.loads, {}, [&](const queries::Load& load) {
    return std::pair(!std::ranges::binary_search(distances, load.name),
                     load.name != selection.sort_by);
  });
}

// Libraries name a scorer in every query, also where no score matters.
void OptionReader::ChooseScorer() {
  if (!options_.selection.scores) return;
  const std::string name = base::ToUpper(Shown(scorer_));
  const auto* const known =
      std::ranges::find_if(kScorers, [&](const auto& each) { return each.first == name; });
  if (known == std::end(kScorers)) {  // Such as HAMMING, which needs payloads.
    if (options_.query.HasText()) Fail("ERR The scorer " + Shown(scorer_) + " is not supported");
    return;
  }
  extras_.scoring = known->second;
  if (known->first != "BM25STD.NORM") return;
  options_.divides_by_best_score = true;
  if (!is_search_ || OrderOf(options_.selection, options_.query) != queries::Order::kScore)
    Fail("ERR The scorer BM25STD.NORM is supported only in FT.SEARCH without SORTBY and KNN");
}

queries::Result<QueryOptions> OptionReader::Finish() {
  ChooseScorer();
  options_.query.extras = extras_;
  CheckPaths();
  if (!error_.empty()) return std::unexpected(error_);
  return std::move(options_);
}

queries::Result<QueryOptions> OptionReader::ReadSearch() {
  queries::Selection& selection = options_.selection;
  is_search_ = true;
  selection.loads_all = true;
  while (!rest_.empty()) TakeSearchOption();
  ParseQueryText();
  CheckSortField();
  selection.count = options_.limit == 0 ? 0 : options_.offset + options_.limit;
  selection.scores =
      selection.count != 0 &&
      (options_.with_scores || OrderOf(selection, options_.query) == queries::Order::kScore);
  if (!options_.with_content || options_.limit == 0) {
    selection.loads_all = false;
    selection.loads.clear();
  }
  CheckExcerpts();
  OrderLoads();
  return Finish();
}

queries::Result<QueryOptions> OptionReader::ReadAggregate(aggregation::Pipeline& pipeline) {
  while (!rest_.empty()) {
    const queries::Result<size_t> words = pipeline.TakeClause(rest_);
    if (!words) return std::unexpected(words.error());
    if (*words != 0) {
      rest_ = rest_.subspan(*words);
    } else if (Take("WITHCURSOR")) {
      options_.with_cursor = true;
    } else if (options_.with_cursor && Take("COUNT")) {
      options_.page_rows = TakeNumber(1, INT64_MAX);
    } else if (options_.with_cursor && Take("MAXIDLE")) {
      options_.cursor_idle_ms = std::min(TakeNumber(1, INT64_MAX), QueryOptions().cursor_idle_ms);
    } else {
      TakeSharedOption();
    }
  }
  ParseQueryText();
  if (!error_.empty()) return std::unexpected(error_);
  const queries::Result<void> planned = pipeline.Plan(options_.query, options_.selection);
  if (!planned) Fail(planned.error());
  return Finish();
}

}  // namespace

std::string QueryOptions::SortKeyOf(const queries::Hit& hit) const {
  if (sorts_by_text) return "$" + hit.sort_text;
  return std::string("#").append(resp::DoubleText(hit.sort_number).view());
}

queries::Result<QueryOptions> ParseSearch(const queries::Schema& schema, queries::Words args,
                                          const QueryDefaults& defaults) {
  return OptionReader(schema, args, defaults).ReadSearch();
}

queries::Result<QueryOptions> ParseAggregate(const queries::Schema& schema, queries::Words args,
                                             aggregation::Pipeline& pipeline,
                                             const QueryDefaults& defaults) {
  return OptionReader(schema, args, defaults).ReadAggregate(pipeline);
}

}  // namespace server::search
