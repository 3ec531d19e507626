#include "server/families/search/indexes/vector_column.h"

#include <algorithm>
#include <utility>

#include "base/random.h"
#include "server/families/search/indexes/number_column.h"
#include "server/families/search/indexes/source.h"

namespace server::indexes {
namespace {

// An index is never undone: it reads the key again.
constexpr auto kSaveNothing = [](vectors::Slot) {};

std::vector<Doc> DistinctDocuments(std::vector<Doc> docs) {
  std::sort(docs.begin(), docs.end());
  docs.erase(std::unique(docs.begin(), docs.end()), docs.end());
  return docs;
}

}  // namespace

VectorColumn::VectorColumn(const queries::VectorOptions& options, std::pmr::memory_resource& memory,
                           uint64_t seed)
    : options_(options),
      random_(seed),
      places_(&memory),
      further_places_(&memory),
      flat_(SpaceOf(options).row_bytes()),
      flat_owners_(&memory),
      graph_(SpaceOf(options), options.degree),
      graph_owners_(&memory) {}

uint64_t VectorColumn::vectors_per_document() const {
  return documents_ == 0 ? 1 : (documents_ - 1 + flat_.size() + graph_.size()) / documents_;
}

uint32_t VectorColumn::CountVectors(Doc doc) const {
  if (doc >= places_.size() || places_[doc] == kNowhere) return 0;
  const auto further = further_places_.find(doc);
  return further == further_places_.end() ? 1 : 1 + static_cast<uint32_t>(further->second.size());
}

uint32_t& VectorColumn::PlaceOf(Owner owner) {
  return owner.index == 0 ? places_[owner.doc] : further_places_.at(owner.doc)[owner.index - 1];
}

const char* VectorColumn::RowAt(uint32_t place) const {
  return place >= kInGraph ? graph_.row(place - kInGraph).data() : flat_[place];
}

std::optional<float> VectorColumn::Distance(const char* row, Doc doc) const {
  const uint32_t count = CountVectors(doc);
  if (count == 0) return std::nullopt;
  float nearest = space().Distance(row, RowAt(places_[doc]));
  if (count == 1) return nearest;
  for (const uint32_t place : further_places_.at(doc))
    nearest = std::min(nearest, space().Distance(row, RowAt(place)));
  return nearest;
}

std::vector<Doc> VectorColumn::FlatDocuments() const {
  std::vector<Doc> docs;
  for (const Owner& owner : flat_owners_) docs.push_back(owner.doc);
  return DistinctDocuments(std::move(docs));
}

std::vector<Doc> VectorColumn::SearchGraph(const vectors::Query& query,
                                           base::FunctionRef<bool(Doc doc)> accepts) const {
  const auto accepts_slot = [&](vectors::Slot slot) { return accepts(graph_owners_[slot].doc); };
  std::vector<Doc> docs;
  for (const vectors::Neighbor& found : graph_.Search(query, accepts_slot))
    docs.push_back(graph_owners_[found.slot].doc);
  return DistinctDocuments(std::move(docs));
}

uint64_t VectorColumn::Remove(Owner owner) {
  const uint32_t place = PlaceOf(owner);
  const bool is_linked = place >= kInGraph;
  const vectors::Slot slot = place % kInGraph;
  std::pmr::deque<Owner>& owners = is_linked ? graph_owners_ : flat_owners_;
  if (is_linked) {
    graph_.Disconnect(slot, kSaveNothing);
    graph_.Swap(slot, graph_.size() - 1, kSaveNothing);
    graph_.Pop();
  } else {
    flat_.Swap(slot, flat_.size() - 1);
    flat_.Pop();
  }
  owners[slot] = owners.back();
  PlaceOf(owners.back()) = place;
  owners.pop_back();
  PlaceOf(owner) = kNowhere;
  return is_linked ? SearchWork(0) : 2 * distance_work();
}

// An unchanged vector keeps its links.
uint64_t VectorColumn::Replace(Owner owner, std::string_view row) {
  const uint32_t old = PlaceOf(owner);
  if (old != kNowhere && row == std::string_view(RowAt(old), row.size())) return distance_work();
  const uint64_t work = old != kNowhere ? Remove(owner) : 0;
  PlaceOf(owner) = flat_.size();
  flat_.Push(row);
  flat_owners_.push_back(owner);
  return work + 2 * distance_work();
}

uint64_t VectorColumn::Set(Doc doc, std::string_view rows) {
  const size_t row_bytes = space().row_bytes();
  const auto count = static_cast<uint32_t>(rows.size() / row_bytes);
  const uint32_t old_count = CountVectors(doc);
  documents_ = documents_ + size_t{count != 0} - size_t{old_count != 0};
  uint64_t work = 0;
  for (uint32_t i = count; i < old_count; ++i) work += Remove({doc, i});

  if (count != 0 && doc >= places_.size()) places_.resize(doc + 1, kNowhere);
  if (count > 1) {
    further_places_[doc].resize(count - 1, kNowhere);
  } else {
    further_places_.erase(doc);
  }
  for (uint32_t i = 0; i < count; ++i)
    work += Replace({doc, i}, rows.substr(i * row_bytes, row_bytes));
  while (!places_.empty() && places_.back() == kNowhere) places_.pop_back();
  return work;
}

uint64_t VectorColumn::LinkOne() {
  const Owner owner = flat_owners_.back();
  const vectors::Slot slot = graph_.size();
  graph_.Push({RowAt(PlaceOf(owner)), space().row_bytes()},
              graph_.NewNode(base::NextRandom(random_)));
  graph_.Connect(slot, options_.build_breadth, kSaveNothing);
  graph_owners_.push_back(owner);
  PlaceOf(owner) = kInGraph + slot;
  flat_.Pop();
  flat_owners_.pop_back();
  return SearchWork(std::min(options_.build_breadth, slot / options_.degree)) / 2;
}

void VectorColumn::Defragment(Doc doc, storage::Mover& mover) {
  DefragmentEntry(further_places_, doc, mover);
  for (uint32_t i = 0, count = CountVectors(doc); i < count; ++i) {
    const uint32_t place = PlaceOf({doc, i});
    if (place >= kInGraph) graph_.Defragment(place - kInGraph, mover);
  }
}

}  // namespace server::indexes
