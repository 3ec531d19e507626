// The memory for removing or overwriting fields of a hash.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/commands/undo_memory.h"
#include "storage/types/hash.h"

namespace server::commands {

// `item` is a hash, or null. Returns false after an error reply.
inline bool MayRemoveFields(Call& call, const storage::Item* item,
                            std::span<const std::string_view> words, size_t words_per_field = 1) {
  if (item == nullptr) return true;
  return MayRemove(call, item->value_address(), [&] {
    size_t bytes = 0;
    storage::IntegerBuffer digits;
    for (size_t i = 0; i < words.size(); i += words_per_field) {
      const std::string_view field = words[i];
      if (const auto value = item->hash().Get(field, digits))
        bytes += CopyBytes(field) + CopyBytes(*value) + kElementOverheadBytes;
    }
    return bytes;
  });
}

}  // namespace server::commands
