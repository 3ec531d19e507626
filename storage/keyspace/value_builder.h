// DecodeValue for a value that arrives in pieces, which may break anywhere. The time of a call and
// the memory beside the value do not depend on the value's size.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "storage/keyspace/value_codec.h"

namespace storage {

class ValueBuilder {
 public:
  // `size` is that of the whole encoding, or 0 if it is unknown. A string needs it to avoid copies.
  ValueBuilder(uint64_t hash_seed, uint64_t size);
  ~ValueBuilder();  // Any thread may destroy it.
  ValueBuilder(ValueBuilder&& other) noexcept;
  ValueBuilder& operator=(ValueBuilder&& other) noexcept;

  Status Add(std::string_view bytes);
  Result<ItemPtr> Finish(std::string_view key);
  size_t memory_bytes() const;  // So far, and for the end of a record that is cut.

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

// The `size` for a builder of this item: exact for a string, and otherwise 0.
uint64_t EncodedSizeIfKnown(const Item& item);

// Copies the value in its encoding, with the expiry, and with the note except for its lease.
ItemPtr CloneItem(const Item& item, std::string_view key, uint64_t hash_seed);

}  // namespace storage
