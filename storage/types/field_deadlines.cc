#include "storage/types/field_deadlines.h"

#include <cassert>

namespace storage {

std::optional<int64_t> FieldDeadlines::Of(std::string_view field) const {
  const std::optional<double> at_ms = by_time_.Score(field);
  if (!at_ms) return std::nullopt;
  return static_cast<int64_t>(*at_ms);
}

void FieldDeadlines::Set(std::string_view field, int64_t at_ms) {
  assert(at_ms >= 0 && at_ms <= kMaxMs);
  by_time_.Set(field, static_cast<double>(at_ms));
}

int64_t FieldDeadlines::AtRank(size_t rank) const {
  int64_t found_ms = 0;
  by_time_.ForRange(rank, rank, /*reverse=*/false, [&](std::string_view, double at_ms) {
    found_ms = static_cast<int64_t>(at_ms);
    return false;
  });
  return found_ms;
}

std::vector<std::string> FieldDeadlines::DueBy(
    int64_t now_ms, base::FunctionRef<bool(std::string_view)> takes) const {
  std::vector<std::string> fields;
  if (size() == 0) return fields;
  by_time_.ForRange(0, size() - 1, /*reverse=*/false, [&](std::string_view field, double at_ms) {
    if (at_ms > static_cast<double>(now_ms) || !takes(field)) return false;
    fields.emplace_back(field);
    return true;
  });
  return fields;
}

void FieldDeadlines::ForEach(base::FunctionRef<void(std::string_view, int64_t)> visit) const {
  if (size() == 0) return;
  by_time_.ForRange(0, size() - 1, /*reverse=*/false, [&](std::string_view field, double at_ms) {
    visit(field, static_cast<int64_t>(at_ms));
    return true;
  });
}

}  // namespace storage
