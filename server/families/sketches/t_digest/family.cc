#include "server/families/sketches/t_digest/family.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <string>

#include "server/call/numbers.h"
#include "server/commands/docs/command_doc.h"
#include "server/families/family_call.h"
#include "server/families/sketches/t_digest/distribution.h"

namespace server::t_digest {
namespace {

using commands::EqualsIgnoreCase;
using commands::OneKey;
using commands::ParseDouble;
using commands::ParseInteger;

constexpr int64_t kDefaultCompression = 100;
constexpr size_t kMergedCentroidsMax = 1'000'000;  // In all sources of one TDIGEST.MERGE.
constexpr double kNan = std::numeric_limits<double>::quiet_NaN();
constexpr double kInfinity = std::numeric_limits<double>::infinity();

// clang-format off
constexpr commands::CommandDoc kDocs[] = {
    {.name = "tdigest.create", .arguments = "key [COMPRESSION=compression:integer]",
     .keys = {OneKey(1, "RW insert")}},
    {.name = "tdigest.reset", .arguments = "key", .keys = {OneKey(1, "RW delete")}},
    {.name = "tdigest.add", .complexity = "O(compression + values * log values)",
     .arguments = "key value:double...", .keys = {OneKey(1, "RW insert")}},
    {.name = "tdigest.merge", .complexity = "O(centroids of all sketches * log centroids)",
     .arguments = "destination-key:key numkeys:integer source-key:key#1... "
                  "[COMPRESSION=compression:integer] [OVERRIDE]",
     .keys = {OneKey(1, "RW update"), commands::CountedKeys(2, "RO access")}},
    {.name = "tdigest.min", .arguments = "key", .keys = {OneKey(1, "RO access")}},
    {.name = "tdigest.max", .arguments = "key", .keys = {OneKey(1, "RO access")}},
    {.name = "tdigest.quantile", .complexity = "O(compression + quantiles * log compression)",
     .arguments = "key quantile:double...", .keys = {OneKey(1, "RO access")}},
    {.name = "tdigest.cdf", .complexity = "O(compression + values * log compression)",
     .arguments = "key value:double...", .keys = {OneKey(1, "RO access")}},
    {.name = "tdigest.rank", .complexity = "O(compression + values * log compression)",
     .arguments = "key value:double...", .keys = {OneKey(1, "RO access")}},
    {.name = "tdigest.revrank", .complexity = "O(compression + values * log compression)",
     .arguments = "key value:double...", .keys = {OneKey(1, "RO access")}},
    {.name = "tdigest.byrank", .complexity = "O(compression + ranks * log compression)",
     .arguments = "key rank:integer...", .keys = {OneKey(1, "RO access")}},
    {.name = "tdigest.byrevrank", .complexity = "O(compression + ranks * log compression)",
     .arguments = "key reverse_rank:integer...", .keys = {OneKey(1, "RO access")}},
    {.name = "tdigest.trimmed_mean", .complexity = "O(compression)",
     .arguments = "key low_cut_quantile:double high_cut_quantile:double",
     .keys = {OneKey(1, "RO access")}},
    {.name = "tdigest.info", .arguments = "key", .keys = {OneKey(1, "RO access")}},
};
// clang-format on

void Refuse(Call& call, std::string_view reason) {
  call.reply.Error("ERR T-Digest: " + std::string(reason));
}

// For a parser that replies with its error.
std::nullopt_t Refused(Call& call, std::string_view reason) {
  Refuse(call, reason);
  return std::nullopt;
}

std::nullopt_t RefusedArity(Call& call, std::string_view name) {
  return call.reply.Fail("ERR wrong number of arguments for '" + std::string(name) + "' command");
}

// If there is no sketch, it replies with an error and `value` is null.
Call::Found<Sketch> FindSketch(Call& call, const storage::HashedKey& key) {
  const Call::Found<Sketch> found = FindValue<Sketch>(call, key);
  if (found.ok && found.value == nullptr) Refuse(call, "key does not exist");
  return found;
}

const Sketch* SketchToRead(Call& call) { return FindSketch(call, call.Hash(call.args[1])).value; }

// A merge holds the centroids as they came, in sorted order, and as its result.
bool MayMerge(Call& call, size_t centroids) {
  return call.MayUse(3 * centroids * sizeof(Centroid));
}

void FinishWrite(Call& call, std::string_view event) {
  call.LogAsIs();
  call.Notify(KeyEvent::kModule, event, call.args[1]);
  call.reply.Ok();
}

std::optional<int64_t> ParseCompression(Call& call, std::string_view text) {
  const std::optional<int64_t> compression = ParseInteger(text);
  if (!compression) return Refused(call, "error parsing compression parameter");
  if (*compression < 1)
    return Refused(call, "compression parameter needs to be a positive integer");
  if (*compression > kCompressionMax)
    return Refused(call, "compression can be at most " + std::to_string(kCompressionMax));
  return compression;
}

std::optional<int64_t> ParseCreate(Call& call) {
  if (call.args.size() == 2) return kDefaultCompression;
  if (call.args.size() != 4) return RefusedArity(call, "tdigest.create");
  if (!EqualsIgnoreCase(call.args[2], "compression")) return Refused(call, "wrong keyword");
  return ParseCompression(call, call.args[3]);
}

struct MergeRequest {
  std::span<const std::string_view> sources;
  std::optional<int64_t> compression = std::nullopt;
  bool overrides = false;
};

std::optional<MergeRequest> ParseMerge(Call& call) {
  const std::optional<int64_t> count = ParseInteger(call.args[2]);
  if (!count) return Refused(call, "error parsing numkeys");
  if (*count < 1) return Refused(call, "numkeys needs to be a positive integer");
  if (*count > std::ssize(call.args) - 3) return RefusedArity(call, "tdigest.merge");
  MergeRequest request = {.sources = call.args.subspan(3, static_cast<size_t>(*count))};
  for (size_t at = 3 + request.sources.size(); at < call.args.size(); ++at) {
    if (EqualsIgnoreCase(call.args[at], "override")) {
      request.overrides = true;
      continue;
    }
    if (!EqualsIgnoreCase(call.args[at], "compression")) return Refused(call, "wrong keyword");
    if (++at == call.args.size()) return RefusedArity(call, "tdigest.merge");
    request.compression = ParseCompression(call, call.args[at]);
    if (!request.compression) return std::nullopt;
  }
  return request;
}

// Parses the arguments after the key.
std::optional<std::vector<double>> ParseValues(Call& call, std::string_view error) {
  std::vector<double> values;
  values.reserve(call.args.size() - 2);
  for (const std::string_view text : call.args.subspan(2)) {
    const std::optional<double> value = ParseDouble(text);
    if (!value) return Refused(call, error);
    values.push_back(*value);
  }
  return values;
}

bool IsFraction(double number) { return number >= 0 && number <= 1; }

void ReplyEstimates(Call& call, const Sketch& sketch, std::span<const double> inputs,
                    double (*estimate)(const Distribution&, double input)) {
  const Distribution distribution(sketch);
  call.reply.Array(inputs.size());
  for (const double input : inputs)
    call.reply.Double(sketch.size() == 0 ? kNan : estimate(distribution, input));
}

enum class From { kSmallest, kLargest };

int64_t WholeRank(const Distribution& distribution, double value, From from) {
  if (distribution.count() == 0) return -2;
  if (from == From::kSmallest ? value < distribution.min() : value > distribution.max()) return -1;
  const double below = distribution.RankOf(value);
  const double rank = from == From::kSmallest ? below : distribution.count() - below;
  return static_cast<int64_t>(std::ceil(rank - 0.5));  // A half is rounded down.
}

void ReplyRanks(Call& call, From from) {
  const Sketch* sketch = SketchToRead(call);
  if (sketch == nullptr) return;
  const std::optional<std::vector<double>> values = ParseValues(call, "error parsing value");
  if (!values) return;
  const Distribution distribution(*sketch);
  call.reply.Array(values->size());
  for (const double value : *values) call.reply.Integer(WholeRank(distribution, value, from));
}

void ReplyByRank(Call& call, double (*estimate)(const Distribution&, double rank)) {
  const Sketch* sketch = SketchToRead(call);
  if (sketch == nullptr) return;
  std::vector<double> ranks;
  for (const std::string_view text : call.args.subspan(2)) {
    const std::optional<int64_t> rank = ParseInteger(text);
    if (!rank) return Refuse(call, "error parsing rank");
    if (*rank < 0) return Refuse(call, "rank needs to be non negative");
    ranks.push_back(static_cast<double>(*rank));
  }
  ReplyEstimates(call, *sketch, ranks, estimate);
}

}  // namespace

std::span<const commands::CommandDoc> Docs() { return kDocs; }

void Create(Call& call) {
  const std::optional<int64_t> compression = ParseCreate(call);
  if (!compression) return;
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Call::Found<Sketch> found = FindValue<Sketch>(call, key);
  if (!found.ok) return;
  if (found.value != nullptr) return Refuse(call, "key already exists");
  if (!CreateValue(call, key, std::make_unique<Sketch>(*compression)).ok) return;
  FinishWrite(call, "tdigest.create");
}

void Reset(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Call::Found<Sketch> found = FindSketch(call, key);
  if (found.value == nullptr) return;
  {
    const Change change(call, found.item, key);
    found.value->Reset(found.value->compression());
  }
  FinishWrite(call, "tdigest.reset");
}

void Add(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Call::Found<Sketch> found = FindSketch(call, key);
  if (found.value == nullptr) return;
  if (!MayMerge(call, found.value->size() + call.args.size())) return;
  Observations added;
  added.centroids.reserve(call.args.size() - 2);
  for (const std::string_view text : call.args.subspan(2)) {
    const std::optional<double> value = ParseDouble(text);
    if (!value) return Refuse(call, "error parsing val parameter");
    if (!std::isfinite(*value)) return Refuse(call, "val parameter needs to be a finite number");
    added.Add(*value);
  }
  if (found.value->observations().weight + added.weight > kWeightMax)
    return Refuse(call, "overflow detected");
  {
    const Change change(call, found.item, key);
    found.value->Merge(std::move(added));
  }
  FinishWrite(call, "tdigest.add");
}

void Merge(Call& call) {
  const std::optional<MergeRequest> request = ParseMerge(call);
  if (!request) return;
  const storage::HashedKey key = call.Hash(call.args[1]);
  Call::Found<Sketch> found = FindValue<Sketch>(call, key);
  if (!found.ok) return;

  const bool keeps = found.value != nullptr && !request->overrides;
  Observations all = keeps ? found.value->observations() : Observations();
  int64_t compression = keeps ? found.value->compression() : 0;
  for (const std::string_view name : request->sources) {
    const Sketch* source = FindSketch(call, call.Hash(name)).value;
    if (source == nullptr) return;
    if (!MayMerge(call, all.centroids.size() + source->size())) return;
    all.Add(source->observations());
    if (all.weight > kWeightMax) return Refuse(call, "overflow detected");
    if (all.centroids.size() > kMergedCentroidsMax)
      return Refuse(call, "too many centroids at once: merge in several steps");
    if (!keeps) compression = std::max(compression, source->compression());
  }
  compression = request->compression.value_or(compression);

  if (found.value == nullptr) found = CreateValue(call, key, std::make_unique<Sketch>(compression));
  if (!found.ok) return;
  {
    const Change change(call, found.item, key);
    found.value->Reset(compression);
    found.value->Merge(std::move(all));
  }
  FinishWrite(call, "tdigest.merge");
}

void Min(Call& call) {
  const Sketch* sketch = SketchToRead(call);
  if (sketch == nullptr) return;
  call.reply.Double(sketch->size() == 0 ? kNan : sketch->observations().min);
}

void Max(Call& call) {
  const Sketch* sketch = SketchToRead(call);
  if (sketch == nullptr) return;
  call.reply.Double(sketch->size() == 0 ? kNan : sketch->observations().max);
}

void Quantile(Call& call) {
  const Sketch* sketch = SketchToRead(call);
  if (sketch == nullptr) return;
  const std::optional<std::vector<double>> quantiles = ParseValues(call, "error parsing quantile");
  if (!quantiles) return;
  if (!std::ranges::all_of(*quantiles, IsFraction))
    return Refuse(call, "quantile should be in [0,1]");
  ReplyEstimates(call, *sketch, *quantiles, [](const Distribution& all, double quantile) {
    return all.ValueAt(quantile * all.count());
  });
}

void Cdf(Call& call) {
  const Sketch* sketch = SketchToRead(call);
  if (sketch == nullptr) return;
  const std::optional<std::vector<double>> values = ParseValues(call, "error parsing cdf");
  if (!values) return;
  ReplyEstimates(call, *sketch, *values, [](const Distribution& all, double value) {
    return all.RankOf(value) / all.count();
  });
}

void Rank(Call& call) { ReplyRanks(call, From::kSmallest); }
void RevRank(Call& call) { ReplyRanks(call, From::kLargest); }

void ByRank(Call& call) {
  ReplyByRank(call, [](const Distribution& all, double rank) {
    return rank < all.count() ? all.ValueAt(rank) : kInfinity;
  });
}

void ByRevRank(Call& call) {
  ReplyByRank(call, [](const Distribution& all, double rank) {
    return rank < all.count() ? all.ValueAt(all.count() - 1 - rank) : -kInfinity;
  });
}

void TrimmedMean(Call& call) {
  const Sketch* sketch = SketchToRead(call);
  if (sketch == nullptr) return;
  const std::optional<double> low = ParseDouble(call.args[2]);
  const std::optional<double> high = ParseDouble(call.args[3]);
  if (!low) return Refuse(call, "error parsing low_cut_percentile");
  if (!high) return Refuse(call, "error parsing high_cut_percentile");
  if (!IsFraction(*low) || !IsFraction(*high))
    return Refuse(call, "low_cut_percentile and high_cut_percentile should be in [0,1]");
  if (*low >= *high)
    return Refuse(call, "low_cut_percentile should be lower than high_cut_percentile");
  call.reply.Double(sketch->size() == 0 ? kNan : Distribution(*sketch).TrimmedMean(*low, *high));
}

void Info(Call& call) {
  const Sketch* sketch = SketchToRead(call);
  if (sketch == nullptr) return;
  const auto weight = static_cast<int64_t>(sketch->observations().weight);
  const std::pair<std::string_view, int64_t> fields[] = {
      {"Compression", sketch->compression()},
      {"Capacity", sketch->capacity()},
      {"Merged nodes", static_cast<int64_t>(sketch->size())},
      {"Unmerged nodes", 0},
      {"Merged weight", weight},
      {"Unmerged weight", 0},
      {"Observations", weight},
      {"Total compressions", sketch->merges()},
      {"Memory usage", static_cast<int64_t>(sketch->memory_bytes())},
  };
  call.reply.Map(std::size(fields));
  for (const auto& [name, number] : fields) {
    call.reply.Simple(name);
    call.reply.Integer(number);
  }
}

}  // namespace server::t_digest
