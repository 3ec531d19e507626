// Walks the records of an RDB file, or of the RDB preamble of an append-only file, for the server's
// loader and for the tools. The bytes are untrusted. Errors name the offset, the key and the way
// out.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/transfer/redis/file_input.h"
#include "server/transfer/redis/redis_data.h"
#include "storage/rdb/decode.h"
#include "storage/rdb/hash_templates.h"

namespace server {

bool HasRdbMagic(std::string_view head);

class RdbWalker {
 public:
  enum class Record { kKey, kAux, kFunction, kEnd };

  // What the file says about a key, apart from its value.
  struct Key {
    std::string name;
    uint64_t offset = 0;
    int database = 0;
    storage::rdb::ValueType type = {};
    int64_t expire_at_ms = storage::kNoExpiry;
    std::optional<uint64_t> idle_s;
    std::optional<uint8_t> frequency;
    std::string tags;  // The bytes of storage::Tags.
  };

  // `indexes` gets the file's definitions, unless it is null.
  RdbWalker(FileInput& input, const LoadOptions& options, std::vector<std::string>& warnings,
            SourceIndexes* indexes = nullptr);

  storage::Status ReadHeader();
  // After kKey, take the value before the next call. kEnd means that the checksum is accepted.
  storage::Result<Record> Next();

  // Takes the value without decoding it, if that is possible. The view is valid until Next.
  std::optional<std::string_view> TakeEncodedValue();
  storage::Result<storage::ItemPtr> TakeItem();  // The item may be an empty collection.
  // For a value of ValueType::kModule. Next reports a damaged one. Returns a description of its
  // type if that is unsupported, and otherwise an empty string.
  std::string SkipModuleValue();
  // Ends the walk after such a type. It reads on, so that the error lists all that is unsupported.
  storage::Error RefuseModuleKey(const std::string& unknown);

  const Key& key() const { return key_; }
  bool uses_template() const;  // The value refers to an earlier record.
  const std::string& aux_name() const { return aux_name_; }
  std::string_view text() const { return text_; }  // An AUX value or a library's code, until Next.
  uint64_t record_offset() const { return record_offset_; }
  const storage::rdb::DecodeOptions& decoding() const { return decoding_; }

  void Warn(std::string warning);

 private:
  storage::Status ReadOtherRecord(uint8_t first_byte);
  storage::Status ReadDialectRecord(uint8_t first_byte);
  void ReadKeyName(uint8_t type);
  storage::Status ReadDatabase();
  storage::Status ReadChecksum();
  bool ReadAux();
  void ReadTags();
  void ReadDefinition();
  void ReadModuleData();

  storage::Error RefuseKey(const std::string& unknown);  // Empty: the type is known.
  std::string ListUnsupported(std::string unknown);
  std::unexpected<storage::Error> Damaged(const std::string& part) const;
  std::string DescribeRecord() const;

  FileInput& input_;
  storage::rdb::Reader& in_;
  const LoadOptions& options_;
  std::vector<std::string>& warnings_;
  SourceIndexes unwanted_indexes_;
  SourceIndexes& indexes_;
  storage::rdb::HashTemplates templates_;
  storage::rdb::DecodeOptions decoding_;
  uint64_t record_offset_ = 0;
  Key key_;                 // Its offset is 0 before the first key.
  bool is_at_key_ = false;  // Next has returned key_, so its deadline, usage and tags are used up.
  std::string aux_name_;
  std::string_view text_;
};

}  // namespace server
