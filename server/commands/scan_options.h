// Shared code of SCAN, HSCAN, SSCAN and ZSCAN: options, filtering, and a reply whose length is not
// known in advance.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"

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
  explicit CountedBulks(Call& call) : writer_(text_, call.reply.version()), memory_(call) {}
  void Add(std::string_view bulk) {
    if (memory_ && !Reserve(LoggedBytes(bulk))) return;
    writer_.Bulk(bulk);
    ++count_;
  }
  // Returns false after an error reply, if the call has lacked the memory for a string.
  bool Check() { return memory_->Check(); }
  void SendTo(resp::Writer& reply) const {
    reply.Array(count_);
    reply.Raw(text_);
  }

 private:
  bool Reserve(size_t bytes);

  std::string text_;
  resp::Writer writer_;
  std::optional<CommandMemory> memory_;
  size_t count_ = 0;
};

void ReplyScan(Call& call, uint64_t cursor, CountedBulks& found);

// HSCAN, SSCAN and ZSCAN. `find` is a function such as Call::FindHash. `add_value` gets the reply's
// elements, the collection, and the value of a member if members have one.
template <typename Value>
void ScanCollection(Call& call, Scanned scanned,
                    Call::Found<Value> (Call::*find)(const storage::HashedKey&),
                    const auto& add_value,
                    bool (*is_hidden)(const Call&, const Value&, std::string_view) = nullptr) {
  const std::optional<uint64_t> cursor = ParseCursor(call.args[2]);
  if (!cursor) return call.reply.Error(kInvalidCursor);
  const auto found = (call.*find)(call.Hash(call.args[1]));
  if (!found.ok) return;
  CountedBulks bulks(call);
  // Redis looks for the key before it looks at the options.
  if (found.value == nullptr) return ReplyScan(call, 0, bulks);
  const std::optional<ScanOptions> options = ParseScanOptions(call, 3, scanned);
  if (!options) return;
  const auto visit = [&](std::string_view member, const auto&... value) {
    if (!options->Matches(member)) return;
    if (is_hidden != nullptr && is_hidden(call, *found.value, member)) return;
    bulks.Add(member);
    if (!options->names_only) add_value(bulks, *found.value, value...);
  };
  ReplyScan(call, found.value->Scan(*cursor, options->count, visit), bulks);
}

}  // namespace server::commands
