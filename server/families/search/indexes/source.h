// Reads a hash or a JSON document as the fields of a schema.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/families/search/indexes/key_table.h"
#include "storage/keyspace/value_codec.h"

namespace server::indexes {

// A field of a JSON document may have many values.
struct FieldValues {
  bool is_present = false;
  std::vector<std::string> texts;  // Tags are not split yet.
  std::vector<double> numbers;     // A point is a longitude and a latitude.
  std::string rows;                // One for each vector. See vectors::Space.
};

vectors::Space SpaceOf(const queries::VectorOptions& options);

// A document without fields, with the item's key and type.
storage::ItemPtr EmptyDocument(const storage::ItemHead& item);

class Source {
 public:
  // Whether a reader sees the item as a value of the schema's type.
  static bool Fits(const queries::Schema& schema, const storage::ItemHead& item, int64_t now_ms);

  // Reading and loading fail if `may_allocate` refuses. It must outlive the source.
  Source(const storage::Item& item, int64_t now_ms, MayAllocate may_allocate)
      : item_(item), now_ms_(now_ms), may_allocate_(may_allocate) {}

  queries::Result<FieldValues> Read(const queries::Field& field) const;
  // When the key, a field of the schema or one of the other hash fields has expired.
  int64_t DeadlineMs(const queries::Schema& schema, std::span<const std::string> others) const;

  // Returns the text that a reply shows for a hash field or a JSON path. `as_array` gives all
  // matches of the path, as DIALECT 3 does. The text is cut off soon after `bytes_max`.
  queries::Result<std::optional<queries::LoadedValue>> Load(std::string_view hash_field,
                                                            const json::Path& path, bool as_array,
                                                            size_t bytes_max) const;
  queries::Result<void> LoadAll(bool as_array, std::vector<queries::LoadedValue>& values) const;
  size_t memory_bytes() const;

 private:
  bool is_hash() const;
  bool HasExpired(std::string_view hash_field) const;
  queries::Result<std::optional<std::string>> HashField(std::string_view name) const;
  queries::Result<std::string> Print(std::span<const json::Match> matches, bool as_array,
                                     size_t bytes_max) const;
  // Returns nullopt if it is too slow.
  queries::Result<std::optional<std::vector<json::Match>>> Select(const json::Path& path) const;

  const storage::Item& item_;
  const int64_t now_ms_;
  const MayAllocate may_allocate_;
};

}  // namespace server::indexes
