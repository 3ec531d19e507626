// libFuzzer target: a whole RDB file is refused in one line of text, or loads as data that can be
// saved and loaded again. tests/run fuzz builds and runs it.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "tests/fuzz/require.h"
#include "tests/unit/interop/memory_files.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string bytes(reinterpret_cast<const char*>(data), size);
  // Turn the checksum off, because no mutation would match it.
  if (size > 9 && bytes[size - 9] == '\xff') bytes.replace(size - 8, 8, 8, '\0');
  const auto loaded =
      server::LoadBytes(bytes, {.databases = 16, .now_ms = 1000, .memory = base::kUnlimitedMemory});
  const auto is_printable = [](char c) { return c >= ' ' && c <= '~'; };
  Require(loaded ? server::SurvivesExport(*loaded)
                 : std::ranges::all_of(loaded.error().what, is_printable));
  return 0;
}
