// A value of a type that a family brings, such as a Bloom filter or a JSON document. The keyspace,
// checkpoints, digests and RDB files know it only through this interface. Unlike a core collection,
// it may be empty. See docs/development/add-a-type.md.
//
// A value is encoded as a head and any number of chunks. A checkpoint can pause between them, so a
// large value keeps its bulk in chunks of some tens of kilobytes. The checkpoint store skips the
// bytes that it already has, so a small change should leave most of the encoding as it was.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "storage/types/journal.h"

namespace storage {

namespace rdb {
class ModuleReader;
class ModuleWriter;
}  // namespace rdb

class FamilyValue;
class Mover;
using FamilyValuePtr = std::unique_ptr<FamilyValue>;

// Decodes a value chunk by chunk. No call's time depends on the size of the whole value.
class FamilyBuilder {
 public:
  virtual ~FamilyBuilder() = default;
  virtual bool Add(std::string_view chunk) = 0;  // False if it is malformed.
  virtual FamilyValuePtr Finish() = 0;           // Null if the value is incomplete or malformed.
  virtual size_t memory_bytes() const = 0;       // In constant time.
  // Appends a chunk that was added, for a checkpoint of the unfinished value. The result must not
  // depend on the chunks after it, and equals that of the finished value's EncodeChunk.
  // It also works after Add or Finish has failed.
  virtual void EncodeChunk(size_t index, std::string& out) const = 0;
};

// A value as it was at FamilyValue::Freeze. The value outlives it, and is not defragmented
// meanwhile. A value may have many views, and preserves for each what a change overwrites.
class FamilyView {
 public:
  enum class Kind {
    kEncoding,  // The pieces are the head and the chunks.
    kDigest,    // The pieces are those of FamilyValue::Digest.
  };

  virtual ~FamilyView() = default;
  // Passes on the next few pieces. Returns true after the last.
  virtual bool Next(base::FunctionRef<void(std::string_view piece)> add) = 0;
  // Whether Next passes on fragments of one single piece, as for the digest of a JSON document.
  virtual bool is_one_piece() const { return false; }
  virtual size_t preserved_bytes() const = 0;
};

// The chunks of a large value, in a file.
class StoredChunks {
 public:
  virtual ~StoredChunks() = default;
  virtual size_t count() const = 0;
  // Returns at most `size` bytes from `offset` of a chunk, or none after an error of the disk. The
  // view is valid until the next call.
  virtual std::string_view Read(size_t index, size_t offset, size_t size) = 0;
};

// The functions take untrusted input, and return null or false if it is malformed. They write at
// most a small multiple of its size in memory.
struct FamilyType {
  std::string_view name;  // Nine letters, as in TYPE, RDB files and checkpoints.
  uint16_t rdb_version;   // The one that WriteRdb writes.
  std::unique_ptr<FamilyBuilder> (*build)(std::string_view head);
  FamilyValuePtr (*read_rdb)(rdb::ModuleReader& in, uint16_t version);
  // FamilyValue::WriteRdb without the value in memory. Null for a type whose values are all small.
  bool (*stored_to_rdb)(std::string_view head, StoredChunks& chunks,
                        rdb::ModuleWriter& out) = nullptr;
};

// Returns null for an unknown name. It is defined with the list of families.
const FamilyType* FindFamilyType(std::string_view name);

class FamilyValue {
 public:
  FamilyValue() = default;
  virtual ~FamilyValue() = default;
  FamilyValue(const FamilyValue&) = delete;
  FamilyValue& operator=(const FamilyValue&) = delete;

  virtual const FamilyType& type() const = 0;
  // With the object itself, as the allocator rounds it. It must take constant time.
  virtual size_t memory_bytes() const = 0;
  // Bounds the head and each chunk, if a client can make one long. It follows each change.
  virtual size_t longest_piece_bytes() const { return 0; }
  virtual size_t size() const = 0;  // Its elements. Equal on all replicas.

  virtual void EncodeHead(std::string& out) const = 0;
  virtual size_t chunk_count() const { return 0; }
  virtual void EncodeChunk(size_t /*index*/, std::string& /*out*/) const {}
  virtual void WriteRdb(rdb::ModuleWriter& out) const = 0;
  // Passes on the contents as pieces that are equal on all replicas, whatever their history. By
  // default these are the head and the chunks.
  virtual void Digest(base::FunctionRef<void(std::string_view piece)> add) const;
  // The default copies all pieces at once, which suits only a small value.
  virtual std::unique_ptr<FamilyView> Freeze(FamilyView::Kind kind) const;
  // See mover.h. It must not move the object itself.
  virtual uint64_t Defragment(uint64_t /*cursor*/, Mover& /*mover*/) { return 0; }

  // A script may have to be undone. If this is false, the value is cloned before the script's first
  // change. Otherwise each change must add its reverse to journal(), unless that is null.
  virtual bool uses_journal() const { return false; }
  void set_journal(Journal<FamilyValue>* journal) { journal_ = journal; }

  FamilyValuePtr Clone() const;

 protected:
  Journal<FamilyValue>* journal() const { return journal_; }

 private:
  Journal<FamilyValue>* journal_ = nullptr;
};

// Encodes the whole value, with the contract of encode_parts.h.
uint64_t EncodeFamilyPart(const FamilyValue& value, uint64_t cursor, std::string& out);
FamilyValuePtr DecodeFamilyValue(std::string_view bytes);  // Null if they are malformed.

}  // namespace storage
