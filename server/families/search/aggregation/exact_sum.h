// A sum that is rounded only when it is read, so it does not depend on the order of its terms.
//
// It is an expansion, as in Shewchuk, "Adaptive Precision Floating-Point Arithmetic and Fast Robust
// Geometric Predicates" (1997). The parts are long doubles, whose range holds products of doubles.
#pragma once

#include <cstddef>
#include <vector>

namespace server::aggregation {

class ExactSum {
 public:
  void Add(long double term);
  void AddProduct(long double a, long double b);
  void AddProduct(const ExactSum& a, const ExactSum& b, long double sign);

  long double Rounded() const;
  size_t parts() const { return parts_.size(); }

 private:
  std::vector<long double> parts_;  // Ascending in magnitude. Their bits do not overlap.
  double not_finite_ = 0;           // The sum of the infinities and NaNs.
};

}  // namespace server::aggregation
