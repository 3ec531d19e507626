#include "server/families/frozen_parts.h"

#include <cassert>
#include <utility>

#include "storage/types/value_view.h"
#include "storage/types/varint.h"

namespace server {
namespace {

size_t KeptBytes(const std::string& kept) {
  constexpr size_t kMapNodeBytes = 80;
  return kMapNodeBytes + kept.capacity();
}

// The part is at `begin` of `out`.
void RevertSplices(std::string_view splices, size_t begin, std::string& out) {
  struct Step {
    uint64_t offset;
    uint64_t added_bytes;
    std::string_view removed;
  };
  std::vector<Step> steps;
  while (!splices.empty()) {
    steps.push_back({storage::TakeVarint(splices).value(), storage::TakeVarint(splices).value(),
                     storage::TakeString(splices).value()});
  }
  for (; !steps.empty(); steps.pop_back())
    out.replace(begin + steps.back().offset, steps.back().added_bytes, steps.back().removed);
}

class FrozenChunks final : public storage::FamilyView {
 public:
  using Encode = std::function<void(FrozenParts&, size_t, std::string&)>;

  FrozenChunks(const storage::FamilyValue& value, PartViews& views, size_t part_count,
               Encode encode)
      : parts_(views, part_count), encode_(std::move(encode)), count_(value.chunk_count()) {
    value.EncodeHead(piece_);
  }

  bool Next(base::FunctionRef<void(std::string_view piece)> add) override {
    if (passed_ > 0) encode_(parts_, passed_ - 1, piece_);
    add(piece_);
    piece_.clear();
    if (piece_.capacity() > storage::kKeptBufferBytes) piece_.shrink_to_fit();
    return passed_++ == count_;
  }
  size_t preserved_bytes() const override { return parts_.preserved_bytes(); }

 private:
  FrozenParts parts_;
  Encode encode_;
  size_t count_;
  size_t passed_ = 0;  // With the head.
  std::string piece_;
};

}  // namespace

void PartViews::BeforeSplice(size_t part, Splice splice) {
  if (empty()) return;
  auto& [whole, removed, added] = splice;
  while (!removed.empty() && added.starts_with(removed.front())) {
    removed.remove_prefix(1);
    added.remove_prefix(1);
  }
  while (!removed.empty() && added.ends_with(removed.back())) {
    removed.remove_suffix(1);
    added.remove_suffix(1);
  }
  if (removed.empty() && added.empty()) return;
  for (FrozenParts* view = first_; view != nullptr; view = view->next_) {
    if (view->Follows(part)) view->KeepSplice(part, splice);
  }
}

void PartViews::BeforeReplace(size_t part, AppendPart present) {
  for (FrozenParts* view = first_; view != nullptr; view = view->next_) {
    if (view->Follows(part)) view->KeepWhole(part, present);
  }
}

FrozenParts::FrozenParts(PartViews& views, size_t count)
    : views_(views), next_(std::exchange(views.first_, this)), follows_(count, true) {}

FrozenParts::~FrozenParts() {
  FrozenParts** link = &views_.first_;
  while (*link != this) link = &(*link)->next_;
  *link = next_;
}

void FrozenParts::KeepSplice(size_t part, const PartViews::Splice& splice) {
  const auto [entry, is_new] = kept_.try_emplace(part);
  std::string& kept = entry->second;
  if (is_new) preserved_bytes_ += KeptBytes(kept);
  // With their spare capacity, the splices must not take more than the part.
  if (2 * (kept.size() + splice.removed.size()) >= splice.whole.size())
    return KeepWhole(part, [&](std::string& out) { out += splice.whole; });
  preserved_bytes_ -= KeptBytes(kept);
  storage::AppendVarint(kept, static_cast<size_t>(splice.removed.data() - splice.whole.data()));
  storage::AppendVarint(kept, splice.added.size());
  storage::AppendString(kept, splice.removed);
  preserved_bytes_ += KeptBytes(kept);
}

void FrozenParts::KeepWhole(size_t part, AppendPart present) {
  std::string whole;
  Take(part, present, whole);
  whole.shrink_to_fit();
  preserved_bytes_ += KeptBytes(kept_.emplace(part, std::move(whole)).first->second);
}

void FrozenParts::Take(size_t part, AppendPart present, std::string& out) {
  const auto kept = kept_.extract(part);
  if (kept) preserved_bytes_ -= KeptBytes(kept.mapped());
  if (!Follows(part)) {
    assert(kept);  // A part is taken once.
    out += kept.mapped();
    return;
  }
  follows_[part] = false;
  const size_t begin = out.size();
  present(out);
  if (kept) RevertSplices(kept.mapped(), begin, out);
}

std::unique_ptr<storage::FamilyView> FreezeChunks(const storage::FamilyValue& value,
                                                  PartViews& views, size_t part_count,
                                                  FrozenChunks::Encode encode) {
  return std::make_unique<FrozenChunks>(value, views, part_count, std::move(encode));
}

}  // namespace server
