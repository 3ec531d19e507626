// A stretch of the stream of changes, as one file of a continuous backup.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "server/call/family.h"
#include "server/transfer/changes/log_merger.h"

namespace server {

// All that a backup holds beside the keys. It was read shortly before `stamp`.
struct StampedDefinitions {
  base::Stamp stamp = 0;
  std::vector<std::pair<std::string, std::string>> fields = {};  // Users and settings, as AUX.
  std::vector<std::string> libraries = {};
  DefiningCommands indexes = {};

  bool operator==(const StampedDefinitions&) const = default;
  static auto Fields(auto& self) {
    return std::tie(self.stamp, self.fields, self.libraries, self.indexes);
  }
};

struct Segment {
  base::Stamp from = 0;  // Its changes are later.
  ReadProgress end = {};
  std::vector<LoggedChange> changes = {};
  std::vector<StampedDefinitions> definitions = {};  // Their stamps may be later than the end.
  uint64_t bytes_until_base = 0;  // The changes that may follow before another base is due.

  static auto Fields(auto& self) {
    return std::tie(self.from, self.end, self.changes, self.definitions, self.bytes_until_base);
  }
};

std::string EncodeSegment(const Segment& segment);
// The bytes are untrusted. The error continues "the file ...".
std::expected<Segment, std::string> DecodeSegment(std::string_view bytes);

}  // namespace server
