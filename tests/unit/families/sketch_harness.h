// What the tests of filters and sketches share.
#pragma once

#include <sstream>
#include <string>

#include "storage/rdb/payload.h"
#include "storage/types/family_value.h"
#include "tests/unit/commands/commands_harness.h"

namespace server::sketch_tests {

inline std::string FromHex(std::string_view hex) {
  std::string bytes;
  for (; !hex.empty(); hex.remove_prefix(2))
    bytes += static_cast<char>(std::stoi(std::string(hex.substr(0, 2)), nullptr, 16));
  return bytes;
}

inline Words SplitWords(const std::string& line) {
  std::istringstream in(line);
  Words words;
  for (std::string word; in >> word;) words.push_back(word);
  return words;
}

// Returns the scalars of a RESP2 reply, separated by spaces. A null is "nil".
inline std::string Ask(Replica& replica, const std::string& command) {
  std::istringstream in(replica.Lead(SplitWords(command)));
  std::string text;
  for (std::string line; std::getline(in, line);) {
    if (line[0] == '*') continue;
    if (line == "$-1\r") {
      line = "nil\r";
    } else if (line[0] == '$') {
      std::getline(in, line);
    } else {
      line.erase(0, 1);
    }
    text += (text.empty() ? "" : " ") + line.substr(0, line.size() - 1);
  }
  return text;
}

inline std::string PayloadAt(Replica& replica, const std::string& key) {
  const std::string reply = replica.Lead({"dump", key});
  const size_t first = reply.find('\n') + 1;
  return reply.substr(first, reply.size() - first - 2);
}

inline std::string WithoutFooter(const std::string& payload) {
  return payload.substr(0, payload.size() - 10);  // The version and the checksum.
}

inline std::string EncodingOf(const storage::FamilyValue& value) {
  std::string bytes;
  uint64_t cursor = 0;
  do {
    cursor = storage::EncodeFamilyPart(value, cursor, bytes);
  } while (cursor != 0);
  return bytes;
}

inline size_t CountChangedChunks(const storage::FamilyValue& before,
                                 const storage::FamilyValue& after) {
  REQUIRE(before.chunk_count() == after.chunk_count());
  size_t changed = 0;
  for (size_t index = 0; index < after.chunk_count(); ++index) {
    std::string old_chunk;
    std::string new_chunk;
    before.EncodeChunk(index, old_chunk);
    after.EncodeChunk(index, new_chunk);
    if (old_chunk != new_chunk) ++changed;
  }
  return changed;
}

// Damages each byte of a payload in turn. Whatever RESTORE accepts as "k" must run `commands`, and
// be readable again.
inline void UseDamagedPayloads(const std::string& payload, const Words& commands) {
  Replica replica(1);
  const std::string body = WithoutFooter(payload);
  for (size_t at = 10; at < body.size(); ++at) {
    for (const int flip : {0x01, 0x40, 0xff}) {
      CAPTURE(at);
      std::string damaged = body;
      damaged[at] = static_cast<char>(damaged[at] ^ flip);
      storage::rdb::SealPayload(damaged);
      if (replica.Lead({"restore", "k", "0", damaged, "replace"}) != "+OK\r\n") continue;
      for (const std::string& command : commands) replica.Lead(SplitWords(command));
      CHECK(replica.Lead({"restore", "k", "0", PayloadAt(replica, "k"), "replace"}) == "+OK\r\n");
      replica.log.Take();
    }
  }
}

}  // namespace server::sketch_tests
