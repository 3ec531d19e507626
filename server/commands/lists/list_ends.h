// The two ends of a list, as commands name them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/call/call.h"
#include "server/call/numbers.h"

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

inline std::string PopOne(storage::List& list, End end) {
  return end == End::kFront ? list.PopFront() : list.PopBack();
}

constexpr std::string_view PushEvent(End end) { return end == End::kFront ? "lpush" : "rpush"; }
constexpr std::string_view PopEvent(End end) { return end == End::kFront ? "lpop" : "rpop"; }

}  // namespace server::commands
