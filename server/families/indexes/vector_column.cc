#include "server/families/indexes/vector_column.h"

#include <utility>

#include "base/random.h"
#include "server/families/indexes/source.h"

namespace server::indexes {
namespace {

// An index is never undone: it reads the key again.
constexpr auto kSaveNothing = [](vectors::Slot) {};

}  // namespace

VectorColumn::VectorColumn(const queries::VectorOptions& options, std::pmr::memory_resource& memory,
                           uint64_t seed)
    : options_(options),
      random_(seed),
      places_(&memory),
      flat_(SpaceOf(options).row_bytes()),
      flat_docs_(&memory),
      graph_(SpaceOf(options), options.degree),
      graph_docs_(&memory) {}

const char* VectorColumn::RowOf(Doc doc) const {
  const uint32_t place = doc < places_.size() ? places_[doc] : kNowhere;
  if (place == kNowhere) return nullptr;
  return place >= kInGraph ? graph_.row(place - kInGraph).data() : flat_[place];
}

std::vector<Doc> VectorColumn::SearchGraph(const vectors::Query& query,
                                           base::FunctionRef<bool(Doc doc)> accepts) const {
  const auto accepts_slot = [&](vectors::Slot slot) { return accepts(graph_docs_[slot]); };
  std::vector<Doc> docs;
  for (const vectors::Neighbor& found : graph_.Search(query, accepts_slot))
    docs.push_back(graph_docs_[found.slot]);
  return docs;
}

uint64_t VectorColumn::Remove(Doc doc) {
  const uint32_t place = places_[doc];
  const bool is_linked = place >= kInGraph;
  const vectors::Slot slot = place % kInGraph;
  std::pmr::deque<Doc>& docs = is_linked ? graph_docs_ : flat_docs_;
  if (is_linked) {
    graph_.Disconnect(slot, kSaveNothing);
    graph_.Swap(slot, graph_.size() - 1, kSaveNothing);
    graph_.Pop();
  } else {
    flat_.Swap(slot, flat_.size() - 1);
    flat_.Pop();
  }
  docs[slot] = docs.back();
  places_[docs.back()] = place;
  docs.pop_back();
  places_[doc] = kNowhere;
  return is_linked ? SearchWork(0) : 2 * distance_work();
}

uint64_t VectorColumn::Set(Doc doc, std::string_view row) {
  const char* old = RowOf(doc);
  if (old != nullptr && row == std::string_view(old, space().row_bytes())) return distance_work();
  const uint64_t work = old != nullptr ? Remove(doc) : 0;
  if (row.empty()) {
    while (!places_.empty() && places_.back() == kNowhere) places_.pop_back();
    return work;
  }
  if (doc >= places_.size()) places_.resize(doc + 1, kNowhere);
  places_[doc] = flat_.size();
  flat_.Push(row);
  flat_docs_.push_back(doc);
  return work + 2 * distance_work();
}

uint64_t VectorColumn::LinkOne() {
  const Doc doc = flat_docs_.back();
  const vectors::Slot slot = graph_.size();
  graph_.Push({RowOf(doc), space().row_bytes()}, graph_.NewNode(base::NextRandom(random_)));
  graph_.Connect(slot, options_.build_breadth, kSaveNothing);
  graph_docs_.push_back(doc);
  places_[doc] = kInGraph + slot;
  flat_.Pop();
  flat_docs_.pop_back();
  return SearchWork(std::min(options_.build_breadth, slot / options_.degree)) / 2;
}

}  // namespace server::indexes
