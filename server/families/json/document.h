// A JSON document as a value of the keyspace. Read it through root(), and change it with edits.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/families/json/blocks.h"
#include "server/families/json/node.h"
#include "storage/types/family_value.h"

namespace server::json {

inline constexpr size_t kMaxDocumentBytes = size_t{512} << 20;

// The position of each child on the way from the root. It does not depend on how a replica has laid
// out its blocks.
using Address = std::vector<uint32_t>;

struct Edit {
  Address address;
  // False: `bytes` is a flat node that replaces the one at the address. True: `bytes` are flat
  // entries that replace `removed` entries from the address on, which may be the container's end.
  bool splices = false;
  uint32_t removed = 0;
  std::string bytes = {};
};

class Document final : public storage::FamilyValue {
 public:
  static const storage::FamilyType kType;

  explicit Document(Node flat);

  Node root() const { return Node(root_.get(), blocks_.get()); }
  // The caller has checked the depth, and that the names of an object stay distinct.
  void Apply(const Edit& edit);
  size_t BytesRemovedBy(const Edit& edit) const;  // About what a journal keeps to undo it.

  const storage::FamilyType& type() const override { return kType; }
  size_t memory_bytes() const override;
  size_t longest_piece_bytes() const override;
  size_t size() const override { return root().is_container() ? root().CountChildren() : 1; }
  void EncodeHead(std::string& out) const override { out.append(root().bytes()); }
  size_t chunk_count() const override {
    return blocks_ != nullptr && !blocks_->empty() ? blocks_->chunk_count() : 0;
  }
  void EncodeChunk(size_t index, std::string& out) const override;
  void WriteRdb(storage::rdb::ModuleWriter& out) const override;
  void Digest(base::FunctionRef<void(std::string_view piece)> add) const override;
  std::unique_ptr<storage::FamilyView> Freeze(storage::FamilyView::Kind kind) const override;
  uint64_t Defragment(uint64_t cursor, storage::Mover& mover) override;
  bool uses_journal() const override { return true; }

 private:
  friend class DocumentBuilder;

  void Adopt(Node flat, std::string& out);
  void AdoptEntries(Cursor flat, bool named, std::string& out);
  void PackContainer(Kind kind, std::string_view entries, std::string& out);
  void Release(Node node);
  void DropBlocksIfEmpty();
  void Splice(std::span<const Node> lineage, const Edit& edit);
  void Store(std::span<const Node> lineage, const Address& address, std::string node);
  void SetRoot(std::string_view node);

  RawBytes root_;  // A node knows its size, and without one a Document fits into 32 bytes.
  std::unique_ptr<Blocks> blocks_;  // Null without large containers and views.
};

}  // namespace server::json
