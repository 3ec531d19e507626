#include "server/families/search/aggregation/clauses.h"

#include <algorithm>

#include "base/ascii.h"
#include "server/families/search/aggregation/word_reader.h"

namespace server::aggregation {
namespace {

void ReadLoad(WordReader& reader, Clauses& clauses) {
  for (const Clause& step : clauses.steps) {
    if (step.type == Clause::Type::kGroup) reader.Reject("it cannot follow GROUPBY");
  }
  if (reader.Take("*")) {
    clauses.loads_all = true;
    return;
  }
  for (WordReader list = reader.Counted(); list.has_more();) {
    const std::string source = list.Property();
    clauses.loads.push_back({source, list.Take("as") ? std::string(list.Word()) : source});
  }
  if (clauses.loads.size() > kMaxProperties) reader.Fail(Beyond(kMaxProperties, "properties"));
}

std::string GeneratedName(std::string_view function, queries::Words arguments) {
  std::string name = "__generated_alias" + std::string(function);
  for (size_t i = 0; i < arguments.size(); ++i) {
    if (i > 0) name += ',';
    name += arguments[i].substr(arguments[i].starts_with('@') ? 1 : 0);
  }
  return base::ToLower(name);
}

Reduction ReadReduction(WordReader& reader) {
  const std::string_view function = reader.Word();
  const std::optional<Reducer::Type> type = FindReducer(function);
  if (!type) {
    reader.Fail(Failure("the reducer " + Quoted(function) + " is not supported"));
    return {};
  }
  Reduction reduction{.type = *type};
  WordReader list = reader.Counted();
  const queries::Words arguments = list.rest();
  if (type != Reducer::Type::kCount) reduction.property = list.Property();
  if (type == Reducer::Type::kFirstValue && list.Take("by")) reduction.by = list.Key();
  if (type == Reducer::Type::kQuantile) {
    reduction.argument = Value::Text(std::string(list.Word())).ToNumber().value_or(-1);
    if (!(reduction.argument >= 0 && reduction.argument <= 1))
      reader.Reject("QUANTILE needs a fraction from 0 to 1");
  }
  if (type == Reducer::Type::kRandomSample) {
    const uint64_t size = list.Number();
    if (size > kMaxSampleSize) reader.Fail(Beyond(kMaxSampleSize, "values in RANDOM_SAMPLE"));
    reduction.argument = static_cast<double>(size);
  }
  if (!list.rest().empty()) {
    reader.Reject("too many arguments for " + Quoted(function));
    return {};
  }
  reduction.name = reader.Take("as") ? reader.Word() : GeneratedName(function, arguments);
  return reduction;
}

Clause ReadGroup(WordReader& reader) {
  Clause clause{.type = Clause::Type::kGroup};
  for (WordReader list = reader.Counted(); list.has_more();)
    clause.keys.push_back({list.Property()});
  while (reader.Take("reduce")) {
    clause.reductions.push_back(ReadReduction(reader));
    if (clause.reductions.size() > kMaxProperties)
      reader.Fail(Beyond(kMaxProperties, "properties"));
  }
  return clause;
}

Clause ReadSort(WordReader& reader) {
  Clause clause{.type = Clause::Type::kSort};
  for (WordReader list = reader.Counted(); list.has_more();) clause.keys.push_back(list.Key());
  const uint64_t max = reader.Take("max") ? reader.Number() : 0;
  if (max > 0) clause.window.end = max;
  return clause;
}

Clause ReadApply(WordReader& reader) {
  Clause clause{.expression = std::string(reader.Word(kMaxExpressionBytes))};
  clause.name = reader.Take("as") ? reader.Word() : std::string_view(clause.expression);
  return clause;
}

// Joins a LIMIT with the SORTBY beside it, which then holds only the rows that it passes on.
void AddSort(Clause clause, std::vector<Clause>& steps) {
  size_t index = steps.size();
  while (clause.keys.empty() && index > 0 && steps[index - 1].type == Clause::Type::kApply) --index;
  Clause* last = index > 0 ? &steps[index - 1] : nullptr;
  if (last == nullptr || last->type != Clause::Type::kSort ||
      (!last->keys.empty() && !clause.keys.empty())) {
    steps.push_back(std::move(clause));
  } else if (clause.keys.empty()) {
    last->window = last->window.Then(clause.window);
  } else {
    last->keys = std::move(clause.keys);
    last->window = clause.window.Then(last->window);
  }
}

uint64_t SaturatedSum(uint64_t a, uint64_t b) { return a + std::min(b, UINT64_MAX - a); }

}  // namespace

Window Window::Then(Window inner) const {
  return {std::min(end, SaturatedSum(begin, inner.begin)),
          std::min(end, SaturatedSum(begin, inner.end))};
}

Result<size_t> Clauses::Take(queries::Words args) {
  if (args.empty()) return 0;
  std::string error;
  WordReader reader(args, args[0], error);
  if (reader.Take("addscores")) {
    adds_scores = true;
  } else if (reader.Take("load")) {
    ReadLoad(reader, *this);
  } else if (reader.Take("groupby")) {
    steps.push_back(ReadGroup(reader));
  } else if (reader.Take("apply")) {
    steps.push_back(ReadApply(reader));
  } else if (reader.Take("filter")) {
    steps.push_back({.type = Clause::Type::kFilter,
                     .expression = std::string(reader.Word(kMaxExpressionBytes))});
  } else if (reader.Take("sortby")) {
    AddSort(ReadSort(reader), steps);
  } else if (reader.Take("limit")) {
    const uint64_t offset = reader.Number();
    const Window window{offset, SaturatedSum(offset, reader.Number())};
    AddSort({.type = Clause::Type::kSort, .window = window}, steps);
  }
  if (!error.empty()) return std::unexpected(std::move(error));
  if (steps.size() > kMaxClauses) return Beyond(kMaxClauses, "clauses");
  return args.size() - reader.rest().size();
}

}  // namespace server::aggregation
