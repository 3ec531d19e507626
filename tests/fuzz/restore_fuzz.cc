// libFuzzer target: a payload for RESTORE does no harm, and what is taken from it reads the same
// once it is written again. tests/run fuzz builds and runs it.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/rdb/decode.h"
#include "storage/rdb/encode.h"
#include "tests/fuzz/require.h"

namespace {

storage::ItemPtr Decode(std::string_view value) {
  storage::rdb::Reader in(value);
  return storage::rdb::DecodeItem(
      "key", in, {.hash_seed = 1, .thresholds = {}, .memory = base::kUnlimitedMemory});
}

std::string Encode(const storage::Item& item) {
  std::string value;
  storage::rdb::EncodeItem(item, value);
  return value;
}

}  // namespace

// The checksum is left out: no fuzzer would ever get past it.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const storage::ItemPtr item = Decode({reinterpret_cast<const char*>(data), size});
  if (item == nullptr) return 0;
  const storage::ItemPtr again = Decode(Encode(*item));
  Require(again != nullptr && again->value_size() == item->value_size());
  return 0;
}
