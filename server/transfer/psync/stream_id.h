// The replication id of a stream: its random name, and the newest term whose entries a replica with
// this id may have (docs/internals/psync.md).
#pragma once

#include <fmt/format.h>

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/system_random.h"
#include "raft/core/types.h"

namespace server {

struct StreamId {
  static constexpr size_t kNameSize = 24;
  static constexpr size_t kSize = 40;
  static constexpr raft::Term kNoTerm = UINT64_MAX;  // No other node can continue the stream.

  static std::string NewName() {
    return fmt::format("{:016x}{:08x}", base::RandomBits(), base::RandomBits() >> 32);
  }
  // It views `text`. The name is empty if that is no id.
  static StreamId Parse(std::string_view text) {
    constexpr int kBase = 16;
    if (text.size() != kSize) return {};
    StreamId id{text.substr(0, kNameSize)};
    const char* const end = text.data() + kSize;
    return std::from_chars(text.data() + kNameSize, end, id.term, kBase).ptr == end ? id
                                                                                    : StreamId();
  }
  std::string ToString() const { return fmt::format("{}{:016x}", name, term); }

  std::string_view name = {};
  raft::Term term = kNoTerm;
};

}  // namespace server
