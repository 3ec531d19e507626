// A vector set in checkpoints, RDB files and digests.
#include <algorithm>
#include <bit>
#include <utility>

#include "base/little_endian.h"
#include "server/families/vectors/sets/vector_set.h"
#include "storage/rdb/module_data.h"
#include "storage/types/varint.h"

namespace server::vector_sets {
namespace {

constexpr uint64_t kRdbHasProjection = 1;
constexpr uint64_t kRdbHasAttributes = 2;
constexpr uint64_t kRdbNodeVersion = 1;  // Version 0 has no farthest link.

struct Shape {
  uint64_t precision;
  uint64_t dimensions;
  uint64_t degree;
  uint64_t inputs;
};

// Returns null if the shape is invalid.
std::unique_ptr<VectorSet> NewSet(const Shape& shape, std::string_view matrix) {
  if (shape.precision > 2 || shape.dimensions == 0 || shape.dimensions > vectors::kDimensionsMax ||
      shape.degree < vectors::kDegreeMin || shape.degree > vectors::kDegreeMax ||
      shape.inputs > vectors::kDimensionsMax) {
    return nullptr;
  }
  const auto dimensions = static_cast<uint32_t>(shape.dimensions);
  const uint64_t entries = shape.inputs * dimensions;
  if (shape.inputs != 0 && (shape.inputs < dimensions || entries > kProjectionEntriesMax)) {
    return nullptr;
  }
  if (!matrix.empty() && matrix.size() != 4 * entries) return nullptr;
  const auto inputs = static_cast<uint32_t>(shape.inputs);
  if (!matrix.empty() && matrix == HadamardMatrix(inputs, dimensions)) matrix = {};
  return std::make_unique<VectorSet>(
      vectors::Space(static_cast<vectors::Precision>(shape.precision), dimensions),
      static_cast<uint32_t>(shape.degree), Projection{inputs, std::string(matrix)});
}

uint64_t TakeNumber(std::string_view& bytes) {
  return storage::TakeVarint(bytes).value_or(UINT64_MAX);  // Which is beyond every limit.
}

std::optional<vectors::Node> TakeNode(std::string_view& bytes) {
  const uint64_t level = TakeNumber(bytes);
  if (level > vectors::kLevelMax) return std::nullopt;
  vectors::Node node = {.base = {}, .upper = std::vector<vectors::Links>(level)};
  for (size_t layer = 0; layer <= level; ++layer) {
    const uint64_t count = TakeNumber(bytes);
    if (count > vectors::kLinksMax) return std::nullopt;
    node.layer(layer).resize(count);
    for (vectors::Neighbor& link : node.layer(layer)) {
      const uint64_t slot = TakeNumber(bytes);
      if (slot > UINT32_MAX) return std::nullopt;
      link.slot = static_cast<Slot>(slot);
    }
  }
  return node;
}

// Gives each node id of an RDB file a number, when the node or a link to it first appears.
struct RdbIds {
  Slot NumberOf(uint64_t id) {
    const auto [entry, is_new] = numbers.emplace(id, static_cast<Slot>(slots.size()));
    if (is_new) slots.push_back(UINT32_MAX);
    return entry->second;
  }
  std::map<uint64_t, Slot> numbers;
  std::vector<Slot> slots;  // By number. UINT32_MAX until the node appears.
};

// The links hold numbers of `ids`. Appends the length and range to `row`.
std::optional<vectors::Node> ReadRdbNode(storage::rdb::ModuleReader& in, Slot slot, RdbIds& ids,
                                         std::string& row) {
  uint64_t items = in.Unsigned();
  const auto next = [&] {
    --items;
    return in.Unsigned();
  };
  const Slot number = ids.NumberOf(next());
  const uint64_t header = next();
  const uint64_t level = header & 0xffffff;
  const uint64_t version = header >> 24;
  if (ids.slots[number] != UINT32_MAX || level > vectors::kLevelMax || version > kRdbNodeVersion) {
    return std::nullopt;
  }
  ids.slots[number] = slot;
  vectors::Node node = {.base = {}, .upper = std::vector<vectors::Links>(level)};
  for (size_t layer = 0; layer <= level; ++layer) {
    const uint64_t count = next();
    next();  // The capacity.
    if (count > vectors::kLinksMax) return std::nullopt;
    node.layer(layer).resize(count);
    for (vectors::Neighbor& link : node.layer(layer)) link.slot = ids.NumberOf(next());
    if (version > 0) next();  // The farthest link.
  }
  base::PutInteger(next(), row);
  if (items != 0 || !in.ok()) return std::nullopt;
  return node;
}

void WriteRdbNode(const vectors::Index& index, Slot slot, storage::rdb::ModuleWriter& out) {
  const vectors::Node& node = index.node(slot);
  std::vector<uint64_t> items = {uint64_t{slot} + 1, node.level() | kRdbNodeVersion << 24};
  for (size_t layer = 0; layer <= node.level(); ++layer) {
    const vectors::Links& links = node.layer(layer);
    items.push_back(links.size());
    items.push_back(std::max<size_t>(links.size(), (layer == 0 ? 2 : 1) * index.degree()));
    for (const vectors::Neighbor& link : links) items.push_back(uint64_t{link.slot} + 1);
    items.push_back(links.empty() ? 0
                                  : uint64_t{std::bit_cast<uint32_t>(links.back().distance)} << 32 |
                                        (links.size() - 1));
  }
  items.push_back(base::GetInteger<uint64_t>(&index.row(slot)[index.space().component_bytes()]));
  out.Unsigned(items.size());
  for (const uint64_t item : items) out.Unsigned(item);
}

void AppendShape(const VectorSet& set, std::string& out) {
  storage::AppendVarint(out, static_cast<uint64_t>(set.index().space().precision()));
  storage::AppendVarint(out, set.index().space().dimensions());
  storage::AppendVarint(out, set.index().degree());
  storage::AppendVarint(out, set.projection().inputs);
}

void AppendElement(const VectorSet& set, Slot slot, std::string& out) {
  storage::AppendString(out, set.name(slot));
  storage::AppendString(out, set.attributes(slot));
  storage::AppendString(out, set.index().row(slot));
}

}  // namespace

const storage::FamilyType VectorSet::kType = {"vectorset", 0, Decode, ReadRdb};

// All numbers are varints, and each string has a varint size:
//   head:      precision | dimensions | M | inputs of the projection | count | entry | insertions
//   chunk 0:   the projection's matrix
//   odd ones:  for each slot: name | attributes | row
//   even ones: for each slot: level | for each layer: count, and the slots that it links to
void VectorSet::EncodeHead(std::string& out) const {
  AppendShape(*this, out);
  storage::AppendVarint(out, size());
  storage::AppendVarint(out, index_.entry());
  storage::AppendVarint(out, insertions_ & INT64_MAX);
}

size_t VectorSet::chunk_count() const {
  return 1 + (size() + SlotsPerChunk() - 1) / SlotsPerChunk() * 2;
}

void VectorSet::EncodeChunk(size_t index, std::string& out) const {
  if (index == 0) {
    out += projection_.matrix;
    return;
  }
  const size_t first = (index - 1) / 2 * SlotsPerChunk();
  const size_t end = std::min(size(), first + SlotsPerChunk());
  for (auto slot = static_cast<Slot>(first); slot < end; ++slot) {
    if (index % 2 == 1) {
      AppendElement(*this, slot, out);
      continue;
    }
    const vectors::Node& node = index_.node(slot);
    storage::AppendVarint(out, node.level());
    for (size_t layer = 0; layer <= node.level(); ++layer) {
      storage::AppendVarint(out, node.layer(layer).size());
      for (const vectors::Neighbor& link : node.layer(layer)) storage::AppendVarint(out, link.slot);
    }
  }
}

storage::FamilyValuePtr VectorSet::Decode(std::string_view head,
                                          std::span<const std::string_view> chunks) {
  const Shape shape = {TakeNumber(head), TakeNumber(head), TakeNumber(head), TakeNumber(head)};
  const uint64_t count = TakeNumber(head);
  const uint64_t entry = TakeNumber(head);
  const uint64_t insertions = TakeNumber(head);
  if (count > UINT32_MAX || entry >= count || insertions > INT64_MAX || !head.empty() ||
      chunks.size() % 2 == 0) {
    return nullptr;
  }
  std::unique_ptr<VectorSet> set = NewSet(shape, chunks[0]);
  if (set == nullptr) return nullptr;
  set->insertions_ = insertions;
  for (size_t index = 1; index < chunks.size(); index += 2) {
    std::string_view elements = chunks[index];
    std::string_view links = chunks[index + 1];
    for (size_t i = 0; i < set->SlotsPerChunk() && set->size() < count; ++i) {
      const std::optional<std::string_view> name = storage::TakeString(elements);
      const std::optional<std::string_view> attributes = storage::TakeString(elements);
      const std::optional<std::string_view> row = storage::TakeString(elements);
      std::optional<vectors::Node> node = TakeNode(links);
      if (!name || !attributes || !row || !node || set->Find(*name) ||
          row->size() != set->index_.space().row_bytes()) {
        return nullptr;
      }
      set->Push(*name, *row, std::move(*node));
      set->SetAttributes(set->index_.size() - 1, *attributes);
    }
    if (!elements.empty() || !links.empty()) return nullptr;
  }
  if (set->size() != count || set->chunk_count() != chunks.size()) return nullptr;
  if (!set->index_.Adopt(static_cast<Slot>(entry))) return nullptr;
  return set;
}

// Redis's layout, as DUMP shows it:
//   dimensions | count | M << 8, precision | flags | with a projection: inputs, matrix
//   each element: name | attributes, if any element has some | components | count of items | items
//   items: id | version << 24, level | each layer | range << 32, length
//   layer: count | capacity | ids | distance << 32, index of the farthest link
void VectorSet::WriteRdb(storage::rdb::ModuleWriter& out) const {
  const vectors::Space& space = index_.space();
  out.Unsigned(space.dimensions());
  out.Unsigned(size());
  out.Unsigned(index_.degree() << 8 | static_cast<uint32_t>(space.precision()));
  out.Unsigned((projection_.inputs != 0 ? kRdbHasProjection : 0) |
               (attribute_count_ != 0 ? kRdbHasAttributes : 0));
  if (projection_.inputs != 0) {
    out.Unsigned(projection_.inputs);
    out.String(projection_.matrix.empty() ? HadamardMatrix(projection_.inputs, space.dimensions())
                                          : projection_.matrix);
  }
  for (Slot slot = 0; slot < size(); ++slot) {
    out.String(name(slot));
    if (attribute_count_ != 0) out.String(attributes(slot));
    out.String(index_.row(slot).substr(0, space.component_bytes()));
    WriteRdbNode(index_, slot, out);
  }
}

storage::FamilyValuePtr VectorSet::ReadRdb(storage::rdb::ModuleReader& in, uint16_t version) {
  const uint64_t dimensions = in.Unsigned();
  const uint64_t count = in.Unsigned();
  const uint64_t options = in.Unsigned();
  const uint64_t flags = in.Unsigned();
  if (version != 0 || count >= UINT32_MAX || flags > (kRdbHasProjection | kRdbHasAttributes)) {
    return nullptr;
  }
  const uint64_t inputs = (flags & kRdbHasProjection) != 0 ? in.Unsigned() : 0;
  const std::string_view matrix = (flags & kRdbHasProjection) != 0 ? in.String() : "";
  if (inputs != 0 && matrix.empty()) return nullptr;
  std::unique_ptr<VectorSet> set =
      NewSet({options & 0xff, dimensions, options >> 8, inputs}, matrix);
  if (set == nullptr) return nullptr;

  vectors::Index& index = set->index_;
  RdbIds ids;
  Slot entry = 0;
  for (Slot slot = 0; slot < count; ++slot) {
    const std::string name(in.String());
    const std::string attributes((flags & kRdbHasAttributes) != 0 ? in.String() : "");
    std::string row(in.String());
    std::optional<vectors::Node> node = ReadRdbNode(in, slot, ids, row);
    if (!node || row.size() != index.space().row_bytes() || set->Find(name)) return nullptr;
    set->Push(name, row, std::move(*node));
    set->SetAttributes(slot, attributes);
    if (index.node(slot).level() > index.node(entry).level()) entry = slot;
  }
  for (Slot slot = 0; slot < count; ++slot) {
    vectors::Node node = index.node(slot);
    for (size_t layer = 0; layer <= node.level(); ++layer) {
      for (vectors::Neighbor& link : node.layer(layer)) link.slot = ids.slots[link.slot];
    }
    index.RestoreNode(slot, std::move(node));
  }
  set->insertions_ = count;
  if (!index.Adopt(entry)) return nullptr;
  return set;
}

// The graph is left out, because it depends on the processor's rounding and on how a replica began.
void VectorSet::Digest(base::FunctionRef<void(std::string_view piece)> add) const {
  std::string piece;
  AppendShape(*this, piece);
  add(piece);
  add(projection_.matrix);
  for (const auto& entry : names_) {
    piece.clear();
    AppendElement(*this, entry.second.slot, piece);
    add(piece);
  }
}

}  // namespace server::vector_sets
