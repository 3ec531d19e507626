#include "storage/rdb/hash_templates.h"

#include <algorithm>

#include "base/parse_number.h"
#include "storage/rdb/blobs.h"
#include "storage/types/hash.h"

namespace storage::rdb {
namespace {

constexpr uint8_t kTemplateWithListpack = 30;
constexpr uint8_t kTemplateWithStrings = 32;

}  // namespace

bool HashTemplates::AreUsedBy(uint8_t type, uint16_t version) {
  return (type == kTemplateWithListpack || type == kTemplateWithStrings) &&
         version < kFirstOfValkey;
}

void HashTemplates::TakeTemplate(Reader& in) {
  const auto [added, is_new] = fields_.try_emplace(in.TakeLength());
  if (!is_new) return in.Fail();
  for (uint64_t left = in.TakeLength(); left > 0 && in.ok(); --left) {
    added->second.push_back(in.TakeString());
  }
}

ItemPtr HashTemplates::TakeHash(uint8_t type, std::string_view key, Reader& in,
                                const DecodeOptions& options) const {
  ItemPtr item(ItemFactory::NewCollection(key, Type::kHash, options.hash_seed));
  const bool valid = type == kTemplateWithListpack
                         ? FillFromListpack(item->hash(), in, options.thresholds)
                         : FillFromStrings(item->hash(), in, options.thresholds);
  if (!valid || !in.ok()) return nullptr;
  return ItemPtr(ItemFactory::WithExpiry(item.release(), options.expire_at_ms));
}

bool HashTemplates::FillFromListpack(Hash& hash, Reader& in, const Thresholds& thresholds) const {
  const std::vector<std::string>* names = nullptr;
  const bool whole = ForEachInListpack(in.TakeStringView(), [&](std::string_view element) {
    if (names != nullptr) {
      return hash.size() < names->size() &&
             in.Reserve((*names)[hash.size()].size() + element.size()) &&
             hash.Set((*names)[hash.size()], element, thresholds);
    }
    const auto id = base::ParseNumber<uint64_t>(element);
    if (id && fields_.contains(*id)) names = &fields_.at(*id);
    return names != nullptr;
  });
  return whole && names != nullptr && hash.size() == names->size();
}

bool HashTemplates::FillFromStrings(Hash& hash, Reader& in, const Thresholds& thresholds) const {
  const auto found = fields_.find(in.TakeLength());
  if (found == fields_.end()) return false;
  return std::ranges::all_of(found->second, [&](const std::string& name) {
    const std::string_view value = in.TakeStringView();
    return in.Reserve(name.size() + value.size()) && hash.Set(name, value, thresholds);
  });
}

}  // namespace storage::rdb
