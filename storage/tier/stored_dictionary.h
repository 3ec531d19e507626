// A dictionary as checkpoints and snapshots hold it, with the kind of values that it is for.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/tier/dictionary.h"

namespace storage {

struct StoredDictionary {
  uint64_t id = 0;  // A hash of the other members, so it means the same in every checkpoint.
  std::string prefix;
  uint8_t type = 0;
  std::string family_name = {};
  std::shared_ptr<const std::string> content = nullptr;

  // The result shares the dictionary, and `content` points into it.
  static StoredDictionary Of(const DictionaryPtr& dictionary, std::string_view prefix,
                             uint8_t type);
  std::string Encode() const;  // Without the prefix, which is as long as a key may be.
  static std::optional<StoredDictionary> Decode(std::string_view prefix, std::string_view bytes);
};

// Of several dictionaries for one kind, new values get the last.
using StoredDictionaries = std::vector<StoredDictionary>;

size_t BytesOf(std::span<const StoredDictionary> dictionaries);  // It is 0 only without any.
// Appends `newer`. Those that were there already move to the end.
void Merge(StoredDictionaries& dictionaries, std::span<const StoredDictionary> newer);

}  // namespace storage
