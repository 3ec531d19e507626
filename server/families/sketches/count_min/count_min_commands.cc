#include <algorithm>
#include <cmath>
#include <optional>
#include <vector>

#include "server/call/numbers.h"
#include "server/commands/docs/command_doc.h"
#include "server/families/family_call.h"
#include "server/families/sketches/count_min/family.h"

namespace server::count_min {
namespace {

using commands::ParseInteger;
using Found = Call::Found<CountMinSketch>;
using Sources = std::vector<CountMinSketch::Source>;

constexpr uint64_t kMergeBytesMax = uint64_t{512} << 20;  // Of all sources together.

// The value is null after a reply with an error.
Found FindExisting(Call& call, const storage::HashedKey& key) {
  const Found found = FindValue<CountMinSketch>(call, key);
  if (found.ok && found.value == nullptr) call.reply.Error("CMS: key does not exist");
  return found;
}

void Create(Call& call, CountMinSketch::Shape shape) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  if (call.Find(key) != nullptr) return call.reply.Error("CMS: key already exists");
  if (!call.MayStore(CountMinSketch::BytesOf(shape))) return;
  std::unique_ptr<CountMinSketch> sketch = CountMinSketch::Create(shape);
  if (sketch == nullptr)
    return call.reply.Error("CMS: a sketch can have at most 512 MiB and a depth of 1024");
  if (!CreateValue(call, key, std::move(sketch)).ok) return;
  call.LogAsIs();
  call.reply.Ok();
}

std::optional<double> ParseFraction(std::string_view text) {
  const std::optional<double> value = commands::ParseDouble(text);
  return value && *value > 0 && *value < 1 ? value : std::nullopt;
}

// Returns how many sources CMS.MERGE names, or 0 after replying with an error.
size_t CountSources(Call& call) {
  const auto fail = [&](std::string_view error) {
    call.reply.Error(error);
    return size_t{0};
  };
  const std::optional<int64_t> count = ParseInteger(call.args[2]);
  if (!count) return fail("CMS: invalid numkeys");
  if (*count <= 0) return fail("CMS: Number of keys must be positive");
  if (*count > std::ssize(call.args) - 3) return fail("CMS: wrong number of keys");
  return static_cast<size_t>(*count);
}

// Returns the sources of CMS.MERGE, or nothing after replying with an error.
Sources FindSources(Call& call, size_t count, const CountMinSketch& destination) {
  const auto fail = [&](std::string_view error) {
    call.reply.Error(error);
    return Sources{};
  };
  const std::span<const std::string_view> weights = call.args.subspan(3 + count);
  if (!weights.empty() && !base::EqualsIgnoreCase(weights[0], "weights"))
    return fail("CMS: wrong number of keys");
  if (!weights.empty() && weights.size() != count + 1)
    return fail("CMS: wrong number of keys/weights");
  if (count * destination.tables().total_bytes() > kMergeBytesMax && !call.applying())
    return fail("CMS: the sources have more than 512 MiB together: merge them in several steps");

  Sources sources;
  for (size_t i = 0; i < count; ++i) {
    const std::optional<int64_t> weight = weights.empty() ? 1 : ParseInteger(weights[i + 1]);
    if (!weight) return fail("CMS: invalid weight value");
    const CountMinSketch* sketch = FindExisting(call, call.Hash(call.args[3 + i])).value;
    if (sketch == nullptr) return {};
    if (sketch->shape() != destination.shape()) return fail("CMS: width/depth is not equal");
    sources.push_back({sketch, *weight});
  }
  return sources;
}

}  // namespace

void InitByDim(Call& call) {
  const std::optional<int64_t> width = ParseInteger(call.args[2]);
  if (!width || *width < 1) return call.reply.Error("CMS: invalid width");
  const std::optional<int64_t> depth = ParseInteger(call.args[3]);
  if (!depth || *depth < 1) return call.reply.Error("CMS: invalid depth");
  Create(call, {.width = static_cast<uint64_t>(*width), .depth = static_cast<uint64_t>(*depth)});
}

void InitByProb(Call& call) {
  const std::optional<double> error = ParseFraction(call.args[2]);
  if (!error) return call.reply.Error("CMS: invalid overestimation value");
  const std::optional<double> probability = ParseFraction(call.args[3]);
  if (!probability) return call.reply.Error("CMS: invalid prob value");
  // A row exceeds the error with a probability of at most 1/2. Unlike a logarithm, ilogb is exact.
  Create(call, {.width = static_cast<uint64_t>(std::min(std::ceil(2 / *error), 1e18)),
                .depth = static_cast<uint64_t>(-std::ilogb(*probability))});
}

void IncrBy(Call& call) {
  if (call.args.size() % 2 != 0)
    return call.reply.Error("ERR wrong number of arguments for 'cms.incrby' command");
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Found found = FindExisting(call, key);
  if (found.value == nullptr) return;
  for (size_t i = 3; i < call.args.size(); i += 2) {
    const std::optional<int64_t> increment = ParseInteger(call.args[i]);
    if (!increment) return call.reply.Error("CMS: Cannot parse number");
    if (*increment < 0) return call.reply.Error("CMS: Number cannot be negative");
  }

  const Change change(call, found.item, key);
  call.reply.Array(call.args.size() / 2 - 1);
  for (size_t i = 2; i < call.args.size(); i += 2) {
    const auto increment = static_cast<uint64_t>(*ParseInteger(call.args[i + 1]));
    const uint32_t estimate = found.value->Increase(call.args[i], increment);
    if (estimate == CountMinSketch::kCounterMax) {
      call.reply.Error("CMS: INCRBY overflow");
    } else {
      call.reply.Integer(estimate);
    }
  }
  call.LogAsIs();
}

void Query(Call& call) {
  const CountMinSketch* sketch = FindExisting(call, call.Hash(call.args[1])).value;
  if (sketch == nullptr) return;
  call.reply.Array(call.args.size() - 2);
  for (const std::string_view item : call.args.subspan(2))
    call.reply.Integer(sketch->Estimate(item));
}

void Merge(Call& call) {
  // With an invalid count, nobody has checked the user's right to the destination.
  const size_t count = CountSources(call);
  if (count == 0) return;
  const storage::HashedKey key = call.Hash(call.args[1]);
  const Found found = FindExisting(call, key);
  if (found.value == nullptr) return;
  const Sources sources = FindSources(call, count, *found.value);
  if (sources.empty()) return;
  if (!found.value->CanMerge(sources)) return call.reply.Error("CMS: MERGE overflow");
  // A script's undo log, or a checkpoint on any replica, may keep all the old counters.
  if (!call.MayUse(found.value->tables().total_bytes())) return;
  const Change change(call, found.item, key);
  found.value->Merge(sources);
  call.LogAsIs();
  call.reply.Ok();
}

void Info(Call& call) {
  const CountMinSketch* sketch = FindExisting(call, call.Hash(call.args[1])).value;
  if (sketch == nullptr) return;
  const std::pair<std::string_view, uint64_t> fields[] = {{"width", sketch->shape().width},
                                                          {"depth", sketch->shape().depth},
                                                          {"count", sketch->size()}};
  call.reply.Map(std::size(fields));
  for (const auto& [name, value] : fields) {
    call.reply.Simple(name);
    call.reply.Integer(static_cast<int64_t>(value));
  }
}

std::span<const commands::CommandDoc> Docs() {
  constexpr commands::KeyDoc kReads = commands::OneKey(1, "RO access");
  constexpr commands::KeyDoc kCreates = commands::OneKey(1, "RW insert");
  // clang-format off
  static constexpr commands::CommandDoc kDocs[] = {
      {.name = "cms.initbydim", .complexity = "O(width * depth)",
       .arguments = "key width:integer depth:integer", .keys = {kCreates}},
      {.name = "cms.initbyprob", .complexity = "O(width * depth)",
       .arguments = "key error:double probability:double", .keys = {kCreates}},
      {.name = "cms.incrby", .complexity = "O(items * depth)",
       .arguments = "key items(item increment:integer)...",
       .keys = {commands::OneKey(1, "RW access update")}},
      {.name = "cms.query", .complexity = "O(items * depth)", .arguments = "key item...",
       .keys = {kReads}},
      {.name = "cms.merge", .complexity = "O(sources * width * depth)",
       .arguments = "destination:key numkeys:integer source:key#1... [WEIGHTS=weight:integer...]",
       .keys = {commands::OneKey(1, "RW update"), commands::CountedKeys(2, "RO access")}},
      {.name = "cms.info", .arguments = "key", .keys = {kReads}},
  };
  // clang-format on
  return kDocs;
}

}  // namespace server::count_min
