#include <doctest/doctest.h>

#include <cctype>
#include <cstdint>
#include <memory>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "base/ascii.h"
#include "base/function_ref.h"
#include "base/large_string.h"
#include "base/lifetime.h"
#include "base/little_endian.h"
#include "base/packed_strings.h"
#include "base/parse_number.h"
#include "base/random.h"
#include "base/rope.h"

namespace base {
namespace {

using namespace std::string_view_literals;

TEST_CASE("rope: any range has the bytes in the order in which they were appended") {
  Rope rope;
  std::string flat;
  for (const char letter : {'a', 'b', 'c', 'd'}) {
    const size_t size = letter == 'c' ? 3 : Rope::kSharedBytesMin;
    Rope more;
    more.Append(std::make_shared<const std::string>(size, letter));
    flat.append(size, letter);
    if (letter != 'a') more.own() += '-';
    if (letter != 'a') flat += '-';
    rope.Append(more);
  }
  CHECK(rope.own() == "-ccc--");
  for (size_t begin = 0; begin <= flat.size(); begin += Rope::kSharedBytesMin / 2) {
    for (const size_t count : {size_t{0}, size_t{1}, Rope::kSharedBytesMin + 2, SIZE_MAX})
      CHECK(rope.Copy(begin, count) == flat.substr(begin, count));
  }
}

TEST_CASE("packed strings: counts and sizes on both sides of one byte are kept") {
  for (const size_t count : {0U, 1U, 254U, 255U, 256U, 300U}) {
    CAPTURE(count);
    std::vector<std::string> strings;
    strings.reserve(count);
    for (size_t size = 0; size < count; ++size) strings.emplace_back(size, static_cast<char>(size));
    const PackedStrings packed(strings);
    CHECK(packed.size() == count);
    CHECK(packed.empty() == (count == 0));
    CHECK(packed.copies() == strings);
    CHECK(PackedStrings(packed.views()) == packed);
    if (count != 0) CHECK(packed[count - 1] == strings.back());
  }
}

TEST_CASE("packed strings: a list may be replaced by its own strings") {
  PackedStrings packed = {"set", "key", "value"};
  const PackedStrings copy = packed;
  packed = {packed[2], "", packed[0]};
  CHECK(packed.copies() == std::vector<std::string>{"value", "", "set"});
  CHECK(copy.copies() == std::vector<std::string>{"set", "key", "value"});
  CHECK_FALSE(copy == PackedStrings{"set", "key"});
  CHECK(PackedStrings::BytesFor(copy) == 15);
}

TEST_CASE("large string: a text keeps every byte while it is moved, split and joined") {
  for (const size_t size : {size_t{0}, kCopiedStringBytesMax, 2 * kCopiedStringBytesMax + 12'345}) {
    CAPTURE(size);
    std::string text(size, '\0');
    for (size_t i = 0; i < size; ++i) text[i] = static_cast<char>(1 + i % 251);
    const std::string before = text;
    MakeRoom(text, size + 100);
    CHECK(text.capacity() >= size + 100);
    CHECK((text == before));

    std::string rest = SplitOff(text, size / 4);
    CHECK((rest == before.substr(size / 4)));
    Truncate(text, size / 4);
    CHECK(text.capacity() <= size / 3 + 16);
    Append(text, std::move(rest));
    CHECK((text == before));

    std::string front = "+";
    text.reserve(size + 1);
    Append(front, std::move(text));
    CHECK((front == "+" + before));
  }
}

TEST_CASE("ascii: every byte converts as in the C locale") {
  for (int byte = 0; byte < 256; ++byte) {
    CAPTURE(byte);
    CHECK(ToLower(static_cast<char>(byte)) == static_cast<char>(std::tolower(byte)));
    CHECK(ToUpper(static_cast<char>(byte)) == static_cast<char>(std::toupper(byte)));
  }
  CHECK(ToLower("A\0Z["sv) == "a\0z["sv);
  CHECK(ToUpper("a\0z{"sv) == "A\0Z{"sv);
}

TEST_CASE("ascii: comparison ignores the case of letters and nothing else") {
  CHECK(EqualsIgnoreCase("GeT", "get"));
  CHECK(EqualsIgnoreCase("", ""));
  CHECK_FALSE(EqualsIgnoreCase("ge", "get"));
  CHECK_FALSE(EqualsIgnoreCase("get\0"sv, "get"));
  CHECK_FALSE(EqualsIgnoreCase("[", "{"));
}

TEST_CASE("parse number: the whole text must be a number") {
  for (const std::string_view text :
       {""sv, "-"sv, "+1"sv, " 1"sv, "1 "sv, "1.0"sv, "0x1"sv, "1\0"sv}) {
    CAPTURE(text);
    CHECK_FALSE(ParseNumber<int>(text));
  }
  CHECK(ParseNumber<int>("010") == 10);
  CHECK(ParseNumber<int>("123"sv.substr(0, 2)) == 12);
  CHECK(ParseNumber<int>("fF", 16) == 255);
  CHECK_FALSE(ParseNumber<int>("78", 8));
}

TEST_CASE("parse number: a value outside the type's range is refused") {
  CHECK(ParseNumber<uint16_t>("65535") == 65535);
  CHECK_FALSE(ParseNumber<uint16_t>("65536"));
  CHECK_FALSE(ParseNumber<uint64_t>("-1"));
  CHECK(ParseNumber<int64_t>("-9223372036854775808") == INT64_MIN);
  CHECK_FALSE(ParseNumber<int64_t>("9223372036854775808"));
}

TEST_CASE("little endian: integers are written low byte first and read back unaligned") {
  std::string bytes;
  PutInteger<uint8_t>(1, bytes);
  PutInteger<uint32_t>(0x0A0B0C0D, bytes);
  PutInteger<int16_t>(-2, bytes);
  CHECK(bytes == "\x01\x0D\x0C\x0B\x0A\xFE\xFF");

  Reader reader(bytes);
  CHECK(reader.TakeBool());
  CHECK(reader.Take<uint32_t>() == 0x0A0B0C0D);
  CHECK_FALSE(reader.AtEnd());
  CHECK(reader.Take<int16_t>() == -2);
  CHECK(reader.AtEnd());
}

TEST_CASE("little endian: a reader stays failed after a read past the end") {
  Reader reader("abc");
  CHECK(reader.Take<uint32_t>() == 0);
  CHECK(reader.Take<uint8_t>() == 0);
  CHECK(reader.TakeBytes(1).empty());
  CHECK_FALSE(reader.ok());
}

TEST_CASE("little endian: a value out of range fails the reader") {
  std::string bytes;
  PutInteger<uint64_t>(7, bytes);
  PutInteger<uint64_t>(8, bytes);
  Reader reader(bytes);
  CHECK(reader.TakeAtMost(7) == 7);
  CHECK(reader.ok());
  reader.TakeAtMost(7);
  CHECK_FALSE(reader.ok());
  CHECK_FALSE(reader.AtEnd());

  Reader flag("\x02");
  CHECK_FALSE(flag.TakeBool());
  CHECK_FALSE(flag.ok());
}

TEST_CASE("random: the output is that of SplitMix64, on which placement depends") {
  uint64_t state = 0;
  CHECK(NextRandom(state) == 0xE220A8397B1DCDAFu);
  CHECK(NextRandom(state) == 0x6E789E6AA1B965F4u);
  CHECK(NextRandom(state) == 0x06C45D188009454Fu);
  CHECK(MixBits(1234567) == 6457827717110365317u);
}

TEST_CASE("function ref: a call reaches the original callable and moves its arguments") {
  auto add = [sum = 0](std::unique_ptr<int> value) mutable { return sum += *value; };
  const FunctionRef<int(std::unique_ptr<int>)> reference = add;
  const FunctionRef<void(std::unique_ptr<int>)> discarding = add;
  CHECK(reference(std::make_unique<int>(1)) == 1);
  discarding(std::make_unique<int>(2));
  CHECK(add(std::make_unique<int>(4)) == 7);
}

TEST_CASE("lifetime: tokens turn false when their owner ends or is destroyed") {
  CHECK(!Lifetime::Token());
  auto owner = std::make_unique<Lifetime>();
  const Lifetime::Token token = owner->token();
  int sum = 0;
  const auto add = owner->Guard([&sum](int amount) { sum += amount; });
  add(1);
  CHECK(token);

  SUBCASE("ended") {
    owner->End();
    CHECK(!owner->token());
  }
  SUBCASE("destroyed") { owner.reset(); }
  add(2);
  CHECK(!token);
  CHECK(sum == 1);
}

}  // namespace
}  // namespace base
