#include "storage/tier/stored_dictionary.h"

#include <xxhash.h>

#include "storage/types/family_value.h"
#include "storage/types/varint.h"

namespace storage {
namespace {

uint64_t IdOf(const StoredDictionary& dictionary) {
  uint64_t id = dictionary.type;
  for (const std::string* part :
       {&dictionary.prefix, &dictionary.family_name, dictionary.content.get()})
    id = XXH3_64bits_withSeed(part->data(), part->size(), id);
  return id;
}

}  // namespace

StoredDictionary StoredDictionary::Of(const DictionaryPtr& dictionary, std::string_view prefix,
                                      uint8_t type) {
  StoredDictionary stored{
      .prefix = std::string(prefix), .type = type, .content = {dictionary, &dictionary->content()}};
  if (dictionary->family() != nullptr) stored.family_name = dictionary->family()->name;
  stored.id = IdOf(stored);
  return stored;
}

// type u8 | size varint and name of a family's type | zstd's dictionary, or nothing
std::string StoredDictionary::Encode() const {
  std::string out(1, static_cast<char>(type));
  AppendString(out, family_name);
  return out + *content;
}

std::optional<StoredDictionary> StoredDictionary::Decode(std::string_view prefix,
                                                         std::string_view bytes) {
  if (bytes.empty()) return std::nullopt;
  StoredDictionary stored{.prefix = std::string(prefix), .type = static_cast<uint8_t>(bytes[0])};
  bytes.remove_prefix(1);
  const std::optional<std::string_view> family_name = TakeString(bytes);
  if (!family_name || bytes.size() > Dictionary::kBytesMax) return std::nullopt;
  stored.family_name = *family_name;
  stored.content = std::make_shared<const std::string>(bytes);
  stored.id = IdOf(stored);
  return stored;
}

size_t BytesOf(std::span<const StoredDictionary> dictionaries) {
  size_t bytes = 0;
  for (const StoredDictionary& each : dictionaries)
    bytes += sizeof each + each.prefix.size() + each.content->size();
  return bytes;
}

void Merge(StoredDictionaries& dictionaries, std::span<const StoredDictionary> newer) {
  for (const StoredDictionary& added : newer) {
    std::erase_if(dictionaries, [&](const StoredDictionary& each) { return each.id == added.id; });
    dictionaries.push_back(added);
  }
}

}  // namespace storage
