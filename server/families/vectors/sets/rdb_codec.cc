// A vector set in RDB files. Redis's layout, as DUMP shows it:
//   dimensions | count | M << 8, precision | flags | with a projection: inputs, matrix
//   each element: name | attributes, if any element has some | components | count of items | items
//   items: id | version << 24, level | each layer | range << 32, length
//   layer: count | capacity | ids | in version 1: distance << 32, index of the farthest link
#include <algorithm>
#include <bit>
#include <deque>
#include <utility>

#include "base/little_endian.h"
#include "server/families/vectors/sets/codec.h"
#include "storage/rdb/module_data.h"

namespace server::vector_sets {
namespace {

constexpr uint64_t kRdbHasProjection = 1;
constexpr uint64_t kRdbHasAttributes = 2;
constexpr uint64_t kRdbNodeVersionMax = 1;

using RdbIds = std::deque<std::pair<uint64_t, Slot>>;

// Each link holds the bits of an id. Appends the length and range to `row`.
std::optional<vectors::Node> ReadRdbNode(storage::rdb::ModuleReader& in, Slot slot, RdbIds& ids,
                                         std::string& row) {
  uint64_t items = in.Unsigned();
  const auto next = [&] {
    --items;
    return in.Unsigned();
  };
  ids.emplace_back(next(), slot);
  const uint64_t header = next();
  const uint64_t level = header & 0xffffff;
  const uint64_t version = header >> 24;
  if (level > vectors::kLevelMax || version > kRdbNodeVersionMax) {
    return std::nullopt;
  }
  vectors::Node node = {.base = {}, .upper = std::vector<vectors::Links>(level)};
  for (size_t layer = 0; layer <= level; ++layer) {
    const uint64_t count = next();
    next();  // The capacity.
    if (count > vectors::kLinksMax) return std::nullopt;
    node.layer(layer).resize(count);
    for (vectors::Neighbor& link : node.layer(layer))
      link = std::bit_cast<vectors::Neighbor>(next());
    if (version > 0) next();  // The farthest link.
  }
  base::PutInteger(next(), row);
  if (items != 0 || !in.ok()) return std::nullopt;
  return node;
}

// Writes version 0, because Redis 8.0.2 takes a later version for a huge level.
void WriteRdbNode(const vectors::Index& index, Slot slot, std::string_view row,
                  const vectors::Node& node, storage::rdb::ModuleWriter& out) {
  std::vector<uint64_t> items = {uint64_t{slot} + 1, node.level()};
  for (size_t layer = 0; layer <= node.level(); ++layer) {
    const vectors::Links& links = node.layer(layer);
    items.push_back(links.size());
    items.push_back(std::max<size_t>(links.size(), (layer == 0 ? 2 : 1) * index.degree()));
    for (const vectors::Neighbor& link : links) items.push_back(uint64_t{link.slot} + 1);
  }
  items.push_back(base::GetInteger<uint64_t>(&row[index.space().component_bytes()]));
  out.Unsigned(items.size());
  for (const uint64_t item : items) out.Unsigned(item);
}

// Replaces the ids in the links by slots.
bool ResolveIds(RdbIds ids, vectors::Index& index) {
  std::sort(ids.begin(), ids.end());
  if (std::ranges::adjacent_find(ids, {}, &RdbIds::value_type::first) != ids.end()) return false;
  for (Slot slot = 0; slot < index.size(); ++slot) {
    vectors::Node node = index.node(slot);
    for (size_t layer = 0; layer <= node.level(); ++layer) {
      for (vectors::Neighbor& link : node.layer(layer)) {
        const auto id = std::bit_cast<uint64_t>(link);
        const auto found = std::ranges::lower_bound(ids, id, {}, &RdbIds::value_type::first);
        if (found == ids.end() || found->first != id) return false;
        link.slot = found->second;
      }
    }
    index.RestoreNode(slot, std::move(node));
  }
  return true;
}

// The matrix stays empty as long as it equals Hadamard's.
bool ReadRdbMatrix(storage::rdb::ModuleReader& in, size_t size, Projection& projection) {
  if (in.BeginString() != size) return false;
  std::string& matrix = projection.matrix;
  size_t offset = 0;
  for (std::string_view piece = in.StringBytes(); !piece.empty(); piece = in.StringBytes()) {
    if (!matrix.empty() || !IsHadamard(projection.inputs, offset, piece)) {
      matrix.reserve(size);
      if (matrix.empty()) AppendHadamard(projection.inputs, 0, offset, matrix);
      matrix += piece;
    }
    offset += piece.size();
  }
  return in.ok();
}

void WriteHadamard(uint32_t inputs, size_t size, storage::rdb::ModuleWriter& out) {
  constexpr size_t kPieceBytes = 1 << 20;
  const bool is_whole = size <= kPieceBytes;  // It can then be compressed.
  if (!is_whole) out.BeginString(size);
  for (size_t offset = 0; offset < size; offset += kPieceBytes) {
    std::string piece;
    AppendHadamard(inputs, offset, std::min(kPieceBytes, size - offset), piece);
    is_whole ? out.String(piece) : out.StringBytes(piece);
  }
}

struct RdbWriter {
  const VectorSet& set;  // Only its shape is read.
  bool has_attributes;
  storage::rdb::ModuleWriter& out;

  void Begin(size_t count, std::string_view matrix) const {
    const vectors::Space& space = set.index().space();
    const uint32_t inputs = set.projection().inputs;
    out.Unsigned(space.dimensions());
    out.Unsigned(count);
    out.Unsigned(set.index().degree() << 8 | static_cast<uint32_t>(space.precision()));
    out.Unsigned((inputs != 0 ? kRdbHasProjection : 0) | (has_attributes ? kRdbHasAttributes : 0));
    if (inputs == 0) return;
    out.Unsigned(inputs);
    matrix.empty() ? WriteHadamard(inputs, size_t{4} * inputs * space.dimensions(), out)
                   : out.String(matrix);
  }

  void Add(Slot slot, const ElementView& element, const vectors::Node& node) const {
    out.String(element.name);
    if (has_attributes) out.String(element.attributes);
    out.String(element.row.substr(0, set.index().space().component_bytes()));
    WriteRdbNode(set.index(), slot, element.row, node, out);
  }
};

// Finds the rows in stored chunks, because an RDB file has distances that the chunks lack.
class StoredRows {
 public:
  StoredRows(storage::StoredChunks& chunks, const vectors::Space& space)
      : chunks_(chunks), space_(space) {}

  bool has_attributes() const { return has_attributes_; }

  bool Scan(size_t count) {
    for (size_t index = 1; index < chunks_.count(); index += 2) {
      const std::string_view chunk = ReadChunk(chunks_, index);
      std::string_view rest = chunk;
      for (size_t i = 0; i < SlotsPerChunk(space_) && offsets_.size() < count; ++i) {
        const std::optional<ElementView> element = TakeElement(rest, space_);
        if (!element) return false;
        if (!element->attributes.empty()) has_attributes_ = true;
        offsets_.push_back(static_cast<size_t>(element->row.data() - chunk.data()));
      }
    }
    return true;
  }

  bool MeasureFarthestLinks(std::string_view row, vectors::Node& node) {
    for (size_t layer = 0; layer <= node.level(); ++layer) {
      if (node.layer(layer).empty()) continue;
      vectors::Neighbor& link = node.layer(layer).back();
      if (link.slot >= offsets_.size()) return false;
      const std::string_view other =
          chunks_.Read(1 + link.slot / SlotsPerChunk(space_) * 2, offsets_[link.slot], row.size());
      if (other.size() != row.size()) return false;
      link.distance = space_.LinkDistance(row.data(), other.data());
    }
    return true;
  }

 private:
  storage::StoredChunks& chunks_;
  const vectors::Space& space_;
  std::deque<size_t> offsets_;  // By slot, within its chunk.
  bool has_attributes_ = false;
};

}  // namespace

void VectorSet::WriteRdb(storage::rdb::ModuleWriter& out) const {
  const RdbWriter writer = {*this, attribute_count_ != 0, out};
  writer.Begin(size(), projection_.matrix);
  for (Slot slot = 0; slot < size(); ++slot)
    writer.Add(slot, {name(slot), attributes(slot), index_.row(slot)}, index_.node(slot));
}

bool StoredToRdb(std::string_view head, storage::StoredChunks& chunks,
                 storage::rdb::ModuleWriter& out) {
  const std::optional<Head> parsed = ParseHead(head);
  if (!parsed) return false;
  const std::unique_ptr<VectorSet> set = NewSet(parsed->shape);
  if (set == nullptr) return false;
  const vectors::Space& space = set->index().space();
  StoredRows rows(chunks, space);
  if (chunks.count() != ChunkCount(space, parsed->count) || !rows.Scan(parsed->count)) return false;
  const std::string_view matrix = ReadChunk(chunks, 0);
  if (!matrix.empty() && matrix.size() != parsed->shape.matrix_bytes()) return false;

  const RdbWriter writer = {*set, rows.has_attributes(), out};
  writer.Begin(parsed->count, matrix);
  Slot slot = 0;
  for (size_t index = 1; index < chunks.count(); index += 2) {
    const std::string element_chunk(ReadChunk(chunks, index));
    const std::string link_chunk(ReadChunk(chunks, index + 1));
    std::string_view elements = element_chunk;
    std::string_view links = link_chunk;
    while (!elements.empty() || !links.empty()) {
      const std::optional<ElementView> element = TakeElement(elements, space);
      std::optional<vectors::Node> node = TakeNode(links);
      if (!element || !node || !rows.MeasureFarthestLinks(element->row, *node)) return false;
      writer.Add(slot++, *element, *node);
    }
  }
  return slot == parsed->count;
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
  const Shape shape = {options & 0xff, dimensions, options >> 8, inputs};
  std::unique_ptr<VectorSet> set = NewSet(shape);
  if (set == nullptr) return nullptr;
  if ((flags & kRdbHasProjection) != 0 &&
      !ReadRdbMatrix(in, shape.matrix_bytes(), set->projection_))
    return nullptr;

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
  set->insertions_ = count;
  vectors::Adoption adoption;
  if (!ResolveIds(std::move(ids), index) || !index.Adopt(adoption) ||
      !index.EndAdoption(adoption, entry))
    return nullptr;
  return set;
}

}  // namespace server::vector_sets
