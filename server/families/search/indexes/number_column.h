// The numbers or points of one field, by document. Most documents have one or none, and those lie
// next to each other, so that a query tests them at the speed of memory.
#pragma once

#include <algorithm>
#include <cmath>
#include <deque>
#include <map>
#include <memory_resource>
#include <span>
#include <vector>

#include "server/families/search/indexes/window.h"
#include "storage/types/mover.h"

namespace server::indexes {

// Offers a document's entry in a map of vectors, if it has one.
template <typename Map>
void DefragmentEntry(Map& map, Doc doc, storage::Mover& mover) {
  const auto entry = map.find(doc);
  if (entry == map.end()) return;
  mover.Elements(entry->second);
  if (mover.Selects(&*entry)) map.emplace(doc, std::move(map.extract(entry).mapped()));
}

class NumberColumn {
 public:
  // A value is `width` numbers.
  NumberColumn(std::pmr::memory_resource& memory, size_t width)
      : width_(width), first_(&memory), further_(&memory) {}

  double First(Doc doc) const {  // NaN if the document has no value.
    return doc * width_ < first_.size() ? first_[doc * width_] : NAN;
  }

  // Whether `accepts` is true of the first and the last number of one of the document's values.
  template <typename Predicate>
  bool Any(Doc doc, const Predicate& accepts) const {
    const double first = First(doc);
    if (std::isnan(first)) return false;
    if (accepts(first, width_ == 1 ? first : first_[doc * width_ + 1])) return true;
    const auto found = further_.find(doc);
    if (found == further_.end()) return false;
    for (size_t i = 0; i < found->second.size(); i += width_) {
      if (accepts(found->second[i], found->second[i + width_ - 1])) return true;
    }
    return false;
  }

  void Set(Doc doc, std::span<const double> numbers) {
    if (first_.size() <= doc * width_ && numbers.empty()) return;
    first_.resize(std::max(first_.size(), (doc + 1) * width_), NAN);
    for (size_t i = 0; i < width_; ++i)
      first_[doc * width_ + i] = numbers.empty() ? NAN : numbers[i];
    while (!first_.empty() && std::isnan(first_.back())) first_.pop_back();
    further_.erase(doc);
    if (numbers.size() <= width_) return;
    const std::span<const double> rest = numbers.subspan(width_);
    further_[doc].assign(rest.begin(), rest.end());
  }

  void Defragment(Doc doc, storage::Mover& mover) { DefragmentEntry(further_, doc, mover); }

 private:
  const size_t width_;
  std::pmr::deque<double> first_;
  std::pmr::map<Doc, std::pmr::vector<double>> further_;
};

}  // namespace server::indexes
