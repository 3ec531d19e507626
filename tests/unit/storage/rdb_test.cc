// Tests values in Redis's RDB format. tests/compatibility/differential/payloads.py checks them
// against Redis.
#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "storage/rdb/crc64.h"
#include "storage/rdb/decode.h"
#include "storage/rdb/encode.h"
#include "storage/rdb/listpack.h"
#include "storage/rdb/payload.h"
#include "storage/rdb/writer.h"
#include "storage/types/collections.h"
#include "storage/types/field_deadlines.h"
#include "storage/types/stream.h"
#include "tests/harness/seed.h"

namespace storage::rdb {
namespace {

using namespace std::string_literals;

ItemPtr Decode(std::string_view value, uint16_t version = kVersion) {
  Reader in(value);
  return DecodeItem(
      "key", in,
      {.hash_seed = 7, .thresholds = {}, .version = version, .memory = base::kUnlimitedMemory});
}

std::string Encode(const Item& item) {
  std::string value;
  EncodeItem(item, value);
  return value;
}

// Returns the value's contents in a canonical order.
std::string Contents(const Item& item) {
  std::vector<std::string> parts;
  const auto add = [&parts](std::string_view a, std::string_view b = {}) {
    parts.push_back(std::string(a) + "=" + std::string(b));
  };
  switch (item.type()) {
    case Type::kString:
      return std::string(item.string());
    case Type::kList:
      item.list().ForRange(0, item.list().size() - 1, [&](std::string_view one) { add(one); });
      break;
    case Type::kSet:
      item.set().ForEach([&](std::string_view one) { add(one); });
      std::ranges::sort(parts);
      break;
    case Type::kHash:
      item.hash().ForEach([&](std::string_view field, std::string_view value) {
        const std::string at_ms = std::to_string(item.hash().Deadline(field).value_or(0));
        add(field, std::string(value) + " until " + at_ms);
      });
      std::ranges::sort(parts);
      break;
    case Type::kSortedSet:
      item.sorted_set().ForRange(0, item.sorted_set().size() - 1, false,
                                 [&](std::string_view member, double score) {
                                   add(member, std::to_string(score));
                                   return true;
                                 });
      break;
    case Type::kStream:
    case Type::kFamily:
      break;
  }
  std::string all = std::to_string(static_cast<int>(item.type()));
  for (const std::string& part : parts) all += "\n" + part;
  return all;
}

class Generator {
 public:
  explicit Generator(uint64_t seed) : random_(seed) {}

  size_t Below(size_t limit) { return random_() % limit; }

  std::string Text() {
    switch (Below(6)) {
      case 0:
        return std::to_string(static_cast<int64_t>(random_()) >> Below(64));
      case 1:
        return std::string(Below(200), 'x');
      case 2:
        return std::string(4000 + Below(200), static_cast<char>('a' + Below(4)));
      default:
        return "text" + std::to_string(Below(1000));
    }
  }

  ItemPtr Value() {
    constexpr Type kTypes[] = {Type::kString, Type::kList, Type::kSet, Type::kSortedSet,
                               Type::kHash};
    const Type type = kTypes[Below(5)];
    if (type == Type::kString) return ItemPtr(ItemFactory::NewString("key", Text(), kNoExpiry));
    ItemPtr item(ItemFactory::NewCollection("key", type, 3));
    const bool integers = Below(3) == 0;
    const bool expire = Below(3) == 0;
    for (size_t left = 1 + Below(Below(4) == 0 ? 700 : 20); left > 0; --left) {
      const std::string text = integers ? std::to_string(Below(1 << Below(30))) : Text();
      if (type == Type::kList) item->list().PushBack(text);
      if (type == Type::kSet) item->set().Add(text);
      // Set each field once. Replacing a long value would leave a table that decodes as packed.
      if (type == Type::kHash && !item->hash().Contains(text)) item->hash().Set(text, Text());
      if (type == Type::kHash && expire && Below(2) == 0) {
        item->hash().SetDeadline(text, static_cast<int64_t>(1 + Below(FieldDeadlines::kMaxMs)));
      }
      if (type == Type::kSortedSet)
        item->sorted_set().Set(text, static_cast<double>(Below(99)) / 4);
    }
    return item;
  }

  void Damage(std::string& value) {
    for (size_t left = 1 + Below(3); left > 0 && !value.empty(); --left) {
      const size_t at = Below(Below(2) == 0 ? value.size() : std::min<size_t>(value.size(), 16));
      switch (Below(4)) {
        case 0:
          value[at] = static_cast<char>(random_());
          break;
        case 1:
          value.erase(at, 1 + Below(4));
          break;
        case 2:
          value.insert(at, 1 + Below(4), static_cast<char>(random_()));
          break;
        default:
          value.resize(at);
      }
    }
  }

 private:
  std::mt19937_64 random_;
};

TEST_CASE("rdb: pieces are read as one string, however many of them compress") {
  std::mt19937 random(31);
  std::string noise(32 << 10, '\0');
  for (char& byte : noise) byte = static_cast<char>(random());
  const std::string zeros(noise.size(), '\0');
  for (const std::string& middle : {noise, zeros}) {
    for (const auto compression : {rdb::Compression::kNone, rdb::Compression::kLzf}) {
      const std::string_view pieces[] = {noise, middle, noise, "x"};
      std::string joined;
      for (const std::string_view piece : pieces) joined += piece;
      std::string out = "before";
      rdb::Output output(out, compression);
      rdb::StringWriter writer(output, joined.size());
      for (const std::string_view piece : pieces) writer.Add(piece);
      CHECK((out.size() < joined.size()) ==
            (middle == zeros && compression == rdb::Compression::kLzf));
      rdb::Reader in(out);
      CHECK(in.TakeBytes(6) == "before");
      CHECK((in.TakeString() == joined));
      CHECK(in.rest().empty());
    }
  }
}

TEST_CASE("rdb: the checksum is CRC-64 with Jones's polynomial") {
  CHECK(Crc64("123456789") == 0xe9c6d914c4b8d9ca);
}

TEST_CASE("rdb: a payload that has changed on its way is not opened") {
  const std::string value = "\0\3abc"s;
  std::string payload = value;
  SealPayload(payload);
  CHECK(payload == "\0\3abc\n\0\xd9\xac\x30=Ar\xa2\xe2"s);  // As Redis 7.0.15 dumps it.
  CHECK(OpenPayload(payload)->value == value);
  CHECK(OpenPayload(payload)->version == 10);
  for (size_t i = 0; i < payload.size(); ++i) {
    std::string changed = payload;
    changed[i] = static_cast<char>(changed[i] ^ 1);
    CHECK_FALSE(OpenPayload(changed));
    CHECK_FALSE(OpenPayload(payload.substr(0, i)));
  }
}

TEST_CASE("rdb: what is written reads the same") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Generator generator(seed);
  for (int round = 0; round < 500; ++round) {
    CAPTURE(round);
    const ItemPtr item = generator.Value();
    const ItemPtr read = Decode(Encode(*item));
    const bool is_read = read != nullptr;
    REQUIRE(is_read);
    CHECK(Contents(*read) == Contents(*item));
    CHECK(std::string(read->encoding()) == item->encoding());
  }
}

TEST_CASE("rdb: a damaged value is refused, or taken as something that can be written again") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  Generator generator(seed);
  for (int round = 0; round < 5000; ++round) {
    CAPTURE(round);
    std::string value = Encode(*generator.Value());
    generator.Damage(value);
    const ItemPtr item = Decode(value);
    if (item == nullptr) continue;
    const ItemPtr again = Decode(Encode(*item));
    const bool is_read = again != nullptr;
    REQUIRE(is_read);
    CHECK(Contents(*again) == Contents(*item));
  }
}

// The bytes follow src/rdb.c of Redis 7.4, because no such server is available here.
TEST_CASE("rdb: values that only newer versions of Redis write are read") {
  const std::string first_ms = "\x00\x68\xe5\xcf\x8b\x01\x00\x00"s;  // 1700000000000.
  const std::string hash =
      "\x18" + first_ms + "\x03\x01\x01"s + "f\x01v\x00\x01g\x01w\x06\x01h\x01x"s;
  const std::string contents = "4\nf=v until 1700000000000\ng=w until 0\nh=x until 1700000000005";
  const ItemPtr item = Decode(hash);
  CHECK(Contents(*item) == contents);
  std::string payload = Encode(*item);
  SealPayload(payload);
  CHECK(payload[payload.size() - 10] == 12);
  CHECK(OpenPayload(payload));

  const auto packed = [](char type, const std::vector<std::string>& elements) {
    ListpackWriter writer;
    for (const std::string& element : elements) writer.Append(element);
    std::string blob;
    AppendString(blob, writer.Finish());
    return type + blob;
  };
  const std::string rows =
      packed('\x19', {"f", "v", "1700000000000", "h", "x", "1700000000005", "g", "w", "0"});
  CHECK(Contents(*Decode(rows.substr(0, 1) + first_ms + rows.substr(1))) == contents);
  CHECK(Contents(*Decode(packed('\x14', {"z", "7"}))) == "2\n7=\nz=");

  const ItemPtr stream(ItemFactory::NewCollection("key", Type::kStream, 3));
  StreamGroup& group = *stream->stream().AddGroup("group");
  group.SetTimes(group.FindOrAddConsumer("consumer"), {.seen_ms = 5});
  const std::string written = Encode(*stream);
  std::string newer = written;
  newer[0] = '\x15';
  newer.insert(newer.size() - 1, 8,
               '\x01');  // The active time, before the empty pending list.
  const ItemPtr read = Decode(newer);
  REQUIRE(static_cast<bool>(read));
  CHECK(Encode(*read) == written);
}

constexpr std::string_view kNoProducers("\x40\x64\x40\x64\0\0\0", 7);

// As Redis 8.6 and 8.8 write every stream, and Valkey 9.0 a hash with fields that expire.
TEST_CASE("rdb: types that came after the version of the format was raised are read") {
  const ItemPtr stream(ItemFactory::NewCollection("key", Type::kStream, 3));
  stream->stream().Append({1, 1}, std::vector<std::string_view>{"f", "v"});
  StreamGroup& group = *stream->stream().AddGroup("group");
  group.SetTimes(group.FindOrAddConsumer("consumer"), {.seen_ms = 5});
  const std::string written = Encode(*stream);
  std::string newer = written;
  newer.insert(newer.size() - 1, 8, '\x01');  // When the consumer was active.
  const std::string producers = "\x40\x64\x0a\x01\x01p\x01\x01i\x01\x01\x03\x02"s;
  const ItemPtr read = Decode("\x1a" + newer.substr(1) + producers);
  REQUIRE(static_cast<bool>(read));
  CHECK(Encode(*read) == "\x1a" + newer.substr(1) + producers);
  CHECK_FALSE(Decode("\x1a" + newer.substr(1) + producers.substr(0, 8)));
  const ItemPtr later = Decode("\x1b" + newer.substr(1) + "\0"s + producers);
  REQUIRE(static_cast<bool>(later));
  CHECK(Encode(*later) == Encode(*read));
  const ItemPtr plain = Decode("\x1b" + newer.substr(1) + "\0"s + std::string(kNoProducers));
  REQUIRE(static_cast<bool>(plain));
  CHECK(Encode(*plain) == written);

  const std::string at_ms = "\x00\x68\xe5\xcf\x8b\x01\x00\x00"s;  // 1700000000000.
  const std::string hash =
      "\x16\x02\x01"s + "f\x01v" + at_ms + "\x01g\x01w" + std::string(8, '\xff');
  const ItemPtr of_valkey = Decode(hash, 80);
  REQUIRE(static_cast<bool>(of_valkey));
  CHECK(Contents(*of_valkey) == "4\nf=v until 1700000000000\ng=w until 0");
  CHECK_FALSE(Decode(hash, 12));
}

TEST_CASE("rdb: an entry of a stream that no consumer holds can be claimed") {
  const ItemPtr stream(ItemFactory::NewCollection("key", Type::kStream, 3));
  stream->stream().Append({1, 1}, std::vector<std::string_view>{"f", "v"});
  StreamGroup* group = stream->stream().AddGroup("group");
  NamedConsumer& consumer = group->FindOrAddConsumer("consumer");
  group->SetTimes(consumer, {.seen_ms = 5});
  group->SetPending({.id = {1, 1}, .delivered_ms = 0, .deliveries = 2, .consumer = &consumer});
  const std::string written = Encode(*stream);
  // Move the id from the consumer's list to the list after all consumers.
  const std::string id = written.substr(written.size() - 16);
  const std::string released = "\x1b" + written.substr(1, written.size() - 18) +
                               std::string(8, '\x01') + "\0\x01"s + id + std::string(kNoProducers);
  const ItemPtr read = Decode(released);
  REQUIRE(static_cast<bool>(read));
  group->Release({1, 1}, 2);
  CHECK(Encode(*read) == Encode(*stream));
  const ItemPtr again = Decode(Encode(*read));  // In the format of Redis 7.0.
  REQUIRE(static_cast<bool>(again));
  CHECK(again->stream().FindGroup("group")->released_count() == 1);
  CHECK(IsHidden(*again->stream().FindGroup("group")->FindConsumer(kNoOwner)));
}

TEST_CASE("rdb: a hash with its own template is read, in each form of its names and values") {
  const auto packed = [](const std::vector<std::string>& elements) {
    ListpackWriter writer;
    for (const std::string& element : elements) writer.Append(element);
    std::string blob;
    AppendString(blob, writer.Finish());
    return blob;
  };
  for (const std::string& names : {'\0' + packed({"7", "id"}), "\1\2\300\7\2id"s}) {
    for (const std::string& value :
         {'\35' + names + packed({"3", "x", "12"}), '\37' + names + "\1x\300\14"}) {
      const ItemPtr item = Decode(value, kVersionOfTemplates);
      REQUIRE(item);
      CHECK(Contents(*item) == "4\n7=x until 0\nid=12 until 0");
      CHECK_FALSE(Decode(value, kVersion));
      CHECK_FALSE(Decode(value, kFirstOfValkey));
      for (size_t size = 0; size < value.size(); ++size)
        CHECK_FALSE(Decode(value.substr(0, size), kVersionOfTemplates));
    }
    CHECK_FALSE(Decode('\35' + names + packed({"3", "x"}), kVersionOfTemplates));
    CHECK_FALSE(Decode('\35' + names + packed({"3", "x", "y", "z"}), kVersionOfTemplates));
  }
  // No names, a name that occurs twice, and an unknown form.
  for (const std::string& value : {"\37\1\0"s, "\37\1\2\1a\1a\1x\1y"s, "\37\2\1\1a\1x"s})
    CHECK_FALSE(Decode(value, kVersionOfTemplates));
}

TEST_CASE("rdb: a value of an unknown type says which type that is") {
  CHECK(UnknownType("\x1c", 14) == "28 (an array)");
  CHECK(UnknownType("\x18", 80) == "24 (a set whose members expire)");
  CHECK(UnknownType("\x18", 12) == "");
  CHECK(UnknownType("\x07\x01", 10) == "7 (a module's value) named AAAAAAAAA");
  CHECK(UnknownType("\x63", 99) == "99");
  CHECK(UnknownType("\0"s, 99) == "");
}

TEST_CASE("rdb: sizes that are not true cost nothing") {
  for (const std::string& value : {
           "\x00\x81\x00\x00\x00\x00\x1f\xff\xff\xff"s,  // A string of 512 MB.
           "\x00\xc3\x04\x81\x00\x00\x00\x00\x1f\xff\xff\xff"s
           "abcd",  // The same, compressed.
           "\x02\x81\xff\xff\xff\xff\xff\xff\xff\xff\x01"s
           "a",  // A set of 2^64 members.
           "\x04\x81\x80\x00\x00\x00\x00\x00\x00\x00\x01"s
           "a",  // Twice 2^63 is 0.
           "\x12\x81\xff\xff\xff\xff\xff\xff\xff\xff\x01\x01"s
           "a",                                          // A list of as many nodes.
           "\x0b\x08\x02\x00\x00\x00\xff\xff\xff\xff"s,  // An intset.
       }) {
    CHECK(Decode(value) == nullptr);
  }
}

}  // namespace
}  // namespace storage::rdb
