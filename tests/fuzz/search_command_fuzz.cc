// libFuzzer target: the first line has the words of a query after its index, between tabs. They are
// read as FT.SEARCH, FT.AGGREGATE and FT.HYBRID. Each further line has the values of one hit.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/field_codec.h"
#include "server/families/search/hybrid_options.h"
#include "tests/fuzz/require.h"

namespace server::search {
namespace {

constexpr std::string_view kDefinition =
    "SCHEMA t TEXT g TAG SORTABLE n NUMERIC p GEO v VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC "
    "L2";

std::vector<std::string_view> SplitAt(char delimiter, std::string_view input) {
  std::vector<std::string_view> parts;
  for (size_t begin = 0; begin <= input.size(); begin += parts.back().size() + 1)
    parts.push_back(input.substr(begin, input.find(delimiter, begin) - begin));
  return parts;
}

// A leader gets the selection as bytes, and parses its query again.
void RequireLeaderAccepts(const queries::Schema& schema, const QueryOptions& options) {
  const auto sent = base::DecodeFields<queries::Selection>(base::EncodeFields(options.selection));
  Require(sent.has_value());
  const queries::Result<queries::Query> query = queries::ParseQuery(schema, sent->query);
  Require(query && query->nearest.has_value() == options.query.nearest.has_value());
}

// Returns the number of rows, or nullopt after an error.
std::optional<size_t> Aggregate(aggregation::Pipeline& pipeline,
                                const queries::Selection& selection, queries::Words lines) {
  for (size_t number = 0; number < lines.size(); ++number) {
    queries::Hit hit{.key = std::to_string(number), .score = static_cast<double>(number % 3)};
    const std::vector<std::string_view> values = SplitAt('\t', lines[number]);
    for (size_t i = 0; i < std::min(values.size(), selection.loads.size()); ++i) {
      const queries::Load& load = selection.loads[i];
      hit.values.push_back({load.name, std::string(values[i]), load.source == "n"});
    }
    if (!pipeline.Push(std::move(hit))) return std::nullopt;
  }
  const queries::Result<aggregation::Rows> rows = pipeline.Finish(lines.size());
  return rows ? std::optional(rows->rows.size()) : std::nullopt;
}

// A query that restarts must end as it would have the first time.
void RequireRepeatable(aggregation::Pipeline& pipeline, const queries::Selection& selection,
                       queries::Words lines) {
  const std::optional<size_t> first = Aggregate(pipeline, selection, lines);
  pipeline.Restart();
  Require(Aggregate(pipeline, selection, lines) == first);
}

void RunCommands(std::string_view input) {
  const queries::Schema schema = queries::ParseSchema(SplitAt(' ', kDefinition)).value();
  const std::vector<std::string_view> lines = SplitAt('\n', input);
  const std::vector<std::string_view> args = SplitAt('\t', lines[0]);
  const queries::Words hits = queries::Words(lines).subspan(1);

  if (const auto options = ParseSearch(schema, args)) RequireLeaderAccepts(schema, *options);

  aggregation::Pipeline plain(schema);
  if (const auto options = ParseAggregate(schema, args, plain)) {
    RequireLeaderAccepts(schema, *options);
    RequireRepeatable(plain, options->selection, hits);
  }

  aggregation::Pipeline fused(schema);
  if (const auto options = ParseHybrid(schema, args, fused)) {
    const auto& [text, vector] = options->searches;
    RequireLeaderAccepts(schema, text);
    RequireLeaderAccepts(schema, vector);
    Require(!text.query.nearest && vector.selection.sort_by == kHybridDistance);
    RequireRepeatable(fused, text.selection, hits);
  }
}

}  // namespace
}  // namespace server::search

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  server::search::RunCommands({reinterpret_cast<const char*>(data), size});
  return 0;
}
