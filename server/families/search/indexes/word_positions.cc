#include "server/families/search/indexes/word_positions.h"

#include <algorithm>

namespace server::indexes {
namespace {

constexpr uint64_t kGapPositions = 100;  // Between two values of a field, as in Redis.

bool IsMarked(const Marks& marks, size_t cell) { return cell < marks.size() && marks[cell]; }

// Calls visit(cell, position) for each word. Positions start at 1.
template <typename Visitor>
void ForEachPosition(const Contents& contents, Doc doc, const Visitor& visit) {
  size_t first = 0;
  uint64_t position = 0;
  contents.terms.ForEachField(doc, [&](uint32_t field, std::span<const TermId> ids) {
    const bool has_words = contents.schema->fields[field].type == queries::FieldType::kText &&
                           contents.terms.dictionary().realm(ids[0]) == kWordRealm;
    for (size_t i = 0; has_words && i < ids.size(); ++i) {
      position += ids[i] == kGap ? kGapPositions : 1;
      visit(first + i, position);
    }
    first += ids.size();
  });
}

}  // namespace

void AddMarks(const Marks& marks, Marks& sum) {
  sum.resize(std::max(sum.size(), marks.size()));
  for (size_t i = 0; i < marks.size(); ++i) sum[i] = sum[i] || marks[i];
}

bool AreNear(const Contents& contents, Doc doc, std::span<const Marks> operands,
             const queries::Proximity& proximity) {
  if (operands.size() < 2) return true;
  const uint64_t length_max = operands.size() + proximity.slop.value_or(queries::kAnySlop);
  // The latest position of each operand. In order, it is the latest start of a run up to it.
  std::vector<uint64_t> latest(operands.size());
  bool are_near = false;
  ForEachPosition(contents, doc, [&](size_t cell, uint64_t position) {
    if (are_near) return;
    for (size_t i = operands.size(); i-- > 0;) {
      if (IsMarked(operands[i], cell))
        latest[i] = proximity.in_order && i > 0 ? latest[i - 1] : position;
    }
    const uint64_t start = std::ranges::min(latest);
    are_near = start != 0 && position - start < length_max;
  });
  return are_near;
}

uint64_t LeastDistance(const Contents& contents, Doc doc, const Marks& a, const Marks& b) {
  uint64_t least = UINT64_MAX;
  uint64_t latest_a = 0;
  uint64_t latest_b = 0;
  ForEachPosition(contents, doc, [&](size_t cell, uint64_t position) {
    if (IsMarked(a, cell)) latest_a = position;
    if (IsMarked(b, cell)) latest_b = position;
    if (const uint64_t start = std::min(latest_a, latest_b); start != 0)
      least = std::min(least, position - start);
  });
  return least;
}

}  // namespace server::indexes
