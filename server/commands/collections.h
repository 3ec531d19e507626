// What the handlers of lists, hashes, sets and sorted sets share.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/commands/count_as.h"

namespace server::commands {

// Reports the removal of elements, followed by "del" if the collection became empty.
inline void NotifyRemoved(Call& call, KeyEvent kind, std::string_view event, std::string_view key,
                          bool emptied) {
  call.Notify(kind, event, key);
  if (emptied) call.Notify(KeyEvent::kGeneric, "del", key);
}

// Removes the members in args[2...] from `found` and replies with the number removed. `contains`
// and `remove` take the collection and a member.
template <typename Collection, typename Contains, typename Remove>
void RemoveMembers(Call& call, const storage::HashedKey& key, const Call::Found<Collection>& found,
                   KeyEvent kind, std::string_view event, Contains contains, Remove remove) {
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Integer(0);
  Collection& collection = *found.value;
  int64_t removed = 0;
  bool emptied = false;
  {
    // Starts at the first existing member, so that the key stays untouched if there is none.
    std::optional<Change> change;
    for (const std::string_view member : call.args.subspan(2)) {
      if (collection.size() == 0) break;
      if (!contains(collection, member)) continue;
      if (!change) change.emplace(call, found.item, key);
      remove(collection, member);
      ++removed;
    }
    emptied = collection.size() == 0;  // ~Change frees an empty collection.
  }
  if (removed > 0) {
    call.LogAsIs();
    CountAs(call, static_cast<size_t>(removed));
    NotifyRemoved(call, kind, event, key.key, emptied);
  }
  call.reply.Integer(removed);
}

template <typename Collection>
void ReplySize(Call& call, const Call::Found<Collection>& found) {
  if (!found.ok) return;
  call.reply.Integer(found.value != nullptr ? static_cast<int64_t>(found.value->size()) : 0);
}

// For Verb::kMeasure, whose value may be cold.
inline void ReplyLength(Call& call, storage::Type type) {
  const storage::ItemHead* item = call.Find(call.args[1]);
  if (item != nullptr && item->type() != type) return call.reply.Error(kWrongType);
  call.reply.Integer(item != nullptr ? static_cast<int64_t>(item->known_length()) : 0);
}

// Bounds the size of an element in a reply.
constexpr size_t BulkBytesOf(std::string_view element) {
  constexpr size_t kFramingBytes = 16;
  return element.size() + kFramingBytes;
}

struct ResultKind {
  storage::Type type;
  KeyEvent event_class;
  std::string_view event;
};

inline bool EffectFitsLog(const Call& call, std::span<const std::string_view> effect) {
  size_t bytes = 0;
  for (const std::string_view word : effect) bytes += LoggedBytes(word);
  return bytes <= call.LogBytesLeft();
}

// Replaces the key, whatever its type, and replies with `size`. An empty result deletes the key.
// `fill(item)` must put the `size` elements into the new collection. If a replica might compute
// another result, `effect` is a command that creates it, and is logged instead.
template <typename Fill>
void StoreResult(Call& call, std::string_view name, const ResultKind& kind, size_t size,
                 const Fill& fill, std::span<const std::string_view> effect = {}) {
  call.set_reads(false);
  const storage::HashedKey target = call.Hash(name);
  const bool existed = call.Find(target) != nullptr;
  if (size > 0) {
    storage::Item* item = call.db().Replace(target, kind.type);
    {
      const Change change(call, item, target);
      fill(*item);
    }
    if (existed && !effect.empty()) call.LogEffect({"del", name});
    effect.empty() ? call.LogAsIs() : call.LogEffect(effect);
    call.Notify(kind.event_class, kind.event, name);
  } else if (existed) {
    DeleteKey(call, target);
  }
  call.reply.Integer(static_cast<int64_t>(size));
}

// Resolves the indexes in commands. Negative indexes count from the end, and ranges are clamped to
// the size.
struct IndexRange {
  size_t first;
  size_t last;  // Inclusive.
};

// Returns nullopt if the range contains no element.
inline std::optional<IndexRange> ResolveRange(int64_t first, int64_t last, size_t size) {
  const auto count = static_cast<int64_t>(size);
  if (first < 0) first = std::max<int64_t>(count + first, 0);
  if (last < 0) last = count + last;
  if (first > last || first >= count) return std::nullopt;
  return IndexRange{.first = static_cast<size_t>(first),
                    .last = static_cast<size_t>(std::min(last, count - 1))};
}

inline std::optional<size_t> ResolveIndex(int64_t index, size_t size) {
  const auto count = static_cast<int64_t>(size);
  if (index < 0) index += count;
  if (index < 0 || index >= count) return std::nullopt;
  return static_cast<size_t>(index);
}

// A keyed hash for strings that clients choose, such as members. With std::hash, a client could
// make any number of them collide.
struct SecretHash {
  const Call* call;
  size_t operator()(std::string_view text) const { return call->Hash(text).hash; }
};

}  // namespace server::commands
