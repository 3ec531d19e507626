// Leases and tags, which protect the database behind a cache. See docs/internals/leases.md.
#pragma once

#include "server/call/command.h"

namespace server::commands {

void CacheGet(Call& call);
void CacheSet(Call& call);
void CacheRenew(Call& call);
void CacheTag(Call& call);
void CacheTags(Call& call);
void CacheInvalidate(SessionCall& call);

// The effects. A note is the result of Note::Encode.
void ApplyNote(Call& call);      // cache.note key note
void ApplyHide(Call& call);      // cache.hide key note
void ApplyTagFence(Call& call);  // cache.fence tag
void ApplyMoved(Call& call);  // cache.moved key note: it has come from or gone to another partition

inline constexpr Flags kCacheEffect = kWrite | kInternal | kOwnEffect;

// clang-format off
inline constexpr Command kCacheCommands[] = {
    {"cache.get", -2,
     kWrite | kReadsIfFresh | kReturnsValues | kMayGrow | kBlocking | kNoScript | Verb::kLeaseKey,
     {1, 1, 1}, CacheGet, nullptr,
     "string", "", "Returns a value, or a lease to compute it, or waits for its holder"},
    {"cache.set", -3, kWrite | kGrows | kNoScript | Verb::kSparesValue, {1, 1, 1}, CacheSet, nullptr,
     "string", "", "Stores a value with its tags, unless its lease was overtaken",
     {}, {}, /*string_at=*/2},
    {"cache.renew", 4, kWrite | kFast | kNoScript | Verb::kSparesValue, {1, 1, 1}, CacheRenew, nullptr,
     "string", "", "Extends or releases a lease"},
    {"cache.tag", -3, kWrite | kGrows | kFast | Verb::kSparesValue, {1, 1, 1}, CacheTag, nullptr,
     "generic", "", "Adds tags to a key"},
    {"cache.tags", 2, kRead | kFast | kNoTouch | Verb::kSparesValue, {1, 1, 1}, CacheTags, nullptr,
     "generic", "", "Returns the tags of a key"},
    {"cache.invalidate", -2, kWrite | kAllKeys | kNoMulti | kNoScript, {}, nullptr,
     CacheInvalidate, "generic", "", "Deletes the keys of a tag, or marks them stale"},

    {"cache.note", 3, kCacheEffect | Verb::kNoteKey, {1, 1, 1}, ApplyNote, nullptr,
     "generic", "", "Internal: replaces a key's note"},
    {"cache.hide", 3, kCacheEffect | Verb::kHideKey, {1, 1, 1}, ApplyHide, nullptr,
     "generic", "", "Internal: keeps only a key's lease or stale value"},
    {"cache.fence", 2, kCacheEffect, {}, ApplyTagFence, nullptr,
     "generic", "", "Internal: keeps the present leases from storing a tag"},
    {"cache.moved", 3, kCacheEffect, {1, 1, 1}, ApplyMoved, nullptr,
     "generic", "", "Internal: counts a tagged key that was renamed or copied"},
};
// clang-format on

}  // namespace server::commands
