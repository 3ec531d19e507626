#include "server/families/search/aggregation/reducers.h"

#include <algorithm>
#include <cmath>
#include <queue>
#include <set>
#include <tuple>

#include "base/ascii.h"
#include "base/random.h"
#include "server/families/search/aggregation/exact_sum.h"

namespace server::aggregation {
namespace {

// It skips values that are not numbers.
class Statistic final : public Accumulator {
 public:
  explicit Statistic(const Reducer& reducer) : reducer_(reducer) {}

  void Add(const Record& record, Budget& budget) override {
    if (reducer_.type == Type::kCount) {
      ++count_;
      return;
    }
    const Value& value = record.values[reducer_.property];
    budget.Spend(sum_.parts() + squares_.parts(), value.text.size());
    const std::optional<double> number = value.ToNumber();
    if (!number) return;
    ++count_;
    if (reducer_.type == Type::kMin || reducer_.type == Type::kMax) {
      const double canonical = *number == 0 ? 0 : *number;
      least_ = std::min(least_, reducer_.type == Type::kMin ? canonical : -canonical);
      return;
    }
    sum_.Add(*number);
    if (reducer_.type == Type::kDeviation) squares_.AddProduct(*number, *number);
  }

  Value Take(Budget& budget) override {
    if (reducer_.type == Type::kCount) return Value::Number(count_);
    if (reducer_.type == Type::kMin) return Value::Number(least_);
    if (reducer_.type == Type::kMax) return Value::Number(-least_);
    if (reducer_.type == Type::kDeviation) return Value::Number(Deviation(budget));
    const double divisor = reducer_.type == Type::kAverage ? count_ : 1;
    return Value::Number(static_cast<double>(sum_.Rounded() / divisor));
  }

  size_t Bytes() const override {
    return sizeof(*this) + (sum_.parts() + squares_.parts()) * sizeof(long double);
  }

 private:
  using Type = Reducer::Type;

  // Of a sample. The difference is exact, so large numbers that are close lose no digits.
  double Deviation(Budget& budget) const {
    if (count_ < 2) return 0;
    ExactSum count;
    count.Add(count_);
    ExactSum spread;
    spread.AddProduct(count, squares_, 1);
    spread.AddProduct(sum_, sum_, -1);
    budget.Spend((sum_.parts() * sum_.parts() + squares_.parts()) * (1 + spread.parts()), 0);
    return static_cast<double>(std::sqrt(spread.Rounded() / count_ / (count_ - 1)));
  }

  const Reducer& reducer_;
  double count_ = 0;
  double least_ = HUGE_VAL;  // MAX negates its numbers.
  ExactSum sum_;
  ExactSum squares_;
};

class DistinctValues final : public Accumulator {
 public:
  explicit DistinctValues(const Reducer& reducer) : reducer_(reducer) {}

  void Add(const Record& record, Budget& budget) override {
    const Value& value = record.values[reducer_.property];
    budget.Spend(value.list.size(), value.Bytes());
    for (const std::string& element : value.list) Insert(Value::Text(element));
    if (!value.is_list() && !value.is_null()) Insert(Canonical(value));
  }

  Value Take(Budget& budget) override {
    budget.Spend(values_.size(), 0);
    if (reducer_.type == Reducer::Type::kCountDistinct)
      return Value::Number(static_cast<double>(values_.size()));
    Value all{.kind = Value::Kind::kList};
    all.list.reserve(values_.size());
    while (!values_.empty())
      all.list.push_back(values_.extract(values_.begin()).value().TakeShown());
    return all;
  }

  size_t Bytes() const override { return sizeof(*this) + bytes_; }

 private:
  static constexpr size_t kNodeBytes = 32;

  struct Less {
    bool operator()(const Value& a, const Value& b) const { return Compare(a, b) < 0; }
  };

  void Insert(Value value) {
    const size_t bytes = kNodeBytes + value.Bytes();
    if (values_.insert(std::move(value)).second) bytes_ += bytes;
  }

  const Reducer& reducer_;
  std::set<Value, Less> values_;
  size_t bytes_ = 0;
};

class FirstValue final : public Accumulator {
 public:
  explicit FirstValue(const Reducer& reducer) : reducer_(reducer) {}

  void Add(const Record& record, Budget& budget) override {
    Value by = reducer_.by ? record.values[*reducer_.by] : Value();
    const Value& value = record.values[reducer_.property];
    budget.Spend(0, by.Bytes() + value.Bytes() + record.key.size());
    const int order = CompareForSort(by, by_, reducer_.descending);
    const bool precedes =
        order != 0 ? order < 0 : std::tie(record.rank, record.key) < std::tie(rank_, key_);
    if (bytes_ != 0 && !precedes) return;
    value_ = value;
    by_ = std::move(by);
    rank_ = record.rank;
    key_ = record.key;
    bytes_ = value_.Bytes() + by_.Bytes() + key_.size();
  }

  Value Take(Budget& /*budget*/) override { return std::move(value_); }
  size_t Bytes() const override { return sizeof(*this) + bytes_; }

 private:
  const Reducer& reducer_;
  Value value_;
  Value by_;
  double rank_ = 0;
  std::string key_;
  size_t bytes_ = 0;  // 0 until the first row.
};

// The least number that at least the wanted fraction of all numbers do not exceed. Two heaps meet
// at it, so Take needs no time.
class Quantile final : public Accumulator {
 public:
  explicit Quantile(const Reducer& reducer) : reducer_(reducer) {}

  void Add(const Record& record, Budget& budget) override {
    const Value& value = record.values[reducer_.property];
    budget.Spend(4 * (1 + value.list.size()), value.Bytes());
    Insert(value.ToNumber().value_or(NAN));
    for (const std::string& element : value.list)
      Insert(Value::Text(element).ToNumber().value_or(NAN));
  }

  Value Take(Budget& /*budget*/) override {
    return Value::Number(lower_.empty() ? NAN : lower_.top());
  }
  // With the copy of a heap when it grows.
  size_t Bytes() const override { return sizeof(*this) + 2 * count() * sizeof(double); }

 private:
  size_t count() const { return lower_.size() + upper_.size(); }

  void Insert(double number) {
    constexpr double kRounding = 1 - 0x1p-50;  // 0.07 * 100 is a little more than 7.
    if (std::isnan(number)) return;
    !lower_.empty() && number < lower_.top() ? lower_.push(number) : upper_.push(number);
    const double share = reducer_.argument * static_cast<double>(count()) * kRounding;
    const auto rank = static_cast<size_t>(std::max(1.0, std::ceil(share)));
    for (; lower_.size() > rank; lower_.pop()) upper_.push(lower_.top());
    for (; lower_.size() < rank; upper_.pop()) lower_.push(upper_.top());
  }

  const Reducer& reducer_;
  std::priority_queue<double> lower_;
  std::priority_queue<double, std::vector<double>, std::greater<>> upper_;
};

// Algorithm R of Vitter, "Random Sampling with a Reservoir" (1985).
class RandomSample final : public Accumulator {
 public:
  explicit RandomSample(const Reducer& reducer) : reducer_(reducer) {}

  void Add(const Record& record, Budget& budget) override {
    Value value = record.values[reducer_.property];
    budget.Spend(value.list.size(), value.Bytes());
    for (std::string& element : value.list) Offer(std::move(element));
    if (!value.is_list() && !value.is_null()) Offer(value.TakeShown());
  }

  Value Take(Budget& /*budget*/) override {
    return {.kind = Value::Kind::kList, .list = std::move(sample_)};
  }
  size_t Bytes() const override {
    return sizeof(*this) + sample_.capacity() * sizeof(std::string) + bytes_;
  }

 private:
  void Offer(std::string text) {
    uint64_t index = offered_++;
    if (index < static_cast<uint64_t>(reducer_.argument)) {
      sample_.emplace_back();
    } else {
      index = base::NextRandom(reducer_.random) % offered_;
    }
    if (index >= sample_.size()) return;
    bytes_ += text.size() - sample_[index].size();
    sample_[index].swap(text);
  }

  const Reducer& reducer_;
  std::vector<std::string> sample_;
  uint64_t offered_ = 0;
  size_t bytes_ = 0;
};

}  // namespace

std::optional<Reducer::Type> FindReducer(std::string_view name) {
  using Type = Reducer::Type;
  static constexpr std::pair<std::string_view, Type> kTypes[] = {
      {"count", Type::kCount},
      {"sum", Type::kSum},
      {"avg", Type::kAverage},
      {"stddev", Type::kDeviation},
      {"min", Type::kMin},
      {"max", Type::kMax},
      {"count_distinct", Type::kCountDistinct},
      {"count_distinctish", Type::kCountDistinct},
      {"tolist", Type::kToList},
      {"first_value", Type::kFirstValue},
      {"quantile", Type::kQuantile},
      {"random_sample", Type::kRandomSample},
  };
  for (const auto& [known, type] : kTypes) {
    if (base::EqualsIgnoreCase(name, known)) return type;
  }
  return std::nullopt;
}

std::unique_ptr<Accumulator> Accumulator::For(const Reducer& reducer) {
  if (reducer.type == Reducer::Type::kFirstValue) return std::make_unique<FirstValue>(reducer);
  if (reducer.type == Reducer::Type::kQuantile) return std::make_unique<Quantile>(reducer);
  if (reducer.type == Reducer::Type::kRandomSample) return std::make_unique<RandomSample>(reducer);
  if (reducer.type == Reducer::Type::kCountDistinct || reducer.type == Reducer::Type::kToList)
    return std::make_unique<DistinctValues>(reducer);
  return std::make_unique<Statistic>(reducer);
}

}  // namespace server::aggregation
