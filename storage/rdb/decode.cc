#include "storage/rdb/decode.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "storage/keyspace/value_builder.h"
#include "storage/rdb/blobs.h"
#include "storage/rdb/format.h"
#include "storage/rdb/hash_templates.h"
#include "storage/rdb/module_data.h"
#include "storage/rdb/stream.h"
#include "storage/rdb/whole_listpack.h"
#include "storage/types/collections.h"
#include "storage/types/field_deadlines.h"
#include "storage/types/number.h"

namespace storage::rdb {
namespace {

using Visitor = ElementVisitor;
// Calls a visitor for each element; false if they are malformed or the visitor returned false.
using Elements = base::FunctionRef<bool(Visitor)>;

struct FillOptions : DecodeOptions {
  Reader& in;  // Each element reserves its memory here.
};

std::optional<Type> TypeOf(ValueType type, uint16_t version) {
  // From this type on, Valkey's numbers differ from Redis's.
  const bool differs = type >= ValueType::kHashOfValkey;
  if (differs && (type == ValueType::kHashOfValkey) != (version >= kFirstOfValkey)) {
    return std::nullopt;
  }
  switch (type) {
    case ValueType::kString:
      return Type::kString;
    case ValueType::kList:
    case ValueType::kListZiplist:
    case ValueType::kListQuicklist:
    case ValueType::kListQuicklist2:
      return Type::kList;
    case ValueType::kSet:
    case ValueType::kSetIntset:
    case ValueType::kSetListpack:
      return Type::kSet;
    case ValueType::kSortedSet:
    case ValueType::kSortedSet2:
    case ValueType::kSortedSetZiplist:
    case ValueType::kSortedSetListpack:
      return Type::kSortedSet;
    case ValueType::kHash:
    case ValueType::kHashZipmap:
    case ValueType::kHashZiplist:
    case ValueType::kHashListpack:
    case ValueType::kHashMetadata:
    case ValueType::kHashListpackEx:
    case ValueType::kHashOfValkey:
      return Type::kHash;
    case ValueType::kHashTemplateListpack:
    case ValueType::kHashTemplateArray:
      // RESTORE logs a payload of an old version as it is, for replicas that know only old types.
      if (version < kVersionOfTemplates) return std::nullopt;
      return Type::kHash;
    case ValueType::kStreamListpacks:
    case ValueType::kStreamListpacks2:
    case ValueType::kStreamListpacks3:
    case ValueType::kStreamListpacks4:
    case ValueType::kStreamListpacks5:
      return Type::kStream;
    case ValueType::kModule:
      return Type::kFamily;
  }
  return std::nullopt;
}

bool ForEachString(Reader& in, uint64_t count, Visitor visit) {
  for (uint64_t i = 0; i < count; ++i) {
    const std::string_view element = in.TakeStringView();
    if (!in.ok() || !visit(element)) return false;
  }
  return true;
}

// The elements of a value that is not made of pairs with a double.
bool ForEachElement(ValueType type, Reader& in, Visitor visit) {
  switch (type) {
    case ValueType::kList:
    case ValueType::kSet:
      return ForEachString(in, in.TakeLength(), visit);
    case ValueType::kHash: {
      const uint64_t count = in.TakeLength();
      return count <= UINT64_MAX / 2 && ForEachString(in, 2 * count, visit);
    }
    case ValueType::kHashZipmap:
      return ForEachInZipmap(in.TakeStringView(), visit);
    case ValueType::kListZiplist:
    case ValueType::kSortedSetZiplist:
    case ValueType::kHashZiplist:
      return ForEachInZiplist(in.TakeStringView(), visit);
    case ValueType::kSetListpack:
      return ForEachInListpack(in.TakeStringView(), visit);
    case ValueType::kSetIntset:
      return ForEachInIntset(in.TakeStringView(), visit);
    case ValueType::kListQuicklist:
    case ValueType::kListQuicklist2:
      break;
    default:
      return false;
  }
  const uint64_t nodes = in.TakeLength();
  for (uint64_t i = 0; i < nodes && in.ok(); ++i) {
    const auto container = type == ValueType::kListQuicklist2 ? in.TakeLength() : uint64_t{2};
    const std::string_view node = in.TakeStringView();
    if (!in.ok()) return false;
    if (container == static_cast<uint64_t>(NodeContainer::kPlain)) {
      if (!visit(node)) return false;
    } else if (container != static_cast<uint64_t>(NodeContainer::kPacked)) {
      return false;
    } else if (!(type == ValueType::kListQuicklist2 ? ForEachInListpack(node, visit)
                                                    : ForEachInZiplist(node, visit))) {
      return false;
    }
  }
  return in.ok();
}

bool FillList(List& list, Elements elements, const FillOptions& options) {
  return elements([&](std::string_view element) {
    if (!options.in.Reserve(element.size())) return false;
    list.PushBack(element, options.thresholds);
    return true;
  });
}

bool FillSet(Set& set, Elements elements, const FillOptions& options) {
  return elements([&](std::string_view member) {
    if (!options.in.Reserve(member.size())) return false;
    return set.Add(member, options.thresholds);  // False for a duplicate.
  });
}

// Visits the elements in pairs.
bool ForEachPair(Elements elements,
                 base::FunctionRef<bool(std::string_view, std::string_view)> visit) {
  std::optional<std::string> first;
  const bool whole = elements([&](std::string_view element) {
    if (!first) {
      first.emplace(element);
      return true;
    }
    const bool goes_on = visit(*first, element);
    first.reset();
    return goes_on;
  });
  return whole && !first;
}

bool FillHash(Hash& hash, Elements elements, const FillOptions& options) {
  return ForEachPair(elements, [&](std::string_view field, std::string_view value) {
    return options.in.Reserve(field.size() + value.size()) &&
           hash.Set(field, value, options.thresholds);
  });
}

bool AddWithDeadline(Hash& hash, std::string_view field, std::string_view value, uint64_t at_ms,
                     const FillOptions& options) {
  if (!options.in.Reserve(2 * field.size() + value.size())) return false;
  if (at_ms > FieldDeadlines::kMaxMs || !hash.Set(field, value, options.thresholds)) return false;
  if (at_ms > 0) hash.SetDeadline(field, static_cast<int64_t>(at_ms));
  return true;
}

// See EncodeHashWithDeadlines.
bool FillHashWithDeadlines(Hash& hash, Reader& in, const FillOptions& options) {
  const auto first_ms = in.Take<uint64_t>();
  const uint64_t count = in.TakeLength();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    const uint64_t later = in.TakeLength();
    const std::string field = in.TakeString();
    const std::string_view value = in.TakeStringView();
    uint64_t at_ms = 0;
    if (later > 0 && __builtin_add_overflow(first_ms, later - 1, &at_ms)) return false;
    if (!in.ok() || !AddWithDeadline(hash, field, value, at_ms, options)) return false;
  }
  return in.ok();
}

bool FillHashOfValkey(Hash& hash, Reader& in, const FillOptions& options) {
  constexpr int64_t kNone = -1;
  const uint64_t count = in.TakeLength();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    const std::string field = in.TakeString();
    const std::string value = in.TakeString();
    const auto deadline_ms = in.Take<int64_t>();
    if (!in.ok() || deadline_ms < kNone) return false;
    // In Valkey 0 is a time in the past, but here it means no deadline.
    const int64_t at_ms =
        deadline_ms == kNone ? 0 : std::clamp<int64_t>(deadline_ms, 1, FieldDeadlines::kMaxMs);
    if (!AddWithDeadline(hash, field, value, static_cast<uint64_t>(at_ms), options)) return false;
  }
  return in.ok();
}

// The deadlines are absolute; 0 means none.
bool FillHashListpackEx(Hash& hash, Reader& in, const FillOptions& options) {
  (void)in.Take<uint64_t>();  // The earliest deadline.
  std::vector<std::string> row;
  const bool whole = ForEachInListpack(in.TakeStringView(), [&](std::string_view element) {
    row.emplace_back(element);
    if (row.size() < 3) return true;
    const std::optional<int64_t> at_ms = ParseInteger(row[2]);
    const bool valid =
        at_ms && *at_ms >= 0 &&
        AddWithDeadline(hash, row[0], row[1], static_cast<uint64_t>(*at_ms), options);
    row.clear();
    return valid;
  });
  return whole && row.empty();
}

bool AddScore(SortedSet& set, std::string_view member, double score, const FillOptions& options) {
  return !std::isnan(score) && options.in.Reserve(member.size()) &&
         set.Set(member, score, options.thresholds);
}

bool FillFromTextScores(SortedSet& set, Elements elements, const FillOptions& options) {
  return ForEachPair(elements, [&](std::string_view member, std::string_view text) {
    const std::optional<double> score = ParseDouble(text);
    return score && AddScore(set, member, *score, options);
  });
}

bool FillSortedSet(SortedSet& set, ValueType type, Reader& in, const FillOptions& options) {
  if (type == ValueType::kSortedSetZiplist) {
    const auto elements = [&](Visitor visit) { return ForEachElement(type, in, visit); };
    return FillFromTextScores(set, elements, options);
  }
  const uint64_t count = in.TakeLength();
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    const std::string member = in.TakeString();
    const double score = type == ValueType::kSortedSet2 ? in.Take<double>() : in.TakeTextDouble();
    if (!in.ok() || !AddScore(set, member, score, options)) return false;
  }
  return in.ok();
}

bool Fill(Item& item, ValueType type, Reader& in, const FillOptions& options) {
  const auto elements = [&](Visitor visit) { return ForEachElement(type, in, visit); };
  switch (item.type()) {
    case Type::kList:
      return FillList(item.list(), elements, options);
    case Type::kSet:
      return FillSet(item.set(), elements, options);
    case Type::kHash:
      if (type == ValueType::kHashMetadata) return FillHashWithDeadlines(item.hash(), in, options);
      if (type == ValueType::kHashOfValkey) return FillHashOfValkey(item.hash(), in, options);
      if (type == ValueType::kHashListpackEx) return FillHashListpackEx(item.hash(), in, options);
      if (type == ValueType::kHashTemplateListpack || type == ValueType::kHashTemplateArray)
        return FillHashWithOwnTemplate(item.hash(), type, in, options.thresholds);
      return FillHash(item.hash(), elements, options);
    case Type::kSortedSet:
      return FillSortedSet(item.sorted_set(), type, in, options);
    case Type::kStream:
      return DecodeStream(type, in, item.stream());
    default:
      return false;
  }
}

// As in Redis, a hash or sorted set that arrives packed stays packed even with long elements,
// because the source server was configured that way. A sanity limit still applies.
Thresholds ThresholdsFor(ValueType type, std::string_view value, Thresholds thresholds) {
  constexpr size_t kPackedValueMax = 8 << 10;
  if (type == ValueType::kHashZiplist || type == ValueType::kHashListpack) {
    thresholds.hash_value_max = kPackedValueMax;
  }
  if (type == ValueType::kSortedSetZiplist || type == ValueType::kSortedSetListpack) {
    thresholds.zset_value_max = kPackedValueMax;
  }
  // A large collection skips the packed form, in which each insertion scans all elements.
  const bool has_count = type == ValueType::kHash || type == ValueType::kSortedSet2;
  const uint64_t count = has_count ? Reader(value).TakeLength() : 0;
  if (count > thresholds.hash_entries_max) thresholds.hash_entries_max = 0;
  if (count > thresholds.zset_entries_max) thresholds.zset_entries_max = 0;
  return thresholds;
}

ItemPtr DecodeListpackOfPairs(Type type, std::string_view key, std::string_view listpack,
                              const FillOptions& options) {
  if (!options.in.Reserve(3 * listpack.size())) return nullptr;
  if (ItemPtr whole = AdoptListpack(type, key, listpack, options)) return whole;
  const auto elements = [&](Visitor visit) { return ForEachInListpack(listpack, visit); };
  ItemPtr item(ItemFactory::NewCollection(key, type, options.hash_seed));
  const bool valid = type == Type::kHash
                         ? FillHash(item->hash(), elements, options)
                         : FillFromTextScores(item->sorted_set(), elements, options);
  return valid ? ItemPtr(ItemFactory::WithExpiry(item.release(), options.expire_at_ms)) : nullptr;
}

ItemPtr DecodeString(std::string_view key, Reader& in, const DecodeOptions& options) {
  const uint64_t size = in.BeginString();
  if (size > Reader::kStringBytesMax) in.Fail();
  if (!in.Reserve(key.size() + size)) return nullptr;
  if (size <= Reader::kPieceBytes)
    return ItemPtr(ItemFactory::NewString(key, in.StringBytes(), options.expire_at_ms));
  std::string head;  // A string's bytes follow the encoding of an empty one.
  EncodeValue(*ItemPtr(ItemFactory::NewString("", "", options.expire_at_ms)), head);
  ValueBuilder builder(options.hash_seed, head.size() + size);
  for (std::string_view piece = head; !piece.empty(); piece = in.StringBytes()) {
    if (!builder.Add(piece)) return nullptr;
  }
  return in.ok() ? builder.Finish(key).value_or(nullptr) : nullptr;
}

}  // namespace

ItemPtr DecodeItem(std::string_view key, Reader& in, const DecodeOptions& options) {
  ItemPtr item = DecodeItemOfType(static_cast<ValueType>(in.Take<uint8_t>()), key, in, options);
  return item && !item->is_empty_collection() ? std::move(item) : nullptr;
}

ItemPtr DecodeModuleItem(uint64_t id, std::string_view key, Reader& in,
                         const DecodeOptions& options) {
  in.set_budget(options.memory, options.memory_use);
  FamilyValuePtr value = TakeModuleValue(id, in);
  if (value == nullptr) return nullptr;
  return ItemPtr(ItemFactory::NewFamily(key, value.release(), options.expire_at_ms));
}

ItemPtr DecodeItemOfType(ValueType value_type, std::string_view key, Reader& in,
                         const DecodeOptions& given) {
  const std::optional<Type> type = in.ok() ? TypeOf(value_type, given.version) : std::nullopt;
  if (!type) return nullptr;
  in.set_budget(given.memory, given.memory_use);
  if (*type == Type::kString) return DecodeString(key, in, given);
  if (!in.Reserve(key.size())) return nullptr;
  if (*type == Type::kFamily) return DecodeModuleItem(in.TakeLength(), key, in, given);
  FillOptions options{given, in};
  options.thresholds = ThresholdsFor(value_type, in.rest(), given.thresholds);
  if (value_type == ValueType::kHashListpack || value_type == ValueType::kSortedSetListpack) {
    return DecodeListpackOfPairs(*type, key, in.TakeStringView(), options);
  }
  ItemPtr item(ItemFactory::NewCollection(key, *type, options.hash_seed));
  if (!Fill(*item, value_type, in, options) || !in.ok()) return nullptr;
  return ItemPtr(ItemFactory::WithExpiry(item.release(), options.expire_at_ms));
}

std::string UnknownModuleType(uint64_t id) {
  const std::string name = ModuleName(id);
  if (FindFamilyType(name) != nullptr) return {};
  if (name == "bloomfltr") return "7 (Valkey's Bloom filter) named " + name;
  if (name == "TSDB-TYPE") return "7 (a time series) named " + name;
  return "7 (a module's value) named " + name;
}

std::string UnknownType(std::string_view value, uint16_t version) {
  if (value.empty()) return {};
  const auto type = static_cast<uint8_t>(value.front());
  if (ValueType{type} == ValueType::kModule) {
    Reader in(value.substr(1));
    const uint64_t id = in.TakeLength();
    return in.ok() ? UnknownModuleType(id) : "";
  }
  if (TypeOf(static_cast<ValueType>(type), version)) return {};
  const std::string number = std::to_string(type);
  if (type == 6) return number + " (a module's value)";
  if (version >= kFirstOfValkey) {
    if (type == 23) return number + " (a path hash)";
    if (type == 24) return number + " (a set whose members expire)";
    return number;
  }
  if (type == 28) return number + " (an array)";
  if (type >= 29 && type <= 32) return number + " (a hash with a template)";
  if (type == 34 || type == 35) return number + " (a set whose members expire)";
  if (type == 243) return number + " (a module's notes on a key)";
  return number;
}

}  // namespace storage::rdb
