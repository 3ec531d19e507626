// Cuts a large value into chunks, and finds those that an earlier checkpoint already holds. The
// boundaries depend on the content, so an insertion changes only the chunks around it. The code
// does no I/O.
//
// Chunking works on the encoded bytes, so it serves every type. The price is that a changed value
// is encoded from its first byte to its last. Dirty marks within each type would save that time,
// but one forgotten mark would silently lose a write.
//
// A type gains only if a small change leaves most of its encoding as it was. A hash or set may be
// encoded in another order after it was loaded, and its next checkpoint then rewrites it once.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace storage {

inline constexpr size_t kChunkedValueBytesMin = 1 << 20;

struct ChunkDigest {
  uint64_t high = 0;
  uint64_t low = 0;
  auto operator<=>(const ChunkDigest&) const = default;
};

ChunkDigest DigestOfChunk(std::string_view bytes, uint64_t seed);

struct StoredChunk {
  uint64_t number = 0;  // Part of its key. Chunks with equal content share a number.
  uint64_t size = 0;
  ChunkDigest digest;
};

// Names all stored chunks of one row.
struct ChunkList {
  std::string key;
  uint64_t seed = 0;  // Random, so that a client cannot prepare chunks with equal digests.
  std::vector<StoredChunk> used = {};  // In the order of the value.
  // Chunks that the value no longer contains. They are deleted in batches, because each deletion
  // makes RocksDB rewrite the file that holds the chunk.
  std::vector<StoredChunk> unused = {};

  std::vector<uint64_t> Numbers() const;  // Of both kinds; ascending and unique.
  std::string Encode() const;
  static std::optional<ChunkList> Decode(std::string_view bytes);
};

// Makes a list describe a new value, which arrives in pieces. The chunks do not depend on where the
// pieces break.
class Chunker {
 public:
  struct Added {
    uint64_t number;  // Ascending, and above all numbers of the earlier list.
    std::string bytes;
  };

  explicit Chunker(ChunkList earlier);

  // Appends the chunks that must be written to `added`.
  void Add(std::string_view piece, bool is_last, std::vector<Added>& added);
  // After the last piece. Completes the list, and returns the chunks to delete, ascending.
  std::vector<uint64_t> Finish();
  const ChunkList& list() const { return list_; }
  uint64_t size() const { return size_; }  // Of the value so far.

 private:
  struct Known {
    StoredChunk chunk;
    bool is_used = false;
  };

  ChunkList list_;
  std::map<ChunkDigest, Known> known_;
  uint64_t next_number_ = 0;
  uint64_t size_ = 0;
  std::string uncut_;
};

}  // namespace storage
