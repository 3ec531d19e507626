// libFuzzer target: a family's value from an RDB file or a checkpoint does no harm, and can be
// stored in both ways again. tests/run fuzz builds and runs it.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/rdb/module_data.h"
#include "tests/fuzz/require.h"

namespace {

storage::FamilyValuePtr FromRdb(std::string_view bytes) {
  storage::rdb::Reader in(bytes);
  return storage::rdb::TakeModuleValue(in.TakeLength(), in);
}

void StoreAgain(const storage::FamilyValuePtr& value) {
  if (value == nullptr) return;
  Require(value->Clone()->size() == value->size());
  std::string bytes;
  storage::rdb::Output output(bytes, storage::rdb::Compression::kNone);
  storage::rdb::AppendModuleValue(*value, output);
  const storage::FamilyValuePtr again = FromRdb(bytes);
  Require(again != nullptr && again->size() == value->size());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  StoreAgain(FromRdb(bytes));
  StoreAgain(storage::DecodeFamilyValue(bytes));
  return 0;
}
