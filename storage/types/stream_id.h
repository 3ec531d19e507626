// The id of a stream entry: a time and a sequence number. Entries are ordered by id.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>

namespace storage {

struct StreamId {
  uint64_t ms = 0;
  uint64_t seq = 0;

  auto operator<=>(const StreamId&) const = default;

  // The neighbours; empty at the two ends.
  constexpr std::optional<StreamId> Next() const {
    if (seq != UINT64_MAX) return StreamId{ms, seq + 1};
    if (ms != UINT64_MAX) return StreamId{ms + 1, 0};
    return std::nullopt;
  }
  constexpr std::optional<StreamId> Previous() const {
    if (seq != 0) return StreamId{ms, seq - 1};
    if (ms != 0) return StreamId{ms - 1, UINT64_MAX};
    return std::nullopt;
  }
};

inline constexpr StreamId kStreamIdMin;  // 0-0: no entry has it.
inline constexpr StreamId kStreamIdMax{UINT64_MAX, UINT64_MAX};

}  // namespace storage
