// Everything that a Redis master sends: replies, an RDB transfer and commands. The result must not
// depend on how the bytes are split. The targets rdb_file and aof_file cover their contents.
#include "server/transfer/redis/master_handshake.h"
#include "server/transfer/redis/master_stream.h"
#include "tests/fuzz/require.h"

namespace {

using Event = server::MasterHandshake::Event;

std::string ReadCommands(const server::MasterPosition& start, std::string_view bytes,
                         size_t piece) {
  server::MasterStream stream(start, 16);
  std::string seen;
  for (size_t at = 0; at < bytes.size(); at += piece) {
    stream.Append(bytes.substr(at, piece));
    while (stream.Next() == server::MasterStream::Outcome::kUnit) {
      for (const auto& step : stream.unit()) {
        Require(step.database >= 0 && step.database < 16);
        for (const std::string_view arg : step.args) seen += arg;
      }
      Require(stream.position().offset - start.offset <= std::ssize(bytes));
      seen += stream.position().Encode();
    }
  }
  Require(stream.error().find('\n') == std::string::npos);
  return seen + stream.error();
}

std::string ReadAll(std::string_view bytes, size_t piece) {
  server::MasterHandshake handshake(
      {.position = server::MasterPosition{std::string(40, 'a'), 5, 1}});
  std::string seen;
  std::string_view input;
  size_t fed = 0;
  while (true) {
    const Event event = handshake.Next(input);
    if (event == Event::kFailed) return handshake.text();
    if (event == Event::kFileData) seen += handshake.text();
    if (event == Event::kFileEnd || event == Event::kContinue)
      return seen + ReadCommands(handshake.position(), bytes.substr(fed - input.size()), piece);
    if (event != Event::kNeedMore) continue;
    Require(input.empty());
    if (fed == bytes.size()) return seen;
    input = bytes.substr(fed, piece);
    fed += input.size();
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  Require(ReadAll(bytes, size) == ReadAll(bytes, 1 + size % 47));
  return 0;
}
