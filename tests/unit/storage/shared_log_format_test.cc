#include "storage/wal/shared_log_format.h"

#include <doctest/doctest.h>

TEST_CASE("shared log: a batch that claims an impossible length is none") {
  const auto is_batch = [](uint64_t bytes) {
    char header[storage::kBatchHeaderBytes];
    storage::EncodeBatchHeader(header, /*seed=*/1, {.number = 1, .bytes = bytes, .offset = 4096});
    return storage::DecodeBatchHeader({header, sizeof header}, 1, 4096).has_value();
  };
  CHECK(is_batch(storage::kBatchHeaderBytes));
  CHECK(is_batch(uint64_t{1} << 32));
  CHECK_FALSE(is_batch(0));
  CHECK_FALSE(is_batch(storage::kBatchHeaderBytes + 4));
  CHECK_FALSE(is_batch(uint64_t{0} - 136));  // Recovery would go back, into the segment's header.
}
