// Shared code of the commands that pop from the first non-empty of several keys and may block:
// BLPOP, LMPOP, BLMPOP, BZPOPMIN, ZMPOP ...
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "server/call/call.h"

namespace server::commands {

// Returns the timeout in milliseconds (0: none), or nullopt after an error reply.
std::optional<int64_t> ParseTimeout(Call& call, std::string_view seconds);

// The first of `keys` that exists. `ok` is false after a WRONGTYPE reply.
struct FirstKey {
  bool ok = true;
  storage::Item* item = nullptr;  // Null if none of the keys exists.
  storage::HashedKey key = {};
};
FirstKey FindFirst(Call& call, std::span<const std::string_view> keys, storage::Type type);

// `numkeys key [key ...] <front | back> [COUNT count]` of LMPOP, ZMPOP, BLMPOP and BZMPOP.
struct PopRequest {
  std::span<const std::string_view> keys;
  bool from_back = false;
  size_t count = 1;
};
// The differences between popping from a list and from a sorted set.
struct PopKind {
  storage::Type type;
  std::string_view front;  // The words that name the two ends: LEFT and RIGHT, or MIN and MAX.
  std::string_view back;
  // Removes the elements, replies and logs. The key exists.
  void (*pop)(Call& call, const FirstKey& first, const PopRequest& request);
};
void PopSome(Call& call, const PopKind& kind);
void PopSomeOrWait(Call& call, const PopKind& kind);  // The first argument is the timeout.

// Blocks on `keys`. Where blocking is not allowed, replies as if the timeout had expired.
void WaitForKeys(Call& call, std::span<const std::string_view> keys, int64_t timeout_ms);

}  // namespace server::commands
