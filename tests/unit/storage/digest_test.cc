#include "storage/keyspace/digest.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "storage/types/collections.h"
#include "storage/types/stream.h"
#include "tests/harness/seed.h"
#include "tests/unit/storage/collection_test.h"

namespace storage {
namespace {

// One key as a client would describe it.
struct Value {
  Type type = Type::kString;
  int64_t expire_at_ms = kNoExpiry;
  std::string text = {};
  std::deque<std::string> list = {};             // A stream has an entry for each.
  std::map<std::string, std::string> hash = {};  // A set has members only.
  std::map<std::string, double> sorted_set = {};
};
using DigestModel = std::map<std::pair<int, std::string>, Value>;

// Minimal thresholds, so that two keyspaces hold the same data in different encodings.
constexpr Thresholds kTiny = {.hash_entries_max = 1,
                              .zset_entries_max = 1,
                              .set_intset_max = 1,
                              .list_block_bytes = 64,
                              .list_block_entries = 2,
                              .set_packed_entries = 1};

constexpr Type kTypes[] = {Type::kString,    Type::kList, Type::kSet,
                           Type::kSortedSet, Type::kHash, Type::kStream};

Value RandomValue(Chance& chance, Type type) {
  Value value;
  value.type = type;
  if (chance.OneIn(3)) value.expire_at_ms = static_cast<int64_t>(chance.Below(1'000'000));
  const uint64_t elements = chance.OneIn(8) ? 1 + chance.Below(300) : 1 + chance.Below(6);
  value.text = chance.Element(1000);
  for (uint64_t i = 0; i < elements; ++i) {
    const std::string element = chance.Element(1000);
    const auto score = static_cast<double>(static_cast<int64_t>(chance.Below(9)) - 4) / 2;
    if (type == Type::kList || type == Type::kStream) value.list.push_back(element);
    if (type == Type::kSet) value.hash[element];
    if (type == Type::kHash) value.hash[element] = chance.Element(1000);
    if (type == Type::kSortedSet) value.sorted_set[element] = score;
  }
  return value;
}

DigestModel RandomModel(Chance& chance) {
  DigestModel model;
  for (uint64_t keys = 50 + chance.Below(200); keys > 0; --keys) {
    const int database = chance.OneIn(2) ? 0 : static_cast<int>(chance.Below(kDatabases));
    model[{database, chance.Element(100'000, false)}] =
        RandomValue(chance, kTypes[chance.Below(std::size(kTypes))]);
  }
  return model;
}

template <typename Key, typename Mapped>
std::vector<std::pair<Key, Mapped>> Shuffled(const std::map<Key, Mapped>& elements,
                                             Chance& chance) {
  std::vector<std::pair<Key, Mapped>> shuffled(elements.begin(), elements.end());
  std::shuffle(shuffled.begin(), shuffled.end(), std::mt19937_64(chance.Bits()));
  return shuffled;
}

void WriteStream(Stream& stream, const Value& value, bool detour) {
  const auto append = [&](uint64_t ms, std::string_view text) {
    const std::string_view pairs[] = {"text", text, text, "1"};
    stream.Append({ms, 0}, pairs, {.block_entries = detour ? 2u : 100u});
  };
  if (detour) append(1, "guest");
  for (uint64_t i = 0; i < value.list.size(); ++i) append(i + 2, value.list[i]);
  if (detour) stream.Erase({1, 0});
  stream.set_max_deleted_id({1, 0});
  stream.set_entries_added(value.list.size());

  StreamGroup& group = *stream.AddGroup("group");
  if (detour) group.SetPending({{3, 0}, 5, 1, &group.FindOrAddConsumer("guest")});
  group.SetPending({{3, 0}, 7, 2, &group.FindOrAddConsumer("reader")});
  if (detour) group.DeleteConsumer(*group.FindConsumer("guest"));
  group.SetTimes(*group.FindConsumer("reader"), {.seen_ms = detour});
}

// Writes the value with a random order, encoding and intermediate states.
void Write(Keyspace& keyspace, int at, const std::string& name, const Value& value,
           Chance& chance) {
  Database& database = keyspace.database(at);
  const HashedKey key = keyspace.Hash(name);
  const Thresholds thresholds = chance.OneIn(2) ? kTiny : Thresholds{};
  database.Delete(key);
  if (value.type == Type::kString) {
    const size_t half = chance.OneIn(2) ? value.text.size() / 2 : 0;
    database.PutString(key, std::string_view(value.text).substr(0, half));
    database.WriteString(key, half, std::string_view(value.text).substr(half));
  } else {
    Item* item = database.Create(key, value.type);
    database.BeginChange(item, key);
    const bool detour = chance.OneIn(2);  // Through a larger encoding and back.
    const std::string guest = "guest" + std::string(200, 'g');
    switch (value.type) {
      case Type::kList:
        if (detour) item->list().PushBack(guest, thresholds);
        for (const std::string& element : value.list) item->list().PushBack(element, thresholds);
        if (detour) item->list().Erase(0, 1);
        break;
      case Type::kSet:
        if (detour) item->set().Add(guest, thresholds);
        for (const auto& [member, unused] : Shuffled(value.hash, chance)) {
          item->set().Add(member, thresholds);
        }
        if (detour) item->set().Remove(guest);
        break;
      case Type::kHash:
        if (detour) item->hash().Set(guest, guest, thresholds);
        for (const auto& [field, text] : Shuffled(value.hash, chance)) {
          if (chance.OneIn(2)) item->hash().Set(field, guest, thresholds);
          item->hash().Set(field, text, thresholds);
        }
        if (detour) item->hash().Delete(guest);
        break;
      case Type::kStream:
        WriteStream(item->stream(), value, detour);
        break;
      default:
        if (detour) item->sorted_set().Set(guest, 1, thresholds);
        for (const auto& [member, score] : Shuffled(value.sorted_set, chance)) {
          if (chance.OneIn(2)) item->sorted_set().Set(member, 77, thresholds);
          item->sorted_set().Set(member, score, thresholds);
        }
        if (detour) item->sorted_set().Remove(guest);
    }
    database.EndChange(item, key);
  }
  if (chance.OneIn(4)) database.SetExpiry(database.FindLoaded(key), key, 5);
  database.SetExpiry(database.FindLoaded(key), key, value.expire_at_ms);
  database.FindLoaded(key)->set_access(static_cast<uint32_t>(chance.Below(1 << 24)));
}

void Build(Keyspace& keyspace, const DigestModel& model, Chance& chance) {
  for (const auto& [row_id, value] : Shuffled(model, chance)) {
    if (chance.OneIn(4)) keyspace.database(3).PutString(keyspace.Hash("guest"), "g");
    Write(keyspace, row_id.first, row_id.second, value, chance);
  }
  keyspace.database(3).Delete(keyspace.Hash("guest"));
}

// Makes the smallest possible change to a value of this type.
void ChangeSlightly(Value& value, Chance& chance) {
  if (chance.OneIn(4)) {
    value.expire_at_ms = value.expire_at_ms == kNoExpiry
                             ? static_cast<int64_t>(chance.Below(1'000'000))
                             : value.expire_at_ms + 1;
    return;
  }
  switch (value.type) {
    case Type::kString:
      if (value.text.empty() || chance.OneIn(2)) {
        value.text.push_back('\0');
      } else {
        value.text[chance.Below(value.text.size())] ^= 1;
      }
      return;
    case Type::kFamily:
      FAIL("the model has no values of families");
      return;
    case Type::kStream:
    case Type::kList: {
      const size_t at = chance.Below(value.list.size());
      const auto other =
          std::find_if(value.list.begin(), value.list.end(),
                       [&](const auto& element) { return element != value.list[at]; });
      if (chance.OneIn(2) && other != value.list.end()) {
        std::swap(value.list[at], *other);  // The order.
      } else {
        value.list[at] += "'";
      }
      return;
    }
    case Type::kSet:
    case Type::kHash: {
      const auto entry =
          std::next(value.hash.begin(), static_cast<ptrdiff_t>(chance.Below(value.hash.size())));
      if (value.type == Type::kHash && chance.OneIn(2)) {
        entry->second += "'";
      } else if (value.hash.size() > 1 && chance.OneIn(2)) {
        value.hash.erase(entry);
      } else {
        value.hash["a new one"] = "";
      }
      return;
    }
    case Type::kSortedSet: {
      const auto entry = std::next(value.sorted_set.begin(),
                                   static_cast<ptrdiff_t>(chance.Below(value.sorted_set.size())));
      if (chance.OneIn(2)) {
        entry->second += 0.5;
      } else {
        value.sorted_set["a new one"] = entry->second;
      }
      return;
    }
  }
}

TEST_CASE("digest: keyspaces with equal contents are equal, however they were built") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Chance chance(seed);
  for (int round = 0; round < 20; ++round) {
    const DigestModel model = RandomModel(chance);
    Keyspace one(chance.Bits());
    Keyspace other(chance.Bits());
    Build(one, model, chance);
    Build(other, model, chance);
    REQUIRE(Digest(one) == Digest(other));
    REQUIRE(Digest(one).keys == model.size());

    // For any split by key, the parts are equal too and add up to the whole.
    const auto divisor = static_cast<size_t>(2 + chance.Below(5));
    KeyspaceDigest sum;
    for (size_t part = 0; part < divisor; ++part) {
      const auto is_counted = [&](std::string_view key) {
        size_t bytes = 0;
        for (const char byte : key) bytes += static_cast<unsigned char>(byte);
        return bytes % divisor == part;
      };
      REQUIRE(Digest(one, is_counted) == Digest(other, is_counted));
      sum.Add(Digest(one, is_counted));
    }
    REQUIRE(sum == Digest(one));
  }
}

TEST_CASE("digest: any single change to a key shows, and is gone once it is undone") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Chance chance(seed);
  const DigestModel model = RandomModel(chance);
  Keyspace keyspace(chance.Bits());
  Build(keyspace, model, chance);
  const KeyspaceDigest before = Digest(keyspace);
  for (const auto& row : model) {
    const auto& [row_id, value] = row;
    CAPTURE(row.first.first);
    CAPTURE(row.first.second);
    const auto& [database, key] = row_id;
    Value changed = value;
    ChangeSlightly(changed, chance);
    Write(keyspace, database, key, changed, chance);
    REQUIRE(Digest(keyspace) != before);

    keyspace.database(database).Delete(keyspace.Hash(key));
    REQUIRE(Digest(keyspace) != before);

    const int elsewhere = (database + 1) % kDatabases;
    if (!model.contains({elsewhere, key})) {
      Write(keyspace, elsewhere, key, value, chance);
      REQUIRE(Digest(keyspace) != before);
      keyspace.database(elsewhere).Delete(keyspace.Hash(key));
    }
    if (!model.contains({database, key + "'"})) {
      Write(keyspace, database, key + "'", value, chance);
      REQUIRE(Digest(keyspace) != before);
      keyspace.database(database).Delete(keyspace.Hash(key + "'"));
    }
    Write(keyspace, database, key, value, chance);
    REQUIRE(Digest(keyspace) == before);
  }
}

TEST_CASE("digest: the same elements are another value under another type") {
  Keyspace keyspace(1);
  Value value{.text = "a", .list = {"a"}, .hash = {{"a", ""}}, .sorted_set = {{"a", 0}}};
  Chance chance(1);
  std::vector<KeyspaceDigest> seen;
  for (const Type type : kTypes) {
    value.type = type;
    Write(keyspace, 0, "key", value, chance);
    const KeyspaceDigest digest = Digest(keyspace);
    CHECK(std::find(seen.begin(), seen.end(), digest) == seen.end());
    seen.push_back(digest);
  }
}

TEST_CASE("digest: a score of minus zero is zero, since packed sorted sets know no other") {
  KeyspaceDigest digests[3];
  for (int i = 0; i < 3; ++i) {
    Keyspace keyspace(1);
    const HashedKey key = keyspace.Hash("z");
    Item* item = keyspace.database(0).Create(key, Type::kSortedSet);
    keyspace.database(0).BeginChange(item, key);
    const Thresholds thresholds = i == 1 ? kTiny : Thresholds{};
    item->sorted_set().Set("b", 1, thresholds);
    item->sorted_set().Set("c", 1, thresholds);
    item->sorted_set().Set("a", i == 2 ? 0.0 : -0.0, thresholds);
    keyspace.database(0).EndChange(item, key);
    digests[i] = Digest(keyspace);
  }
  CHECK(digests[0] == digests[1]);
  CHECK(digests[0] == digests[2]);
}

}  // namespace
}  // namespace storage
