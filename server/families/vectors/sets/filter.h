// A FILTER expression of VSIM, such as `.year >= 1980 and .genre in ["drama", "crime"]`.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>

namespace server::vector_sets {

inline constexpr size_t kFilterBytesMax = 64 << 10;
// An element does not match if the arrays that the expression names have more items together.
inline constexpr size_t kFilterItemsMax = 1 << 20;

class Filter {
 public:
  explicit Filter(std::string_view expression);
  ~Filter();

  // For an invalid expression, the end of it at which the fault was found.
  std::optional<std::string_view> error() const { return error_; }
  // False also if the text is no JSON object, or lacks a field that the expression names.
  bool Matches(std::string_view attributes);

 private:
  struct Program;
  std::unique_ptr<Program> program_;
  std::optional<std::string_view> error_;
};

}  // namespace server::vector_sets
