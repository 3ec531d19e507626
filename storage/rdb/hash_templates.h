// Since Redis 8.10, a file may store the field names of similar hashes once, as a template:
//
//   template:  id | fields: how many | names
//   type 30:   a listpack of the template's id and the values
//   type 32:   the template's id | values
//
// DUMP gives such a hash its own copy of the template:
//
//   names:     0 | a listpack of the names,  or  1 | how many | names
//   type 29:   names | a listpack of an id without meaning and the values
//   type 31:   names | values
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "storage/rdb/decode.h"

namespace storage::rdb {

class HashTemplates {
 public:
  static bool AreUsedBy(uint8_t type, uint16_t version);

  void TakeTemplate(Reader& in);  // Makes `in` fail if the template is malformed.
  // Returns an ordinary hash, or null if the value is malformed.
  ItemPtr TakeHash(uint8_t type, std::string_view key, Reader& in,
                   const DecodeOptions& options) const;

 private:
  std::map<uint64_t, std::vector<std::string>> fields_;  // By template id.
};

// For types 29 and 31. Returns false if the value is malformed.
bool FillHashWithOwnTemplate(Hash& hash, ValueType type, Reader& in, const Thresholds& thresholds);

}  // namespace storage::rdb
