// What the commands share that pop from the first of several keys that holds something, and may
// wait for one: BLPOP, LMPOP, BLMPOP, BZPOPMIN, ZMPOP ...
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "server/call/call.h"

namespace server::commands {

// How long to wait, in milliseconds; 0 is for ever. Empty after an error reply.
std::optional<int64_t> ParseTimeout(Call& call, std::string_view seconds);

// The first of `keys` that is there. `ok` is false after an error reply: it was of another type.
struct FirstKey {
  bool ok = true;
  storage::Item* item = nullptr;  // Null: none is there.
  storage::HashedKey key = {};
};
FirstKey FindFirst(Call& call, std::span<const std::string_view> keys, storage::Type type);

// `numkeys key [key ...] <front | back> [COUNT count]` of LMPOP, ZMPOP, BLMPOP and BZMPOP.
struct PopRequest {
  std::span<const std::string_view> keys;
  bool from_back = false;
  size_t count = 1;
};
// What they differ in.
struct PopKind {
  storage::Type type;
  std::string_view front;  // The words that name the two ends: LEFT and RIGHT, or MIN and MAX.
  std::string_view back;
  // Takes off, replies and logs; the key is there.
  void (*pop)(Call& call, const FirstKey& first, const PopRequest& request);
};
void PopSome(Call& call, const PopKind& kind);
void PopSomeOrWait(Call& call, const PopKind& kind);  // The first argument is the timeout.

// None was there. Where waiting is not allowed, that is as if the time had run out at once.
void WaitForKeys(Call& call, std::span<const std::string_view> keys, int64_t timeout_ms);

}  // namespace server::commands
