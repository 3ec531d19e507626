// The value of FT.SUGADD: texts with scores and payloads, sorted by their lower-case form and
// packed into blocks. A block is a chunk of the encoding, and a part for frozen views.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "server/families/frozen_parts.h"
#include "storage/types/family_value.h"

namespace server::suggestions {

inline constexpr size_t kTextBytesMax = 1024;
inline constexpr size_t kPayloadBytesMax = 1 << 20;

// One from a dictionary is valid until that changes.
struct Entry {
  std::string_view folded;  // The text in lower case.
  std::string_view text;
  float score = 0;
  std::string_view payload = {};

  auto order() const { return std::tie(folded, text); }
};

constexpr bool BeginsCharacter(char byte) { return (byte & 0xc0) != 0x80; }
size_t CountCharacters(std::string_view utf8);
float ClampScore(double score);

class Dictionary final : public storage::FamilyValue {
 public:
  static const storage::FamilyType kType;

  // What no entry of a block exceeds.
  struct Bounds {
    float score_max = 0;
    uint32_t characters_min = 0;
  };
  using IsBefore = base::FunctionRef<bool(const Entry&)>;  // True up to some entry, then false.

  std::optional<Entry> First(IsBefore is_before) const;
  std::optional<Entry> Find(const Entry& wanted) const;
  // Visits the entries whose folded text has the prefix, in order, in the blocks that are wanted.
  void Scan(std::string_view prefix, base::FunctionRef<bool(const Bounds&)> wants,
            base::FunctionRef<void(const Entry&)> visit) const;

  void Put(const Entry& entry);  // Adds or replaces it. It must be within the limits.
  void Erase(const Entry& entry) { Replace(entry, {}); }

  // FamilyValue
  const storage::FamilyType& type() const override { return kType; }
  size_t memory_bytes() const override;
  size_t longest_piece_bytes() const override { return longest_block_bytes_; }
  size_t size() const override { return size_; }
  void EncodeHead(std::string& out) const override;
  size_t chunk_count() const override { return order_.size(); }
  void EncodeChunk(size_t index, std::string& out) const override { out += BytesAt(index); }
  void WriteRdb(storage::rdb::ModuleWriter& out) const override;
  void Digest(base::FunctionRef<void(std::string_view piece)> add) const override;
  std::unique_ptr<storage::FamilyView> Freeze(storage::FamilyView::Kind kind) const override;
  uint64_t Defragment(uint64_t cursor, storage::Mover& mover) override;
  bool uses_journal() const override { return true; }

 private:
  class Builder;
  struct Block {
    std::vector<char> bytes;  // Empty if its number is free.
    Bounds bounds;

    std::string_view view() const { return {bytes.data(), bytes.size()}; }
  };

  std::string_view BytesAt(size_t index) const { return blocks_[order_[index]].view(); }
  size_t LastBlockBefore(IsBefore is_before) const;
  void Replace(const Entry& entry, std::string_view record);
  void InsertBlock(size_t index, std::string_view bytes);
  void Fill(uint32_t number, std::string_view bytes);

  std::vector<Block> blocks_;    // A block keeps its number, by which views know it.
  std::vector<uint32_t> order_;  // The numbers, in the order of the entries.
  std::vector<uint32_t> free_numbers_;
  size_t size_ = 0;
  size_t block_bytes_ = 0;
  size_t longest_block_bytes_ = 0;
  mutable PartViews views_;
};

}  // namespace server::suggestions
