// Reads the result of AccessRecorder::TakeHints. The bytes are untrusted.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "base/little_endian.h"
#include "storage/keyspace/keyspace.h"

namespace storage {

// Calls `visit(database, item, history)` for each hinted key that the keyspace has.
void ForEachHinted(std::string_view hints, Keyspace& keyspace, const auto& visit) {
  base::Reader in(hints);
  while (!in.AtEnd()) {
    const int database = in.Take<uint16_t>();
    const auto history = in.Take<uint8_t>();
    const std::string_view key = in.TakeBytes(in.Take<uint16_t>());
    if (!in.ok()) return;
    if (!std::ranges::binary_search(keyspace.databases_in_use(), database)) continue;
    if (ItemHead* item = keyspace.database(database).Find(keyspace.Hash(key)))
      visit(database, *item, history);
  }
}

}  // namespace storage
