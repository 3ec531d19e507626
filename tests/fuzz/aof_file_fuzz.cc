// libFuzzer target: no manifest names a file outside its directory, and no append-only file crashes
// a handler or leaves data that cannot be saved. tests/run fuzz builds and runs it.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <sstream>
#include <string>

#include "base/ascii.h"
#include "resp/split_args.h"
#include "server/transfer/redis/aof_manifest.h"
#include "server/transfer/redis/aof_replay.h"
#include "tests/fuzz/require.h"
#include "tests/unit/interop/memory_files.h"

namespace {

// A valid command can create a string of 512 MB, which exceeds the fuzzer's memory limit.
bool MayCreateHugeString(const std::string& bytes) {
  const std::string lower = base::ToLower(bytes);
  const size_t at = std::min(
      {lower.find("setbit"), lower.find("setrange"), lower.find("bitfield"), lower.size()});
  const auto is_digit = [](char c, int) { return c >= '0' && c <= '9'; };
  return std::search_n(lower.begin() + static_cast<ptrdiff_t>(at), lower.end(), 7, 0, is_digit) !=
         lower.end();
}

void Replay(const std::string& bytes, server::RedisData& loaded) {
  if (MayCreateHugeString(bytes)) return;
  const server::LoadOptions options{
      .databases = 16, .now_ms = 1000, .memory = base::kUnlimitedMemory};
  const server::MemoryFile file(bytes);
  server::LoadProgress progress;
  server::FileInput input(file, progress);
  (void)server::AofReplay(options, progress, loaded).Replay(input, /*is_last=*/true);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  if (const auto names = server::ParseAofManifest(bytes)) {
    for (const std::string& name : *names) Require(name.find('/') == std::string::npos);
  }
  server::RedisData loaded;
  loaded.keyspace = std::make_unique<storage::Keyspace>(1);
  Replay(bytes, loaded);
  // Most mutations break RESP's lengths. After a '>', each line is a command of its own.
  std::istringstream lines(bytes.starts_with('>') ? bytes : "");
  for (std::string line; std::getline(lines, line);) {
    if (const auto args = resp::SplitArgs(line)) Replay(server::AsResp(*args), loaded);
  }
  Require(server::SurvivesExport(loaded));
  return 0;
}
