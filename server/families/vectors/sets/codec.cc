// A vector set in checkpoints and digests.
#include "server/families/vectors/sets/codec.h"

#include <algorithm>
#include <utility>

#include "storage/types/varint.h"

namespace server::vector_sets {
namespace {

uint64_t TakeNumber(std::string_view& bytes) {
  return storage::TakeVarint(bytes).value_or(UINT64_MAX);  // Which is beyond every limit.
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

void AppendLinks(const VectorSet& set, Slot slot, std::string& out) {
  const vectors::Node& node = set.index().node(slot);
  storage::AppendVarint(out, node.level());
  for (size_t layer = 0; layer <= node.level(); ++layer) {
    storage::AppendVarint(out, node.layer(layer).size());
    for (const vectors::Neighbor& link : node.layer(layer)) storage::AppendVarint(out, link.slot);
  }
}

// `frozen` is null for the present contents. `slots` is the size of the set at that time.
void AppendChunk(const VectorSet& set, size_t slots, FrozenParts* frozen, size_t index,
                 std::string& out) {
  if (index == 0) {
    out += set.projection().matrix;
    return;
  }
  const size_t run = SlotsPerChunk(set.index().space());
  const size_t first = (index - 1) / 2 * run;
  const bool has_links = index % 2 == 0;
  for (auto slot = static_cast<Slot>(first); slot < std::min(slots, first + run); ++slot) {
    const auto present = [&](std::string& to) {
      (has_links ? AppendLinks : AppendElement)(set, slot, to);
    };
    frozen != nullptr ? frozen->Take(2 * size_t{slot} + size_t{has_links}, present, out)
                      : present(out);
  }
}

}  // namespace

std::unique_ptr<VectorSet> NewSet(const Shape& shape) {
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
  return std::make_unique<VectorSet>(
      vectors::Space(static_cast<vectors::Precision>(shape.precision), dimensions),
      static_cast<uint32_t>(shape.degree), Projection{static_cast<uint32_t>(shape.inputs)});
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

std::optional<ElementView> TakeElement(std::string_view& bytes, const vectors::Space& space) {
  const std::optional<std::string_view> name = storage::TakeString(bytes);
  const std::optional<std::string_view> attributes = storage::TakeString(bytes);
  const std::optional<std::string_view> row = storage::TakeString(bytes);
  if (!name || !attributes || !row || row->size() != space.row_bytes()) return std::nullopt;
  return ElementView{*name, *attributes, *row};
}

std::optional<Head> ParseHead(std::string_view bytes) {
  const Shape shape = {TakeNumber(bytes), TakeNumber(bytes), TakeNumber(bytes), TakeNumber(bytes)};
  const uint64_t count = TakeNumber(bytes);
  const uint64_t entry = TakeNumber(bytes);
  const uint64_t insertions = TakeNumber(bytes);
  if (count > UINT32_MAX || entry >= count || insertions > INT64_MAX || !bytes.empty())
    return std::nullopt;
  return Head{shape, static_cast<Slot>(count), static_cast<Slot>(entry), insertions};
}

size_t SlotsPerChunk(const vectors::Space& space) {
  return std::clamp<size_t>((64 << 10) / space.row_bytes(), 1, 128);
}

size_t ChunkCount(const vectors::Space& space, size_t slots) {
  return 1 + (slots + SlotsPerChunk(space) - 1) / SlotsPerChunk(space) * 2;
}

class VectorSet::Builder final : public storage::FamilyBuilder {
 public:
  static std::unique_ptr<FamilyBuilder> From(std::string_view bytes) {
    const std::optional<Head> head = ParseHead(bytes);
    std::unique_ptr<VectorSet> set = head ? NewSet(head->shape) : nullptr;
    return set != nullptr ? std::make_unique<Builder>(*head, std::move(set)) : nullptr;
  }
  Builder(const Head& head, std::unique_ptr<VectorSet> set) : head_(head), set_(std::move(set)) {}

  bool Add(std::string_view chunk) override {
    const size_t index = added_++;
    if (index >= ChunkCount(set_->index_.space(), head_.count)) return false;
    if (index == 0) return AddMatrix(chunk);
    return index % 2 == 1 ? AddElements(chunk) : AddLinks(chunk);
  }
  storage::FamilyValuePtr Finish() override {
    if (adoption_.checked != head_.count || !set_->index_.EndAdoption(adoption_, head_.entry))
      return nullptr;
    set_->insertions_ = head_.insertions;
    return std::move(set_);
  }
  size_t memory_bytes() const override { return set_ != nullptr ? set_->memory_bytes() : 0; }
  void EncodeChunk(size_t index, std::string& out) const override { set_->EncodeChunk(index, out); }

 private:
  bool AddMatrix(std::string_view chunk) {
    if (chunk.empty()) return true;
    if (chunk.size() != head_.shape.matrix_bytes()) return false;
    if (!IsHadamard(set_->projection_.inputs, 0, chunk)) set_->projection_.matrix = chunk;
    return true;
  }

  bool AddElements(std::string_view chunk) {
    const vectors::Space& space = set_->index_.space();
    for (size_t i = 0; i < SlotsPerChunk(space) && set_->size() < head_.count; ++i) {
      const std::optional<ElementView> element = TakeElement(chunk, space);
      if (!element || set_->Find(element->name)) return false;
      set_->Push(element->name, element->row, {});
      set_->SetAttributes(set_->index_.size() - 1, element->attributes);
    }
    return chunk.empty();
  }

  bool AddLinks(std::string_view chunk) {
    for (Slot slot = adoption_.checked; slot < set_->size(); ++slot) {
      std::optional<vectors::Node> node = TakeNode(chunk);
      if (!node) return false;
      set_->index_.RestoreNode(slot, std::move(*node));
    }
    return chunk.empty() && set_->index_.Adopt(adoption_);
  }

  Head head_;
  std::unique_ptr<VectorSet> set_;
  vectors::Adoption adoption_;
  size_t added_ = 0;
};

// The digest is in the order of names, so this view preserves elements by name and not by slot.
// The graph is left out, because it depends on the processor's rounding and on how a replica began.
class VectorSet::DigestView final : public storage::FamilyView {
 public:
  explicit DigestView(const VectorSet& set) : set_(set) { set.digest_views_.push_back(this); }
  ~DigestView() override { std::erase(set_.digest_views_, this); }
  DigestView(const DigestView&) = delete;
  DigestView& operator=(const DigestView&) = delete;

  void Preserve(std::string_view name) {
    if (last_ && name <= *last_) return;
    const auto [kept, is_new] = kept_.try_emplace(std::string(name));
    if (!is_new) return;
    if (const std::optional<Slot> slot = set_.Find(name)) AppendElement(set_, *slot, kept->second);
    kept_bytes_ += kEntryBytes + name.size() + kept->second.size();
  }

  bool Next(base::FunctionRef<void(std::string_view piece)> add) override {
    std::string piece;
    if (!last_) {
      AppendShape(set_, piece);
      add(piece);
      add(set_.projection_.matrix);
    }
    auto live = last_ ? set_.names_.upper_bound(*last_) : set_.names_.begin();
    for (size_t bytes = 0; left_ > 0 && bytes < kStepBytes; bytes += kEntryBytes + piece.size()) {
      const bool has_live = live != set_.names_.end();
      if (has_live && (kept_.empty() || live->first < kept_.begin()->first)) {
        last_ = live->first;
        piece.clear();
        AppendElement(set_, live->second.slot, piece);
      } else {
        const auto kept = kept_.extract(kept_.begin());
        last_ = std::move(kept.key());
        piece = std::move(kept.mapped());
        kept_bytes_ -= kEntryBytes + last_->size() + piece.size();
      }
      if (has_live && live->first == *last_) ++live;
      if (piece.empty()) continue;
      add(piece);
      --left_;
    }
    return left_ == 0;
  }
  size_t preserved_bytes() const override { return kept_bytes_; }

 private:
  static constexpr size_t kStepBytes = 32 << 10;
  static constexpr size_t kEntryBytes = 96;

  const VectorSet& set_;
  size_t left_ = set_.size();
  std::optional<std::string> last_;          // The names up to it are read.
  std::map<std::string, std::string> kept_;  // An empty element: the name was added later.
  size_t kept_bytes_ = 0;
};

const storage::FamilyType VectorSet::kType = {"vectorset", 0, Builder::From, ReadRdb, StoredToRdb};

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

size_t VectorSet::chunk_count() const { return ChunkCount(index_.space(), size()); }

size_t VectorSet::longest_piece_bytes() const {
  return std::max(projection_.matrix.size(),
                  element_sizes_.longest_bytes(SlotsPerChunk(index_.space())));
}

void VectorSet::EncodeChunk(size_t index, std::string& out) const {
  AppendChunk(*this, size(), nullptr, index, out);
}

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

std::unique_ptr<storage::FamilyView> VectorSet::Freeze(storage::FamilyView::Kind kind) const {
  if (kind == storage::FamilyView::Kind::kDigest) return std::make_unique<DigestView>(*this);
  const auto encode = [this, slots = size()](FrozenParts& parts, size_t index, std::string& out) {
    AppendChunk(*this, slots, &parts, index, out);
  };
  return FreezeChunks(*this, views_, 2 * size(), encode);
}

void VectorSet::PreserveName(std::string_view name) {
  for (DigestView* view : digest_views_) view->Preserve(name);
}

void VectorSet::PreserveElement(Slot slot) {
  PreserveName(name(slot));
  views_.BeforeReplace(2 * size_t{slot},
                       [&](std::string& out) { AppendElement(*this, slot, out); });
}

void VectorSet::PreserveLinks(Slot slot) {
  views_.BeforeReplace(2 * size_t{slot} + 1,
                       [&](std::string& out) { AppendLinks(*this, slot, out); });
}

}  // namespace server::vector_sets
