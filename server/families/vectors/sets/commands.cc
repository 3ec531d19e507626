#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "server/call/numbers.h"
#include "server/families/family_call.h"
#include "server/families/json/text.h"
#include "server/families/vectors/sets/family.h"
#include "server/families/vectors/sets/filter.h"

namespace server::vector_sets {
namespace {

using base::EqualsIgnoreCase;
using vectors::Precision;

constexpr int64_t kBreadthMax = 1'000'000;
constexpr size_t kRepeatedBytesMax = 64 << 20;  // Of a reply to VRANDMEMBER with a negative count.
constexpr std::string_view kInvalidVector = "ERR invalid vector specification";
constexpr std::string_view kNotFinite = "ERR the vector's components and length must be finite";

Call::Found<VectorSet> FindSet(Call& call) {
  return FindValue<VectorSet>(call, call.Hash(call.args[1]));
}

// Finds the element args[2].
std::optional<Slot> FindElement(const Call& call, const VectorSet* set) {
  return set != nullptr ? set->Find(call.args[2]) : std::nullopt;
}

std::optional<size_t> ParseBetween(std::string_view text, int64_t least, int64_t most) {
  const std::optional<int64_t> number = commands::ParseInteger(text);
  if (!number || *number < least || *number > most) return std::nullopt;
  return static_cast<size_t>(*number);
}

// Takes `FP32 bytes` or `VALUES count value...`. Returns an empty vector if it is malformed.
std::vector<float> TakeVector(std::span<const std::string_view>& args) {
  if (args.size() < 2) return {};
  std::vector<float> vector;
  if (EqualsIgnoreCase(args[0], "fp32")) {
    if (args[1].size() % 4 != 0 || args[1].size() / 4 > vectors::kDimensionsMax) return {};
    vector.resize(args[1].size() / 4);
    args[1].copy(reinterpret_cast<char*>(vector.data()), args[1].size());
    args = args.subspan(2);
    return vector;
  }
  const std::optional<size_t> count = ParseBetween(args[1], 1, vectors::kDimensionsMax);
  if (!EqualsIgnoreCase(args[0], "values") || !count || *count > args.size() - 2) return {};
  for (const std::string_view text : args.subspan(2, *count)) {
    const std::optional<double> value = commands::ParseDouble(text);
    if (!value) return {};
    vector.push_back(static_cast<float>(*value));
  }
  args = args.subspan(2 + *count);
  return vector;
}

std::string DimensionMismatch(size_t got, const VectorSet& set) {
  return "ERR Vector dimension mismatch - got " + std::to_string(got) + " but set has " +
         std::to_string(set.index().space().dimensions());
}

std::string InputMismatch(size_t got, const VectorSet& set) {
  return "ERR Input dimension mismatch for projection - got " + std::to_string(got) +
         " but projection expects " + std::to_string(set.projection().inputs);
}

std::string WrongArity(std::string_view name) {
  return "ERR wrong number of arguments for '" + std::string(name) + "' command";
}

std::string_view PrecisionName(Precision precision) {
  if (precision == Precision::kBit) return "bin";
  return precision == Precision::kInt8 ? "int8" : "f32";
}

double Score(const vectors::Neighbor& neighbor) { return 1 - double{neighbor.distance} / 2; }

void ReplyAttributes(Call& call, std::string_view attributes) {
  attributes.empty() ? call.reply.Null() : call.reply.Bulk(attributes);
}

void ReplyNeighbors(Call& call, const VectorSet& set, std::span<const vectors::Neighbor> neighbors,
                    bool scores, bool attributes) {
  const size_t details = size_t{scores} + size_t{attributes};
  const bool is_map = details > 0 && call.reply.version() == 3;
  is_map ? call.reply.Map(neighbors.size()) : call.reply.Array(neighbors.size() * (1 + details));
  for (const vectors::Neighbor& neighbor : neighbors) {
    call.reply.Bulk(set.name(neighbor.slot));
    if (is_map && details == 2) call.reply.Array(2);
    if (scores) call.reply.Double(Score(neighbor));
    if (attributes) ReplyAttributes(call, set.attributes(neighbor.slot));
  }
}

// A search has a bit for each node, and three growing heaps of the nodes that it keeps.
size_t SearchBytes(const VectorSet& set, size_t kept) {
  return set.size() / 8 + 6 * sizeof(vectors::Neighbor) * std::min(kept, set.size());
}

struct AddRequest {
  uint32_t reduce = 0;
  std::vector<float> vector;
  std::string_view name;
  Precision precision = Precision::kInt8;
  uint32_t degree = 16;
  size_t breadth = 128;  // Redis has 200, which gives this graph no better recall.
  std::optional<std::string_view> attributes;
};

// This and the next two functions return an error, or an empty text.
std::string ParseAdd(std::span<const std::string_view> args, AddRequest& request) {
  if (EqualsIgnoreCase(args[0], "reduce")) {
    const std::optional<size_t> reduce = ParseBetween(args[1], 1, vectors::kDimensionsMax);
    if (!reduce) return std::string(kInvalidVector);
    request.reduce = static_cast<uint32_t>(*reduce);
    args = args.subspan(2);
  }
  request.vector = TakeVector(args);
  if (request.vector.size() < std::max(request.reduce, 1u)) return std::string(kInvalidVector);
  if (request.vector.size() * request.reduce > kProjectionEntriesMax) {
    return "ERR REDUCE supports at most 16777216 for the product of both dimensions";
  }
  if (args.empty()) return WrongArity("VADD");
  request.name = args[0];
  for (size_t i = 1; i < args.size(); ++i) {
    const auto is = [&](std::string_view option) { return EqualsIgnoreCase(args[i], option); };
    const bool has_value = i + 1 < args.size();
    if (is("noquant")) {
      request.precision = Precision::kFloat32;
    } else if (is("q8")) {
      request.precision = Precision::kInt8;
    } else if (is("bin")) {
      request.precision = Precision::kBit;
    } else if (is("setattr") && has_value) {
      request.attributes = args[++i];
    } else if (is("ef") && has_value) {
      request.breadth = ParseBetween(args[++i], 1, kBreadthMax).value_or(0);
      if (request.breadth == 0) return "ERR invalid EF";
    } else if (is("m") && has_value) {
      const std::optional<size_t> degree = ParseBetween(args[++i], vectors::kDegreeMin, 4096);
      if (!degree) return "ERR invalid M";
      if (*degree > vectors::kDegreeMax) return "ERR M above 256 is not supported";
      request.degree = static_cast<uint32_t>(*degree);
    } else if (!is("cas")) {  // CAS only chooses a thread in Redis.
      return "ERR invalid option after element";
    }
  }
  return {};
}

std::string CheckAdd(const AddRequest& request, const VectorSet& set) {
  const size_t given = request.vector.size();
  const uint32_t inputs = set.projection().inputs;
  if (request.precision != set.index().space().precision()) {
    return "ERR asked quantization mismatch with existing vector set";
  }
  if (request.degree != set.index().degree()) {
    return "ERR asked M value mismatch with existing vector set";
  }
  if ((request.reduce != 0 ? request.reduce : given) != set.index().space().dimensions() ||
      (request.reduce == 0 && inputs != 0)) {
    return DimensionMismatch(given, set);
  }
  if (request.reduce == 0) return {};
  if (inputs == 0) return "ERR cannot add projection to existing set without projection";
  return given == inputs ? "" : InputMismatch(given, set);
}

struct SimRequest {
  bool scores = false;
  bool attributes = false;
  bool exact = false;
  size_t count = 10;
  size_t breadth = 100;
  size_t filter_visits = 0;  // 0: the default.
  double epsilon = 1;
  std::optional<Filter> filter;
};

std::string ParseSim(std::span<const std::string_view> args, SimRequest& request) {
  for (size_t i = 0; i < args.size(); ++i) {
    const auto is = [&](std::string_view option) { return EqualsIgnoreCase(args[i], option); };
    const bool has_value = i + 1 < args.size();
    if (is("withscores")) {
      request.scores = true;
    } else if (is("withattribs")) {
      request.attributes = true;
    } else if (is("truth")) {
      request.exact = true;
    } else if (is("count") && has_value) {
      request.count = ParseBetween(args[++i], 1, INT64_MAX).value_or(0);
      if (request.count == 0) return "ERR invalid COUNT";
    } else if (is("ef") && has_value) {
      request.breadth = ParseBetween(args[++i], 1, kBreadthMax).value_or(0);
      if (request.breadth == 0) return "ERR invalid EF";
    } else if (is("filter-ef") && has_value) {
      request.filter_visits = ParseBetween(args[++i], 1, INT64_MAX).value_or(0);
      if (request.filter_visits == 0) return "ERR invalid FILTER-EF";
    } else if (is("epsilon") && has_value) {
      request.epsilon = commands::ParseDouble(args[++i]).value_or(0);
      if (request.epsilon <= 0) return "ERR invalid EPSILON";
    } else if (is("filter") && has_value) {
      if (args[++i].size() > kFilterBytesMax) return "ERR FILTER is longer than 65536 bytes";
      if (const auto near = request.filter.emplace(args[i]).error()) {
        return "ERR syntax error in FILTER expression near: " + std::string(*near);
      }
    } else if (!is("nothread")) {
      return "ERR syntax error in VSIM command";
    }
  }
  return {};
}

// Takes the element or vector that VSIM compares with, or replies with an error.
std::optional<std::string> TakeQuery(Call& call, const VectorSet& set,
                                     std::span<const std::string_view>& args) {
  const vectors::Space& space = set.index().space();
  if (EqualsIgnoreCase(args[0], "ele")) {
    const std::optional<Slot> slot = set.Find(args[1]);
    if (!slot) return call.reply.Fail("ERR element not found in set");
    args = args.subspan(2);
    const std::string row(set.index().row(*slot));
    if (space.precision() != Precision::kInt8) return row;
    // Rounding has changed the length. Redis's scores are those of a query of length 1.
    return space.Encode(space.Decode(row.data())).value_or(row);
  }
  const uint32_t inputs = set.projection().inputs;
  std::vector<float> vector = TakeVector(args);
  if (vector.empty()) return call.reply.Fail(kInvalidVector);
  if (vector.size() == inputs) vector = set.projection().Apply(vector, space.dimensions());
  if (vector.size() != space.dimensions())
    return call.reply.Fail((inputs != 0 ? InputMismatch : DimensionMismatch)(vector.size(), set));
  std::optional<std::string> row = space.Encode(vector);
  if (!row) return call.reply.Fail(kNotFinite);
  return row;
}

bool IsRangeBound(std::string_view bound) {
  return bound == "-" || bound == "+" || (bound.size() > 1 && (bound[0] == '[' || bound[0] == '('));
}

}  // namespace

void VAdd(Call& call) {
  AddRequest request;
  std::string error = ParseAdd(call.args.subspan(2), request);
  if (!error.empty()) return call.reply.Error(error);
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = FindValue<VectorSet>(call, key);
  if (!found.ok) return;

  std::unique_ptr<VectorSet> created;
  if (found.value == nullptr) {
    const auto given = static_cast<uint32_t>(request.vector.size());
    created = std::make_unique<VectorSet>(
        vectors::Space(request.precision, request.reduce != 0 ? request.reduce : given),
        request.degree, Projection{.inputs = request.reduce != 0 ? given : 0});
  }
  VectorSet& set = found.value != nullptr ? *found.value : *created;
  error = CheckAdd(request, set);
  if (!error.empty()) return call.reply.Error(error);
  const size_t projection_bytes = 2 * sizeof(double) * set.projection().inputs;
  if (!call.MayUse(projection_bytes + SearchBytes(set, request.breadth))) return;
  if (request.reduce != 0) request.vector = set.projection().Apply(request.vector, request.reduce);
  const std::optional<std::string> row = set.index().space().Encode(request.vector);
  if (!row) return call.reply.Error(kNotFinite);

  const size_t size_before = set.size();
  const auto put = [&] {
    const Slot slot = set.Put(request.name, *row, request.breadth);
    if (request.attributes) set.SetAttributes(slot, *request.attributes);
    return set.size() > size_before;
  };
  bool added = false;
  if (found.value == nullptr) {
    added = put();
    if (!CreateValue(call, key, std::move(created)).ok) return;
  } else {
    const Change change(call, found.item, key);
    added = put();
  }
  call.LogAsIs();
  call.reply.Bool(added);
}

void VSim(Call& call) {
  const auto found = FindSet(call);
  if (!found.ok) return;
  if (found.value == nullptr) return call.reply.Array(0);
  const VectorSet& set = *found.value;
  std::span<const std::string_view> args = call.args.subspan(2);
  const std::optional<std::string> row = TakeQuery(call, set, args);
  if (!row) return;
  SimRequest request;
  const std::string error = ParseSim(args, request);
  if (!error.empty()) return call.reply.Error(error);

  vectors::Query query = {row->data(), std::min(request.count, set.size()), request.breadth};
  if (request.filter) {
    query.visits_max = request.filter_visits != 0 ? request.filter_visits : 100 * query.count;
    request.exact = request.exact || query.visits_max >= set.size();
  }
  // Nodes that a filter refuses do not narrow the search, so all their neighbors are kept.
  const size_t refused = request.filter && !request.exact ? query.visits_max : 0;
  if (!call.MayUse(
          SearchBytes(set, std::max({query.count, query.breadth, refused * set.index().degree()}))))
    return;
  json::Allowance parsing(call.memory());
  const auto accepts = [&](Slot slot) {
    if (!request.filter) return true;
    const std::string_view attributes = set.attributes(slot);
    return parsing.Covers(json::BytesToParse(attributes)) && request.filter->Matches(attributes);
  };
  std::vector<vectors::Neighbor> nearest =
      request.exact ? set.index().Scan(query, accepts) : set.index().Search(query, accepts);
  if (parsing.refused()) return call.reply.Error(commands::kNoMemoryForCommand);
  while (!nearest.empty() && nearest.back().distance / 2 > request.epsilon) nearest.pop_back();
  ReplyNeighbors(call, set, nearest, request.scores, request.attributes);
}

void VRem(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = FindValue<VectorSet>(call, key);
  if (!found.ok) return;
  const std::optional<Slot> slot = FindElement(call, found.value);
  if (!slot) return call.reply.Bool(false);
  if (found.value->size() == 1) {
    call.db().Delete(key);
  } else {
    const Change change(call, found.item, key);
    found.value->Remove(*slot);
  }
  call.LogAsIs();
  call.reply.Bool(true);
}

void VCard(Call& call) {
  const auto found = FindSet(call);
  if (found.ok) call.reply.Integer(found.value != nullptr ? found.value->index().size() : 0);
}

void VDim(Call& call) {
  const auto found = FindSet(call);
  if (!found.ok) return;
  if (found.value == nullptr) return call.reply.Error("ERR key does not exist");
  call.reply.Integer(found.value->index().space().dimensions());
}

void VEmb(Call& call) {
  for (const std::string_view option : call.args.subspan(3)) {
    if (!EqualsIgnoreCase(option, "raw")) return call.reply.Error("ERR invalid option");
  }
  const auto found = FindSet(call);
  if (!found.ok) return;
  const std::optional<Slot> slot = FindElement(call, found.value);
  if (!slot) return call.reply.Null();
  const vectors::Space& space = found.value->index().space();
  const std::string_view row = found.value->index().row(*slot);
  if (call.args.size() == 3) {
    call.reply.Array(space.dimensions());
    for (const float component : space.Decode(row.data())) call.reply.Double(component);
    return;
  }
  const bool has_range = space.precision() == Precision::kInt8;
  call.reply.Array(has_range ? 4 : 3);
  call.reply.Simple(PrecisionName(space.precision()));
  call.reply.Bulk(row.substr(0, space.component_bytes()));
  call.reply.Double(space.Length(row.data()));
  if (has_range) call.reply.Double(space.Range(row.data()));
}

void VGetAttr(Call& call) {
  const auto found = FindSet(call);
  if (!found.ok) return;
  const std::optional<Slot> slot = FindElement(call, found.value);
  ReplyAttributes(call, slot ? found.value->attributes(*slot) : "");
}

void VSetAttr(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = FindValue<VectorSet>(call, key);
  if (!found.ok) return;
  const std::optional<Slot> slot = FindElement(call, found.value);
  if (!slot) return call.reply.Bool(false);
  const Change change(call, found.item, key);
  found.value->SetAttributes(*slot, call.args[3]);
  call.LogAsIs();
  call.reply.Bool(true);
}

void VInfo(Call& call) {
  const auto found = FindSet(call);
  if (!found.ok) return;
  if (found.value == nullptr) return call.reply.NullArray();
  const vectors::Index& index = found.value->index();
  const auto field = [&](std::string_view name, uint64_t value) {
    call.reply.Simple(name);
    call.reply.Integer(static_cast<int64_t>(value));
  };
  call.reply.Map(9);
  call.reply.Simple("quant-type");
  call.reply.Simple(PrecisionName(index.space().precision()));
  field("hnsw-m", index.degree());
  field("vector-dim", index.space().dimensions());
  field("projection-input-dim", found.value->projection().inputs);
  field("size", index.size());
  field("max-level", index.node(index.entry()).level());
  field("attributes-count", found.value->attribute_count());
  field("vset-uid", 0);
  field("hnsw-max-node-uid", found.value->insertions());
}

void VLinks(Call& call) {
  const bool scores = call.args.size() == 4 && EqualsIgnoreCase(call.args[3], "withscores");
  if (call.args.size() > 3 && !scores) return call.reply.Error(WrongArity("VLINKS"));
  const auto found = FindSet(call);
  if (!found.ok) return;
  const std::optional<Slot> slot = FindElement(call, found.value);
  if (!slot) return call.reply.Null();
  const vectors::Node& node = found.value->index().node(*slot);
  call.reply.Array(node.level() + 1);
  for (size_t layer = node.level() + 1; layer-- > 0;) {
    ReplyNeighbors(call, *found.value, node.layer(layer), scores, /*attributes=*/false);
  }
}

void VIsMember(Call& call) {
  const auto found = FindSet(call);
  if (found.ok) call.reply.Bool(FindElement(call, found.value).has_value());
}

void VRandMember(Call& call) {
  if (call.args.size() > 3) return call.reply.Error(WrongArity("VRANDMEMBER"));
  const bool has_count = call.args.size() == 3;
  const std::optional<int64_t> count = has_count ? commands::ParseInteger(call.args[2]) : 1;
  if (!count) return call.reply.Error("ERR COUNT value is not an integer");
  const auto found = FindSet(call);
  if (!found.ok) return;
  if (found.value == nullptr) return has_count ? call.reply.Array(0) : call.reply.Null();
  const VectorSet& set = *found.value;
  const auto pick = [&](size_t limit) { return static_cast<Slot>(call.Random() % limit); };

  std::vector<Slot> picked;
  size_t bytes = 0;
  base::Reservation memory(call.memory(), base::MemoryUse::kWork);
  for (int64_t i = *count; i < 0; ++i) {
    bytes += set.name(picked.emplace_back(pick(set.size()))).size() + 16;
    if (bytes > kRepeatedBytesMax) return call.reply.Error(commands::kOutOfRange);
    if (!memory.Cover(2 * sizeof(Slot) * picked.size()))
      return call.reply.Error(commands::kNoMemoryForCommand);
  }
  // Floyd's algorithm for a sample without repetition.
  std::unordered_set<Slot> taken;
  const size_t distinct = *count > 0 ? std::min(static_cast<size_t>(*count), set.size()) : 0;
  constexpr size_t kBytesPerTaken = 48;
  if (!call.MayUse(distinct * kBytesPerTaken)) return;
  for (size_t last = set.size() - distinct; last < set.size(); ++last) {
    const Slot slot = pick(last + 1);
    taken.insert(picked.emplace_back(taken.contains(slot) ? static_cast<Slot>(last) : slot));
  }
  if (has_count) call.reply.Array(picked.size());
  for (const Slot slot : picked) call.reply.Bulk(set.name(slot));
}

void VRange(Call& call) {
  if (call.args.size() > 5) return call.reply.Error(WrongArity("VRANGE"));
  const std::string_view start = call.args[2];
  const std::string_view end = call.args[3];
  const std::optional<int64_t> count =
      call.args.size() == 5 ? commands::ParseInteger(call.args[4]) : -1;
  if (!count) return call.reply.Error("ERR invalid COUNT value");
  if (!IsRangeBound(start)) return call.reply.Error("ERR invalid start range format");
  if (!IsRangeBound(end)) return call.reply.Error("ERR invalid end range format");
  if (start == "+" || end == "-") {
    return call.reply.Error("ERR '-' can only be used as first argument, '+' only as second");
  }
  const auto found = FindSet(call);
  if (!found.ok) return;
  if (found.value == nullptr) return call.reply.Array(0);

  const VectorSet::Names& names = found.value->names();
  size_t listed = 0;
  auto first =
      (start[0] == '(') ? names.upper_bound(start.substr(1)) : names.lower_bound(start.substr(1));
  for (auto entry = first; entry != names.end() && static_cast<int64_t>(listed) != *count;
       ++entry) {
    const int order = end == "+" ? -1 : entry->first.compare(end.substr(1));
    if (order > 0 || (order == 0 && end[0] == '(')) break;
    ++listed;
  }
  call.reply.Array(listed);
  for (; listed > 0; --listed, ++first) call.reply.Bulk(first->first);
}

}  // namespace server::vector_sets
