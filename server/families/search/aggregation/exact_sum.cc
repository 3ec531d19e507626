#include "server/families/search/aggregation/exact_sum.h"

#include <cmath>
#include <cstdint>
#include <limits>
#include <utility>

namespace server::aggregation {
namespace {

// Veltkamp's split. Products of the halves are exact.
std::pair<long double, long double> Halves(long double number) {
  constexpr int kBits = (std::numeric_limits<long double>::digits + 1) / 2;
  const long double scaled = number * static_cast<long double>((uint64_t{1} << kBits) + 1);
  const long double high = scaled - (scaled - number);
  return {high, number - high};
}

}  // namespace

void ExactSum::Add(long double term) {
  if (!std::isfinite(term)) {
    not_finite_ += static_cast<double>(term);
    return;
  }
  size_t kept = 0;
  for (long double part : parts_) {
    if (std::abs(term) < std::abs(part)) std::swap(term, part);
    const long double sum = term + part;
    const long double error = part - (sum - term);
    if (error != 0) parts_[kept++] = error;
    term = sum;
  }
  parts_.resize(kept);
  if (term != 0) parts_.push_back(term);
}

void ExactSum::AddProduct(long double a, long double b) {
  const auto [a_high, a_low] = Halves(a);
  const auto [b_high, b_low] = Halves(b);
  for (const long double term : {a_high * b_high, a_high * b_low, a_low * b_high, a_low * b_low}) {
    if (term != 0) Add(term);
  }
}

void ExactSum::AddProduct(const ExactSum& a, const ExactSum& b, long double sign) {
  not_finite_ += 0 * (a.not_finite_ + b.not_finite_);  // NaN, unless both are finite.
  for (const long double first : a.parts_) {
    for (const long double second : b.parts_) AddProduct(sign * first, second);
  }
}

long double ExactSum::Rounded() const {
  if (not_finite_ != 0) return not_finite_;
  long double sum = 0;
  long double error = 0;
  size_t left = parts_.size();
  while (left > 0 && error == 0) {
    const long double part = parts_[--left];
    const long double next = sum + part;
    error = part - (next - sum);
    sum = next;
  }
  // If the last addition was a tie, the parts below it decide the direction.
  if (left > 0 && (error < 0) == (parts_[left - 1] < 0)) {
    const long double other = sum + 2 * error;
    if (other - sum == 2 * error) return other;
  }
  return sum;
}

}  // namespace server::aggregation
