// The two ends of a list, as commands name them.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "server/call/call.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/undo_memory.h"
#include "storage/types/packed.h"

namespace server::commands {

enum class End { kFront, kBack };

inline std::optional<End> ParseEnd(std::string_view word) {
  if (EqualsIgnoreCase(word, "left")) return End::kFront;
  if (EqualsIgnoreCase(word, "right")) return End::kBack;
  return std::nullopt;
}

inline void PushOne(const Call& call, storage::List& list, End end, std::string_view element) {
  end == End::kFront ? list.PushFront(element, call.thresholds())
                     : list.PushBack(element, call.thresholds());
}

// Visits `count` elements, which must exist, in the order in which they would be popped.
inline void ForEnd(const storage::List& list, End end, size_t count, const auto& visit) {
  const size_t first = end == End::kFront ? 0 : list.size() - count;
  list.ForRangeWhile(first, first + count - 1, end == End::kBack, [&](std::string_view element) {
    visit(element);
    return true;
  });
}

// The size of up to `count` elements in a reply, or 0 if there is no need to ask for that memory.
inline size_t BytesToPop(const Call& call, const storage::List& list, End end, size_t count) {
  if (list.memory_bytes() <= base::kUnreservedBytes || call.applying()) return 0;
  size_t bytes = 0;
  ForEnd(list, end, std::min(count, list.size()),
         [&bytes](std::string_view element) { bytes += BulkBytesOf(element); });
  return bytes;
}

// What these elements, which may be none, take in the list's blocks.
inline size_t StoredBytes(const storage::List& list, size_t first, size_t count) {
  if (count == 0) return 0;
  size_t bytes = 0;
  list.ForRange(first, first + count - 1, [&bytes](std::string_view element) {
    bytes += storage::PackedElement(element).stored_size();
  });
  return bytes;
}

// MayRemove for up to `count` elements.
inline bool MayRemoveEnd(Call& call, const storage::Item& item, End end, size_t count) {
  const storage::List& list = item.list();
  count = std::min(count, list.size());
  return MayRemove(call, item.value_address(), [&] {
    return StoredBytes(list, end == End::kFront ? 0 : list.size() - count, count);
  });
}

inline std::string PopOne(storage::List& list, End end) {
  return end == End::kFront ? list.PopFront() : list.PopBack();
}

constexpr std::string_view PushEvent(End end) { return end == End::kFront ? "lpush" : "rpush"; }
constexpr std::string_view PopEvent(End end) { return end == End::kFront ? "lpop" : "rpop"; }

}  // namespace server::commands
