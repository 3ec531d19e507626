#include "server/shard/clients/key_hints.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "resp/writer.h"
#include "storage/keyspace/key_hash.h"

namespace server {
namespace {

using Texts = std::vector<std::string>;

std::string InputOf(const std::vector<Texts>& commands) {
  std::string input;
  resp::Writer writer(input, 2);
  for (const Texts& command : commands) {
    writer.Array(command.size());
    for (const std::string& argument : command) writer.Bulk(argument);
  }
  return input;
}

std::vector<uint64_t> HintsOf(std::string_view input) {
  HostTable hosts;
  std::vector<uint64_t> hints;
  KeyHints(hosts).Guess(input, hints);
  return hints;
}

std::vector<uint64_t> HashesOf(const Texts& keys) {
  std::vector<uint64_t> hashes;
  hashes.reserve(keys.size());
  for (const std::string& key : keys) hashes.push_back(storage::KeyHash(key, 0));
  return hashes;
}

TEST_CASE("key hints: they are the keys of a pipeline, and no other arguments") {
  const std::string input = InputOf({{"GET", "a"},
                                     {"mset", "b", "1", "c", "2"},
                                     {"PUBLISH", "news", "text"},
                                     {"EVAL", "return 1", "1", "d", "argument"},
                                     {"UNKNOWN", "x"},
                                     {"GET"},
                                     {"XREAD", "STREAMS", "e", "0"}});
  CHECK(HintsOf(input) == HashesOf({"a", "b", "c", "d", "e"}));
  for (size_t at = 0; at < input.size(); ++at) {  // A read may begin and end anywhere.
    CHECK(HintsOf(input.substr(0, at)).size() <= 5);
    CHECK(HintsOf(input.substr(at)).size() <= 5);
  }
}

TEST_CASE("key hints: a long command gives its first keys, and absurd lengths give none") {
  Texts command(1000, "key");
  command.front() = "MGET";
  CHECK(HintsOf(InputOf({command})) == HashesOf(Texts(31, "key")));
  CHECK(HintsOf("*18446744073709551615\r\n$18446744073709551615\r\nGET\r\n").empty());
}

}  // namespace
}  // namespace server
