// LoomCache and redis-server must map every key to the same slot.
#include "discovery/slots.h"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <vector>

#include "tests/harness/seed.h"
#include "tests/system/integration/client.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::ServerProcess;
using integration::TemporaryFolder;

namespace {

// Uses mostly braces and a few letters, to cover all hash tag rules, and some arbitrary bytes.
std::string RandomKey(std::mt19937_64& random) {
  const bool tagged = random() % 2 == 0;
  std::string key(random() % 40, '\0');
  for (char& c : key) c = tagged ? "{}ab"[random() % 4] : static_cast<char>(random() % 256);
  return key;
}

}  // namespace

TEST_CASE("slots: random keys have the slots that redis-server gives them") {
  const uint64_t seed = tests::Seed(1);
  CAPTURE(seed);
  const TemporaryFolder folder;
  ServerProcess redis({.port = 0,
                       .directory = folder.path(),
                       .arguments = {"--save", "", "--cluster-enabled", "yes"},
                       .program = "redis-server"});
  REQUIRE(redis.WaitReady());
  Client client(redis.port());
  std::mt19937_64 random(seed);
  std::vector<std::string> keys;
  for (int i = 0; i < 20000; ++i) {
    keys.push_back(RandomKey(random));
    client.Append({"CLUSTER", "KEYSLOT", keys.back()});
  }
  for (const std::string& key : keys) {
    CAPTURE(key);
    REQUIRE(client.Receive() == std::to_string(discovery::SlotOf(key)));
  }
}
