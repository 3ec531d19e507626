#include "server/families/search/aggregation/stages.h"

#include <map>
#include <set>
#include <tuple>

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
    if (!value) return tl::unexpected(value.error());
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
    if (!value) return tl::unexpected(value.error());
    return value->IsTrue();
  }

 private:
  Expression expression_;
};

class GroupStage final : public Stage {
 public:
  GroupStage(std::vector<size_t> properties, std::vector<Reducer> reducers)
      : properties_(std::move(properties)), reducers_(std::move(reducers)) {}

  // A row with lists joins the group of each combination of their elements.
  Result<bool> Push(Record& record, Budget& budget) override {
    std::vector<size_t> elements(properties_.size());
    do {
      std::vector<Value> key;
      key.reserve(properties_.size());
      for (size_t i = 0; i < properties_.size() && !budget.exceeded(); ++i) {
        const Value& value = record.values[properties_[i]];
        if (!value.is_list()) {
          key.push_back(Canonical(value));
        } else {
          key.push_back(value.list.empty() ? Value() : Value::Text(value.list[elements[i]]));
        }
        budget.Spend(1, key.back().text.size());
      }
      if (!budget.exceeded()) Join(std::move(key), record, budget);
    } while (!budget.exceeded() && Advance(record, elements));
    return false;
  }

  Result<void> Flush(Budget& budget, Sink sink) override {
    for (size_t rank = 0; !groups_.empty(); ++rank) {
      auto group = groups_.extract(groups_.begin());
      Record record{.rank = static_cast<double>(rank), .values = std::move(group.key())};
      budget.Release(1, kGroupBytes + BytesOf(record.values));
      record.values.reserve(properties_.size() + reducers_.size());
      for (const std::unique_ptr<Accumulator>& accumulator : group.mapped()) {
        budget.Release(0, accumulator->Bytes());
        record.values.push_back(accumulator->Take(budget));
      }
      if (Result<void> taken = sink(record); !taken) return taken;
    }
    return {};
  }

  void Clear() override { groups_.clear(); }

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

  bool Advance(const Record& record, std::vector<size_t>& elements) const {
    for (size_t i = 0; i < elements.size(); ++i) {
      if (++elements[i] < record.values[properties_[i]].list.size()) return true;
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
};

class SortStage final : public Stage {
 public:
  SortStage(std::vector<SortColumn> columns, Window window)
      : columns_(std::move(columns)), window_(window), records_(Less{&columns_}) {}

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
    budget.Hold(1, record.Bytes());
    records_.insert(std::move(record));
    return false;
  }

  Result<void> Flush(Budget& budget, Sink sink) override {
    for (uint64_t rank = 0; !records_.empty(); ++rank) {
      auto node = records_.extract(records_.begin());
      Record& record = node.value();
      budget.Release(1, record.Bytes());
      if (rank < window_.begin) continue;
      record.rank = static_cast<double>(rank);
      record.sort_values.clear();
      if (Result<void> taken = sink(record); !taken) return taken;
    }
    return {};
  }

  void Clear() override { records_.clear(); }

 private:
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

  std::vector<SortColumn> columns_;
  Window window_;
  std::multiset<Record, Less> records_;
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
