#include "discovery/dns_message.h"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

#include "tests/harness/seed.h"

namespace {

using discovery::Lookup;
using discovery::ReadSrvAnswer;
using discovery::SrvRecord;
using Bytes = std::vector<uint8_t>;

// Builds DNS responses, including malformed ones.
struct Message {
  Bytes bytes;

  void U8(unsigned value) { bytes.push_back(static_cast<uint8_t>(value)); }
  void U16(unsigned value) { U8(value >> 8), U8(value & 0xFF); }
  void U32(unsigned value) { U16(value >> 16), U16(value & 0xFFFF); }
  void Name(const std::string& name) {
    for (size_t at = 0; at < name.size();) {
      const size_t dot = std::min(name.find('.', at), name.size());
      U8(static_cast<unsigned>(dot - at));
      for (; at < dot; ++at) U8(static_cast<uint8_t>(name[at]));
      at = dot + 1;
    }
    U8(0);
  }
  void Pointer(unsigned at) { U16(0xC000 | at); }

  explicit Message(unsigned answers, unsigned code = 0) {
    U16(1), U16(0x8180 | code), U16(1), U16(answers), U16(0), U16(0);
    Name("_bus._tcp.cache");  // At offset 12.
    U16(33), U16(1);
  }
  // Writes an SRV record up to, but not including, its target.
  void Srv(unsigned ttl_s, unsigned port, size_t target_bytes) {
    Pointer(12);
    U16(33), U16(1), U32(ttl_s), U16(static_cast<unsigned>(6 + target_bytes));
    U16(0), U16(10), U16(port);
  }
  void Cname(unsigned ttl_s) {
    Pointer(12);
    U16(5), U16(1), U32(ttl_s), U16(2);
    Pointer(12);
  }
};

}  // namespace

TEST_CASE("dns message: records are read, compressed names, aliases and other types included") {
  Message message(5);
  message.Cname(7);
  message.Srv(30, 17001, 13);
  const auto target_at = static_cast<unsigned>(message.bytes.size());
  message.Name("C-0.Example");
  message.Srv(20, 17002, 2);
  message.Pointer(target_at);
  message.Srv(20, 17002, 2);  // A duplicate.
  message.Pointer(target_at);
  message.Srv(20, 0, 1);  // "Service not available."
  message.U8(0);
  const auto answer = ReadSrvAnswer(message.bytes);
  CHECK(answer.outcome == Lookup::kFound);
  CHECK(answer.records ==
        std::vector<SrvRecord>{{"c-0.example", 17001}, {"c-0.example", 17002}, {"", 0}});
  CHECK(answer.ttl_s == 7);
}

TEST_CASE("dns message: what a server says instead of records") {
  CHECK(ReadSrvAnswer(Message(0).bytes).outcome == Lookup::kNoRecords);
  CHECK(ReadSrvAnswer(Message(0, 3).bytes).outcome == Lookup::kNoSuchName);
  CHECK(ReadSrvAnswer(Message(0, 2).bytes).outcome == Lookup::kFailed);
  CHECK(ReadSrvAnswer(Message(0, 5).bytes).outcome == Lookup::kFailed);
  Message alias_only(1);
  alias_only.Cname(1);
  CHECK(ReadSrvAnswer(alias_only.bytes).outcome == Lookup::kNoRecords);
  Message question(0);
  question.bytes[2] = 0x01;
  CHECK(ReadSrvAnswer(question.bytes).outcome == Lookup::kFailed);
}

TEST_CASE("dns message: a loop of pointers, a cut or a lie about lengths is nonsense") {
  Message loop(1);
  loop.Srv(1, 1, 2);
  loop.Pointer(static_cast<unsigned>(loop.bytes.size()));
  CHECK(ReadSrvAnswer(loop.bytes).outcome == Lookup::kFailed);

  Message strange(1);
  strange.Srv(1, 1, 5);
  strange.Name("a\nb");
  CHECK(ReadSrvAnswer(strange.bytes).outcome == Lookup::kFailed);

  Message good(1);
  good.Srv(1, 1, 5);
  good.Name("a.b");
  REQUIRE(ReadSrvAnswer(good.bytes).outcome == Lookup::kFound);
  for (size_t size = 0; size < good.bytes.size(); ++size) {
    CAPTURE(size);
    CHECK(ReadSrvAnswer({good.bytes.data(), size}).outcome == Lookup::kFailed);
  }
}

TEST_CASE("dns message: damage never crashes, and never names more than fits") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  Message message(100);
  for (unsigned i = 0; i < 100; ++i) {
    message.Srv(5, 1000 + i, 11);
    message.Name("pod-" + std::to_string(100 + i) + ".a");
  }
  REQUIRE(ReadSrvAnswer(message.bytes).records.size() == 100);
  for (int round = 0; round < 20'000; ++round) {
    Bytes damaged = message.bytes;
    for (uint64_t i = 0, n = 1 + random() % 8; i < n; ++i) {
      damaged[random() % damaged.size()] = static_cast<uint8_t>(random());
    }
    if (random() % 4 == 0) damaged.resize(random() % damaged.size());
    CHECK(ReadSrvAnswer(damaged).records.size() <= 1024);
  }
}
