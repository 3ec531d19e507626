// The functions of REDUCE. Only a random sample depends on the order of the rows.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "server/families/search/aggregation/budget.h"
#include "server/families/search/aggregation/value.h"

namespace server::aggregation {

struct Reducer {
  enum class Type : uint8_t {
    kCount,
    kSum,
    kAverage,
    kDeviation,
    kMin,
    kMax,
    kCountDistinct,
    kToList,
    kFirstValue,
    kQuantile,
    kRandomSample,
  };

  Type type = Type::kCount;
  size_t property = 0;
  std::optional<size_t> by = {};  // For FIRST_VALUE.
  bool descending = false;
  double argument = 0;          // The fraction of QUANTILE, or the size of RANDOM_SAMPLE.
  mutable uint64_t random = 0;  // All groups draw from it.
};

std::optional<Reducer::Type> FindReducer(std::string_view name);

// The state of one reducer in one group.
class Accumulator {
 public:
  static std::unique_ptr<Accumulator> For(const Reducer& reducer);  // It must outlive the result.

  virtual ~Accumulator() = default;

  // These two spend steps. The caller accounts for the memory.
  virtual void Add(const Record& record, Budget& budget) = 0;
  virtual Value Take(Budget& budget) = 0;
  virtual size_t Bytes() const = 0;
};

}  // namespace server::aggregation
