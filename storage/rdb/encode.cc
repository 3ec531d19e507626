#include "storage/rdb/encode.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstring>

#include "storage/rdb/format.h"
#include "storage/rdb/listpack.h"
#include "storage/rdb/module_data.h"
#include "storage/rdb/stream.h"
#include "storage/rdb/writer.h"
#include "storage/types/collections.h"
#include "storage/types/field_deadlines.h"
#include "storage/types/number.h"

namespace storage::rdb {
namespace {

void AppendType(std::string& out, ValueType type) { out.push_back(static_cast<char>(type)); }

class CountingOutput final : public Output {
 public:
  explicit CountingOutput(std::string& bytes) : Output(bytes, Compression::kNone) {}

  void Drain() override {
    dropped_bytes_ = size();
    buffer().clear();
  }
  uint64_t size() const override { return dropped_bytes_ + Output::size(); }

 private:
  uint64_t dropped_bytes_ = 0;
};

// A score in a listpack, where an integer is kept as one.
std::string ScoreText(double score) {
  constexpr double kExact = 4503599627370496;  // 2^52, as in Redis.
  if (std::fabs(score) < kExact && std::trunc(score) == score) {
    IntegerBuffer buffer;
    return std::string(FormatInteger(static_cast<int64_t>(score), buffer));
  }
  char text[40];
  const int size = std::snprintf(text, sizeof(text), "%.17g", score);
  return {text, static_cast<size_t>(size)};
}

void EncodeList(const List& list, std::string& out, Compression compression) {
  uint64_t count = 0;
  list.ForEachBlock([&](const Packed&) { ++count; });
  AppendType(out, ValueType::kListQuicklist2);
  AppendLength(out, count);
  Output output(out, compression);
  list.ForEachBlock([&](const Packed& block) { WriteListNode(output, block); });
}

void AppendIntset(const Set& set, std::string& out, Compression compression) {
  int64_t min = 0;
  int64_t max = 0;
  std::string values;  // Eight bytes each, narrowed below.
  set.ForEach([&](std::string_view member) {
    const int64_t value = ParseInteger(member).value_or(0);
    min = std::min(min, value);
    max = std::max(max, value);
    values.append(reinterpret_cast<const char*>(&value), sizeof(value));
  });
  const auto fits = [&](int64_t lowest, int64_t highest) {
    return min >= lowest && max <= highest;
  };
  const uint32_t width = fits(INT16_MIN, INT16_MAX) ? 2 : fits(INT32_MIN, INT32_MAX) ? 4 : 8;
  const auto count = static_cast<uint32_t>(values.size() / 8);
  std::string blob(reinterpret_cast<const char*>(&width), sizeof(width));
  blob.append(reinterpret_cast<const char*>(&count), sizeof(count));
  for (size_t at = 0; at < values.size(); at += 8) blob.append(values, at, width);
  AppendString(out, blob, compression);
}

void EncodeSet(const Set& set, std::string& out, Compression compression) {
  if (std::strcmp(set.encoding(), "intset") == 0) {
    AppendType(out, ValueType::kSetIntset);
    return AppendIntset(set, out, compression);
  }
  AppendType(out, ValueType::kSet);
  AppendLength(out, set.size());
  set.ForEach([&](std::string_view member) { AppendString(out, member, compression); });
}

// The earliest deadline comes first, in eight bytes. Each field is preceded by 0 for no deadline,
// or by its deadline - earliest + 1.
void EncodeHashWithDeadlines(const Hash& hash, std::string& out, Compression compression) {
  const int64_t first_ms = hash.deadlines()->first();
  AppendType(out, ValueType::kHashMetadata);
  out.append(reinterpret_cast<const char*>(&first_ms), sizeof(first_ms));
  AppendLength(out, hash.size());
  Output output(out, compression);
  hash.ForEach([&](std::string_view field, std::string_view value) {
    WriteField(output, {field, value, hash.Deadline(field)}, first_ms);
  });
}

void EncodeHash(const Hash& hash, std::string& out, Compression compression) {
  if (hash.deadlines() != nullptr) return EncodeHashWithDeadlines(hash, out, compression);
  ListpackWriter packed;
  if (!hash.packed()) {
    AppendType(out, ValueType::kHash);
    AppendLength(out, hash.size());
  }
  hash.ForEach([&](std::string_view field, std::string_view value) {
    if (hash.packed()) {
      packed.Append(field);
      packed.Append(value);
    } else {
      AppendString(out, field, compression);
      AppendString(out, value, compression);
    }
  });
  if (!hash.packed()) return;
  AppendType(out, ValueType::kHashListpack);
  AppendString(out, packed.Finish(), compression);
}

void EncodeSortedSet(const SortedSet& set, std::string& out, Compression compression) {
  if (set.packed()) {
    ListpackWriter packed;
    set.ForRange(0, set.size() - 1, /*reverse=*/false, [&](std::string_view member, double score) {
      packed.Append(member);
      packed.Append(ScoreText(score));
      return true;
    });
    AppendType(out, ValueType::kSortedSetListpack);
    return AppendString(out, packed.Finish(), compression);
  }
  AppendType(out, ValueType::kSortedSet2);
  AppendLength(out, set.size());
  Output output(out, compression);
  // Write in descending order, so that Redis inserts each member at the head of its skip list.
  set.ForRange(0, set.size() - 1, /*reverse=*/true, [&](std::string_view member, double score) {
    WriteScoredMember(output, member, score);
    return true;
  });
}

}  // namespace

void EncodeItem(const Item& item, std::string& out, Compression compression) {
  switch (item.type()) {
    case Type::kString:
      AppendType(out, ValueType::kString);
      return AppendString(out, item.string(), compression);
    case Type::kList:
      return EncodeList(item.list(), out, compression);
    case Type::kSet:
      return EncodeSet(item.set(), out, compression);
    case Type::kSortedSet:
      return EncodeSortedSet(item.sorted_set(), out, compression);
    case Type::kHash:
      return EncodeHash(item.hash(), out, compression);
    case Type::kFamily: {
      AppendType(out, ValueType::kModule);
      Output output(out, compression);
      return AppendModuleValue(item.family(), output);
    }
    case Type::kStream:
      if (!HasProducers(item)) return EncodeStreamWithoutProducers(item.stream(), out, compression);
      AppendType(out, ValueType::kStreamListpacks4);
      return EncodeStream(ValueType::kStreamListpacks4, item.stream(), out, compression);
  }
}

size_t EncodedBytesMax(const Item& item) {
  size_t bytes = item.memory_bytes();
  if (item.type() == Type::kString) bytes = item.string().size();
  if (item.type() == Type::kStream) bytes *= 2;  // Listpacks are less compact than blocks.
  if (item.type() == Type::kFamily) {            // Text may be many times larger than its value.
    std::string buffer;
    CountingOutput counted(buffer);
    AppendModuleValue(item.family(), counted);
    bytes = counted.size();
  }
  return bytes + bytes / 16 + 64;
}

bool HasProducers(const Item& item) {
  if (item.type() != Type::kStream) return false;
  const StreamProducers* producers = item.stream().producers();
  return producers != nullptr && !producers->blank();
}

void EncodeStreamWithoutProducers(const Stream& stream, std::string& out, Compression compression) {
  AppendType(out, ValueType::kStreamListpacks2);
  EncodeStream(ValueType::kStreamListpacks2, stream, out, compression);
}

void EncodeHashForValkey(const Hash& hash, std::string& out, Compression compression) {
  AppendType(out, ValueType::kHashOfValkey);
  AppendLength(out, hash.size());
  Output output(out, compression);
  hash.ForEach([&](std::string_view field, std::string_view value) {
    WriteFieldForValkey(output, {field, value, hash.Deadline(field)});
  });
}

// A large element is a plain node, which needs no copy.
void WriteListNode(Output& out, const Packed& block) {
  if (block.count() == 1 && block.bytes() > StringWriter::kBlockBytes) {
    IntegerBuffer digits;
    AppendLength(out.buffer(), static_cast<uint64_t>(NodeContainer::kPlain));
    return out.String(Packed::Read(block.begin(), digits));
  }
  ListpackWriter node;
  node.AppendAll(block);
  AppendLength(out.buffer(), static_cast<uint64_t>(NodeContainer::kPacked));
  out.String(node.Finish());
}

void WriteScoredMember(Output& out, std::string_view member, double score) {
  out.String(member);
  AppendFixed(out.buffer(), score);
}

void WriteField(Output& out, const ExpiringField& field, int64_t earliest_ms) {
  AppendLength(out.buffer(),
               field.at_ms ? static_cast<uint64_t>(*field.at_ms - earliest_ms) + 1 : 0);
  out.String(field.name);
  out.String(field.value);
}

void WriteFieldForValkey(Output& out, const ExpiringField& field) {
  out.String(field.name);
  out.String(field.value);
  AppendFixed<int64_t>(out.buffer(), field.at_ms.value_or(-1));
}

}  // namespace storage::rdb
