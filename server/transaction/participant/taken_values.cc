#include "server/transaction/participant/taken_values.h"

#include <algorithm>
#include <string_view>

#include "base/memory_budget.h"
#include "storage/types/list.h"
#include "storage/types/record_sizes.h"
#include "storage/types/sorted_set.h"

namespace server {
namespace {

// The bytes of the elements first..last, counted from one end of a list or sorted set.
size_t BytesAtEnd(const storage::Item& item, size_t first, size_t last, bool reverse) {
  size_t bytes = 0;
  size_t longest = 0;
  const auto add = [&](std::string_view element, double /*score*/ = 0) {
    bytes += element.size();
    longest = std::max(longest, element.size());
    return true;
  };
  if (item.type() == storage::Type::kSortedSet) {
    item.sorted_set().ForRange(first, last, reverse, add);
  } else {
    const size_t back = item.list().size() - 1;
    item.list().ForRangeWhile(reverse ? back - last : first, reverse ? back - first : last, reverse,
                              add);
  }
  // The node keeps memory free for one long element, so that a full store's queue can go on.
  return first == 0 && longest >= storage::kLongRecordBytes ? bytes - longest : bytes;
}

}  // namespace

size_t TakenValues::Add(const storage::ItemHead& item, size_t count) {
  if (item.type() == storage::Type::kString) return item.memory_bytes();
  const size_t size = std::max<size_t>(item.value_size(), 1);
  const size_t average_bytes = item.memory_bytes() / size * std::min(size, count);
  const bool has_ends =
      item.type() == storage::Type::kList || item.type() == storage::Type::kSortedSet;
  if (!has_ends || item.needs_load() || item.memory_bytes() <= base::kUnreservedBytes)
    return average_bytes;

  // The elements at an end may be far larger than the others.
  const size_t first = taken_[&item];
  const size_t end = first + std::min(size - first, count);
  taken_[&item] = end;
  if (first == end) return average_bytes;
  return std::max({average_bytes, BytesAtEnd(item.loaded(), first, end - 1, /*reverse=*/false),
                   BytesAtEnd(item.loaded(), first, end - 1, /*reverse=*/true)});
}

}  // namespace server
