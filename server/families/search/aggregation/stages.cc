#include "server/families/search/aggregation/stages.h"

#include <map>
#include <set>
#include <tuple>

#include "base/field_codec.h"
#include "server/families/search/queries/words.h"

namespace server::aggregation {
namespace {

// The stages keep their rows in trees, so that Push does the sorting and Finish only walks.
constexpr size_t kStepsPerInsertion = 16;

class ApplyStage final : public Stage {
 public:
  ApplyStage(Expression expression, size_t property)
      : expression_(std::move(expression)), property_(property) {}

  Result<bool> Push(Record& record, Budget& budget) override {
    Result<Value> value = expression_.Evaluate(record.values, budget);
    if (!value) return std::unexpected(value.error());
    if (record.values.size() <= property_) record.values.resize(property_ + 1);
    record.values[property_] = std::move(*value);
    return true;
  }

 private:
  Expression expression_;
  size_t property_;
};

class FilterStage final : public Stage {
 public:
  explicit FilterStage(Expression expression) : expression_(std::move(expression)) {}

  Result<bool> Push(Record& record, Budget& budget) override {
    const Result<Value> value = expression_.Evaluate(record.values, budget);
    if (!value) return std::unexpected(value.error());
    return value->IsTrue();
  }

 private:
  Expression expression_;
};

class GroupStage final : public Stage {
 public:
  GroupStage(std::vector<size_t> properties, std::vector<Reducer> reducers)
      : properties_(std::move(properties)), reducers_(std::move(reducers)) {}

  // A row with lists, or with several matches of a path, joins the group of each combination of
  // their elements.
  Result<bool> Push(Record& record, Budget& budget) override {
    std::vector<size_t> elements(properties_.size());
    std::vector<std::vector<std::string_view>> scalars(properties_.size());
    for (size_t i = 0; i < properties_.size(); ++i) {
      const std::string& matches = record.values[properties_[i]].matches;
      budget.Spend(static_cast<size_t>(std::ranges::count(matches, ',')), 0);
      if (!budget.exceeded()) scalars[i] = ScalarsIn(matches);
    }
    do {
      std::vector<Value> key;
      key.reserve(properties_.size());
      for (size_t i = 0; i < properties_.size() && !budget.exceeded(); ++i) {
        const Value& value = record.values[properties_[i]];
        if (!scalars[i].empty()) {
          key.push_back(
              Canonical(Value::FirstOf(std::string("[").append(scalars[i][elements[i]]) + "]")));
        } else if (!value.is_list()) {
          key.push_back(Canonical(value));
        } else {
          key.push_back(value.list.empty() ? Value() : Value::Text(value.list[elements[i]]));
        }
        budget.Spend(1, key.back().text.size());
      }
      if (!budget.exceeded()) Join(std::move(key), record, budget);
    } while (!budget.exceeded() && Advance(record, scalars, elements));
    return false;
  }

  Result<bool> FlushOne(Budget& budget, Sink sink) override {
    if (groups_.empty()) return false;
    auto group = groups_.extract(groups_.begin());
    Record record{.rank = static_cast<double>(flushed_++), .values = std::move(group.key())};
    budget.Release(1, kGroupBytes + BytesOf(record.values));
    record.values.reserve(properties_.size() + reducers_.size());
    for (const std::unique_ptr<Accumulator>& accumulator : group.mapped()) {
      budget.Release(0, accumulator->Bytes());
      record.values.push_back(accumulator->Take(budget));
    }
    return sink(record).transform([] { return true; });
  }

  bool holds_rows() const override { return true; }
  void Clear() override {
    groups_.clear();
    flushed_ = 0;
  }

 private:
  static constexpr size_t kGroupBytes = 96;

  struct Less {
    bool operator()(const std::vector<Value>& a, const std::vector<Value>& b) const {
      for (size_t i = 0; i < a.size(); ++i) {
        if (const int order = Compare(a[i], b[i]); order != 0) return order < 0;
      }
      return false;
    }
  };

  bool Advance(const Record& record, std::span<const std::vector<std::string_view>> scalars,
               std::vector<size_t>& elements) const {
    for (size_t i = 0; i < elements.size(); ++i) {
      if (++elements[i] < record.values[properties_[i]].list.size() + scalars[i].size())
        return true;
      elements[i] = 0;
    }
    return false;
  }

  void Join(std::vector<Value> key, const Record& record, Budget& budget) {
    budget.Spend(kStepsPerInsertion + reducers_.size(), 0);
    const auto [group, is_new] = groups_.try_emplace(std::move(key));
    if (is_new) {
      budget.Hold(1, kGroupBytes + BytesOf(group->first));
      group->second.reserve(reducers_.size());
      for (const Reducer& reducer : reducers_)
        budget.Hold(0, group->second.emplace_back(Accumulator::For(reducer))->Bytes());
    }
    for (const std::unique_ptr<Accumulator>& accumulator : group->second) {
      if (budget.exceeded()) return;
      budget.Release(0, accumulator->Bytes());
      accumulator->Add(record, budget);
      budget.Hold(0, accumulator->Bytes());
    }
  }

  std::vector<size_t> properties_;
  std::vector<Reducer> reducers_;
  std::map<std::vector<Value>, std::vector<std::unique_ptr<Accumulator>>, Less> groups_;
  uint64_t flushed_ = 0;
};

// With a small window, it keeps the best rows in a tree. Otherwise it packs the tree into a sorted
// run whenever that is full, and merges the runs at the end.
class SortStage final : public Stage {
 public:
  SortStage(std::vector<SortColumn> columns, Window window)
      : columns_(std::move(columns)),
        window_(window),
        records_(Less{&columns_}),
        runs_(Less{&columns_}) {}

  Result<bool> Push(Record& record, Budget& budget) override {
    if (window_.begin == window_.end) return false;
    budget.Spend(kStepsPerInsertion, 0);
    for (size_t i = record.sort_values.size(); i < columns_.size(); ++i) {
      const Value& value = record.values[columns_[i].property];
      budget.Spend(0, value.Bytes());
      if (budget.exceeded()) return false;
      const bool folds = columns_[i].folds_case && value.kind == Value::Kind::kText;
      record.sort_values.push_back(folds ? Value::Text(queries::FoldCase(value.text)) : value);
    }
    if (records_.size() == window_.end) {
      const auto last = std::prev(records_.end());
      if (!records_.key_comp()(record, *last)) return false;
      budget.Release(1, last->Bytes());
      records_.erase(last);
    }
    const size_t bytes = record.Bytes();
    budget.Hold(1, bytes);
    records_.insert(std::move(record));
    if (window_.end > kMaxHeldRows) unpacked_bytes_ += bytes;
    if (unpacked_bytes_ >= kRunBytes && !budget.exceeded()) Pack(budget);
    return false;
  }

  Result<bool> FlushOne(Budget& budget, Sink sink) override {
    if (records_.empty() && runs_.empty()) return false;
    Record record = TakeFirst(budget);
    budget.Release(1, record.Bytes());
    const uint64_t rank = flushed_++;
    if (rank < window_.begin || rank >= window_.end) return true;
    record.rank = static_cast<double>(rank);
    record.sort_values.clear();
    return sink(record).transform([] { return true; });
  }

  bool holds_rows() const override { return true; }
  void Clear() override {
    records_.clear();
    runs_.clear();
    flushed_ = unpacked_bytes_ = 0;
  }

 private:
  static constexpr size_t kRunBytes = 256 << 10;

  struct Run {
    std::string packed;
    size_t offset = 0;
  };

  struct Less {
    bool operator()(const Record& a, const Record& b) const {
      if (columns->empty()) return std::tie(a.rank, a.key) < std::tie(b.rank, b.key);
      for (size_t i = 0; i < columns->size(); ++i) {
        const bool descending = (*columns)[i].descending;
        const int order = CompareForSort(a.sort_values[i], b.sort_values[i], descending);
        if (order != 0) return order < 0;
      }
      return std::tie(a.key, a.rank) < std::tie(b.key, b.rank);
    }

    const std::vector<SortColumn>* columns;
  };

  void Pack(Budget& budget) {
    Record first = std::move(records_.extract(records_.begin()).value());
    Run run;
    for (const Record& record : records_) base::PutFields(record, run.packed);
    records_.clear();
    run.packed.shrink_to_fit();
    budget.Release(0, std::exchange(unpacked_bytes_, 0));
    budget.Hold(0, first.Bytes() + run.packed.size());
    runs_.emplace(std::move(first), std::move(run));
  }

  Record TakeFirst(Budget& budget) {
    if (runs_.empty() ||
        (!records_.empty() && records_.key_comp()(*records_.begin(), runs_.begin()->first)))
      return std::move(records_.extract(records_.begin()).value());
    auto node = runs_.extract(runs_.begin());
    Record first = std::exchange(node.key(), {});
    Run& run = node.mapped();
    base::Reader in(std::string_view(run.packed).substr(run.offset));
    if (in.AtEnd()) {
      budget.Release(0, run.packed.size());
      return first;
    }
    base::TakeFields(in, node.key());
    run.offset = run.packed.size() - in.rest();
    budget.Hold(0, node.key().Bytes());
    runs_.insert(std::move(node));
    return first;
  }

  std::vector<SortColumn> columns_;
  Window window_;
  std::multiset<Record, Less> records_;
  std::multimap<Record, Run, Less> runs_;  // The key is the first row of the run.
  size_t unpacked_bytes_ = 0;
  uint64_t flushed_ = 0;
};

}  // namespace

std::unique_ptr<Stage> NewApply(Expression expression, size_t property) {
  return std::make_unique<ApplyStage>(std::move(expression), property);
}

std::unique_ptr<Stage> NewFilter(Expression expression) {
  return std::make_unique<FilterStage>(std::move(expression));
}

std::unique_ptr<Stage> NewGroup(std::vector<size_t> properties, std::vector<Reducer> reducers) {
  return std::make_unique<GroupStage>(std::move(properties), std::move(reducers));
}

std::unique_ptr<Stage> NewSort(std::vector<SortColumn> columns, Window window) {
  return std::make_unique<SortStage>(std::move(columns), window);
}

}  // namespace server::aggregation
