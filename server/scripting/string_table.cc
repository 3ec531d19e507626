#include "server/scripting/string_table.h"

#include <xxhash.h>

#include <cassert>
#include <climits>
#include <cstddef>
#include <cstdint>
#include <new>
#include <string_view>

#include "server/scripting/lua_layout.h"

namespace server::scripting {

// Internal functions of lmem.c and lstring.c. The first raises a Lua error instead of failing.
void* ReallocateInLua(lua_State* lua, void* block, size_t old_size,
                      size_t size) __asm__("luaM_realloc_");
void ResizeStringTable(lua_State* lua, int buckets) __asm__("luaS_resize");
// Lua calls it in place of luaS_newlstr.
InternedString* InternString(lua_State* lua, const char* bytes,
                             size_t size) __asm__("__wrap_luaS_newlstr");

namespace {

// The hash decides the order of `pairs` and `cjson.encode`, so plausible table keys get the hash of
// Redis 7.0. That takes a few cycles for each byte, which is too slow for large values.
uint32_t HashOfString(std::string_view text) {
  constexpr size_t kKeyBytesMax = 128;
  if (text.size() > kKeyBytesMax)
    return static_cast<uint32_t>(XXH3_64bits(text.data(), text.size()));
  auto hash = static_cast<uint32_t>(text.size());
  for (size_t i = text.size(); i > 0; --i)
    hash ^= (hash << 5) + (hash >> 2) + static_cast<uint8_t>(text[i - 1]);
  return hash;
}

InternedString*& BucketOf(const GlobalStateHead& global, uint32_t hash) {
  return global.buckets[hash & static_cast<uint32_t>(global.bucket_count - 1)];
}

}  // namespace

InternedString* InternString(lua_State* lua, const char* bytes, size_t size) {
  GlobalStateHead& global = GlobalStateOf(lua);
  const std::string_view text(bytes, size);
  const uint32_t hash = HashOfString(text);
  for (InternedString* known = BucketOf(global, hash); known != nullptr; known = known->next) {
    if (known->hash != hash || std::string_view(known->bytes(), known->size) != text) continue;
    // The other white marks garbage that has not been swept yet. It is in use again.
    if ((known->marks & ~global.current_white & kWhiteMarks) != 0) known->marks ^= kWhiteMarks;
    return known;
  }

  void* block = ReallocateInLua(lua, nullptr, 0, sizeof(InternedString) + size + 1);
  InternedString*& bucket = BucketOf(global, hash);
  auto* added =
      new (block) InternedString{.next = bucket,
                                 .type = LUA_TSTRING,
                                 .marks = static_cast<uint8_t>(global.current_white & kWhiteMarks),
                                 .reserved_word = 0,
                                 .hash = hash,
                                 .size = size};
  added->bytes()[text.copy(added->bytes(), size)] = '\0';
  bucket = added;
  const bool crowded = ++global.string_count > static_cast<uint32_t>(global.bucket_count);
  if (crowded && global.bucket_count <= INT_MAX / 2)
    ResizeStringTable(lua, 2 * global.bucket_count);
  return added;
}

void CheckStringTable(lua_State* lua) {
  void* data = nullptr;
  const lua_Alloc allocate = lua_getallocf(lua, &data);
  assert(GlobalStateOf(lua).allocate == allocate);
  assert(GlobalStateOf(lua).allocator_data == data);

  // Lua finds this string only if it calls the replacement, because its own hash differs.
  constexpr std::string_view kLong = "a string of which Lua itself would hash every second byte";
  InternedString* interned = InternString(lua, kLong.data(), kLong.size());
  PushString(lua, kLong);
  assert(lua_tostring(lua, -1) == interned->bytes());
  assert(lua_objlen(lua, -1) == kLong.size());
  lua_pop(lua, 1);
}

}  // namespace server::scripting
