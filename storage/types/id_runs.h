// Records sorted by stream id, stored in contiguous runs. Appending and removing from the front are
// cheap, lookup is logarithmic, and the memory overhead is small.
#pragma once

#include <algorithm>
#include <cassert>
#include <memory_resource>
#include <vector>

#include "storage/types/mover.h"
#include "storage/types/stream_id.h"

namespace storage {

template <typename Record>  // Has a member `id`.
class IdRuns {
 public:
  using allocator_type = std::pmr::polymorphic_allocator<>;
  explicit IdRuns(allocator_type memory) : runs_(memory) {}

  size_t size() const { return size_; }
  const Record& front() const { return runs_.front().front(); }  // Must not be empty.
  const Record& back() const { return runs_.back().back(); }

  Record* Find(StreamId id) { return FindIn(*this, id); }
  const Record* Find(StreamId id) const { return FindIn(*this, id); }

  void Insert(const Record& record) {  // Its id must not be there.
    ++size_;
    if (runs_.empty()) runs_.emplace_back();
    auto run = runs_.end() - 1;
    if (run->empty() || run->back().id < record.id) {
      if (run->size() < kRunRecords) return run->push_back(record);
    } else {
      run = RunFor(record.id);
    }
    if (run->size() == kRunRecords) {
      const bool at_end = run->back().id < record.id;
      run = runs_.emplace(run + 1);
      if (!at_end) {
        auto& full = *(run - 1);
        run->assign(full.begin() + kRunRecords / 2, full.end());
        full.erase(full.begin() + kRunRecords / 2, full.end());
        if (!(full.back().id < record.id)) --run;
      }
    }
    run->insert(LowerBoundIn(*run, record.id), record);
  }

  bool Erase(StreamId id) {
    const auto run = RunFor(id);
    if (run == runs_.end()) return false;
    const auto position = LowerBoundIn(*run, id);
    if (position->id != id) return false;
    run->erase(position);
    --size_;
    if (run->empty()) {
      runs_.erase(run);
    } else if (run->size() <= kRunRecords / 4) {
      Join(run);
    }
    return true;
  }

  // Visits the records with id >= `from` while `visit` returns true.
  template <typename Visit>
  void ForEachFrom(StreamId from, const Visit& visit) const {
    for (auto run = RunFor(from); run != runs_.end(); ++run) {
      for (auto position = LowerBoundIn(*run, from); position != run->end(); ++position) {
        if (!visit(*position)) return;
      }
    }
  }

  // Offers the first runs, which are those that have stayed longest.
  void Defragment(Mover& mover) {
    constexpr size_t kRunsMax = 4;
    if (runs_.size() <= kRunsMax) mover.Elements(runs_);
    for (size_t at = 0; at < std::min(runs_.size(), kRunsMax); ++at) mover.Elements(runs_[at]);
  }

 private:
  static constexpr size_t kRunRecords = 128;
  using Run = std::pmr::vector<Record>;

  template <typename Self>
  static auto FindIn(Self& self, StreamId id) -> decltype(self.runs_.front().data()) {
    if (self.size_ == 0 || self.back().id < id) return nullptr;  // The common case: a new id.
    const auto position = LowerBoundIn(*self.RunFor(id), id);
    return position->id == id ? &*position : nullptr;
  }

  // Returns the first run that ends at or after `id`.
  auto RunFor(StreamId id) { return RunIn(runs_, id); }
  auto RunFor(StreamId id) const { return RunIn(runs_, id); }
  template <typename Runs>
  static auto RunIn(Runs& runs, StreamId id) {
    return std::lower_bound(runs.begin(), runs.end(), id, [](const Run& run, StreamId wanted) {
      return !run.empty() && run.back().id < wanted;
    });
  }
  template <typename AnyRun>
  static auto LowerBoundIn(AnyRun& run, StreamId id) {
    return std::lower_bound(run.begin(), run.end(), id, [](const Record& record, StreamId wanted) {
      return record.id < wanted;
    });
  }

  // Merges short runs, which would otherwise waste most of their memory.
  void Join(typename std::pmr::vector<Run>::iterator run) {
    if (run + 1 == runs_.end()) {
      if (run == runs_.begin()) return;
      --run;
    }
    const auto next = run + 1;
    if (run->size() + next->size() > kRunRecords / 2) return;
    run->insert(run->end(), next->begin(), next->end());
    runs_.erase(next);
  }

  std::pmr::vector<Run> runs_;  // None is empty.
  size_t size_ = 0;
};

}  // namespace storage
