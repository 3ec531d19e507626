// Shared code of SCAN, HSCAN, SSCAN and ZSCAN: options, filtering, and a reply whose length is not
// known in advance.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/call/call.h"

namespace server::commands {

struct ScanOptions {
  std::string_view pattern = "*";
  size_t count = 10;
  std::string_view type = {};  // SCAN only; empty: any.
  bool names_only = false;     // NOVALUES of HSCAN, or NOSCORES of ZSCAN.

  bool Matches(std::string_view name) const;
};

enum class Scanned { kKeys, kHash, kSet, kSortedSet };

// Parses the options from args[first] on. Returns nullopt after an error reply.
std::optional<ScanOptions> ParseScanOptions(Call& call, size_t first, Scanned scanned);

// Collects and counts bulk strings, then sends them as one array.
class CountedBulks {
 public:
  explicit CountedBulks(int version) : writer_(text_, version) {}
  void Add(std::string_view bulk) {
    writer_.Bulk(bulk);
    ++count_;
  }
  void SendTo(resp::Writer& reply) const {
    reply.Array(count_);
    reply.Raw(text_);
  }

 private:
  std::string text_;
  resp::Writer writer_;
  size_t count_ = 0;
};

void ReplyScan(Call& call, uint64_t cursor, const CountedBulks& found);

}  // namespace server::commands
