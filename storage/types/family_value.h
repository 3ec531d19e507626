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

// Both functions take untrusted input, and return null if it is malformed. They use at most a small
// multiple of its size in memory.
struct FamilyType {
  std::string_view name;  // Nine letters, as in TYPE, RDB files and checkpoints.
  uint16_t rdb_version;   // The one that WriteRdb writes.
  FamilyValuePtr (*decode)(std::string_view head, std::span<const std::string_view> chunks);
  FamilyValuePtr (*read_rdb)(rdb::ModuleReader& in, uint16_t version);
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
  virtual size_t size() const = 0;  // Its elements. Equal on all replicas.

  virtual void EncodeHead(std::string& out) const = 0;
  virtual size_t chunk_count() const { return 0; }
  virtual void EncodeChunk(size_t /*index*/, std::string& /*out*/) const {}
  virtual void WriteRdb(rdb::ModuleWriter& out) const = 0;
  // Passes on the contents as pieces that are equal on all replicas, whatever their history. By
  // default these are the head and the chunks.
  virtual void Digest(base::FunctionRef<void(std::string_view piece)> add) const;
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
