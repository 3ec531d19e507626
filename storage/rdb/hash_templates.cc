#include "storage/rdb/hash_templates.h"

#include <algorithm>

#include "base/parse_number.h"
#include "storage/rdb/blobs.h"
#include "storage/types/hash.h"

namespace storage::rdb {
namespace {

constexpr uint8_t kTemplateWithListpack = 30;
constexpr uint8_t kTemplateWithStrings = 32;

using FieldNames = std::vector<std::string>;
using FindNames = base::FunctionRef<const FieldNames*(uint64_t id)>;  // Null for an unknown id.

FieldNames TakeNames(Reader& in) {
  FieldNames names;
  for (uint64_t left = in.TakeLength(); left > 0 && in.Reserve(sizeof(std::string)); --left)
    names.push_back(in.TakeString());
  return names;
}

FieldNames TakeOwnNames(Reader& in) {
  constexpr uint64_t kAsListpack = 0;
  constexpr uint64_t kAsStrings = 1;
  const uint64_t form = in.TakeLength();
  if (form == kAsStrings) return TakeNames(in);
  FieldNames names;
  const auto add = [&](std::string_view name) {
    return in.Reserve(names.emplace_back(name).size());
  };
  if (form != kAsListpack || !ForEachInListpack(in.TakeStringView(), add)) in.Fail();
  return names;
}

bool FillFromListpack(Hash& hash, FindNames find, Reader& in, const Thresholds& thresholds) {
  const FieldNames* names = nullptr;
  const bool whole = ForEachInListpack(in.TakeStringView(), [&](std::string_view element) {
    if (names != nullptr) {
      return hash.size() < names->size() &&
             in.Reserve((*names)[hash.size()].size() + element.size()) &&
             hash.Set((*names)[hash.size()], element, thresholds);
    }
    if (const auto id = base::ParseNumber<uint64_t>(element)) names = find(*id);
    return names != nullptr;
  });
  return whole && names != nullptr && hash.size() == names->size();
}

bool FillFromStrings(Hash& hash, const FieldNames* names, Reader& in,
                     const Thresholds& thresholds) {
  return names != nullptr && std::ranges::all_of(*names, [&](const std::string& name) {
           const std::string_view value = in.TakeStringView();
           return in.Reserve(name.size() + value.size()) && hash.Set(name, value, thresholds);
         });
}

}  // namespace

bool HashTemplates::AreUsedBy(uint8_t type, uint16_t version) {
  return (type == kTemplateWithListpack || type == kTemplateWithStrings) &&
         version < kFirstOfValkey;
}

void HashTemplates::TakeTemplate(Reader& in) {
  const auto [added, is_new] = fields_.try_emplace(in.TakeLength());
  if (!is_new) return in.Fail();
  added->second = TakeNames(in);
}

ItemPtr HashTemplates::TakeHash(uint8_t type, std::string_view key, Reader& in,
                                const DecodeOptions& options) const {
  ItemPtr item(ItemFactory::NewCollection(key, Type::kHash, options.hash_seed));
  const auto find = [this](uint64_t id) {
    return fields_.contains(id) ? &fields_.at(id) : nullptr;
  };
  const bool valid =
      type == kTemplateWithListpack
          ? FillFromListpack(item->hash(), find, in, options.thresholds)
          : FillFromStrings(item->hash(), find(in.TakeLength()), in, options.thresholds);
  if (!valid || !in.ok()) return nullptr;
  return ItemPtr(ItemFactory::WithExpiry(item.release(), options.expire_at_ms));
}

bool FillHashWithOwnTemplate(Hash& hash, ValueType type, Reader& in, const Thresholds& thresholds) {
  const FieldNames names = TakeOwnNames(in);
  if (type == ValueType::kHashTemplateArray) return FillFromStrings(hash, &names, in, thresholds);
  return FillFromListpack(
      hash, [&names](uint64_t) { return &names; }, in, thresholds);
}

}  // namespace storage::rdb
