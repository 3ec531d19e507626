#include "storage/types/family_value.h"

#include <cassert>
#include <optional>
#include <vector>

#include "storage/types/varint.h"

namespace storage {
namespace {

class CopiedFamilyView final : public FamilyView {
 public:
  void Add(std::string_view piece) { bytes_ += pieces_.emplace_back(piece).size(); }
  bool Next(base::FunctionRef<void(std::string_view piece)> add) override {
    for (const std::string& piece : pieces_) add(piece);
    return true;
  }
  size_t preserved_bytes() const override { return bytes_; }

 private:
  std::vector<std::string> pieces_;
  size_t bytes_ = 0;
};

}  // namespace

void FamilyValue::Digest(base::FunctionRef<void(std::string_view piece)> add) const {
  std::string piece;
  EncodeHead(piece);
  add(piece);
  for (size_t index = 0; index < chunk_count(); ++index) {
    piece.clear();
    EncodeChunk(index, piece);
    add(piece);
  }
}

std::unique_ptr<FamilyView> FamilyValue::Freeze(FamilyView::Kind kind) const {
  auto view = std::make_unique<CopiedFamilyView>();
  const auto add = [&](std::string_view piece) { view->Add(piece); };
  kind == FamilyView::Kind::kDigest ? Digest(add) : FamilyValue::Digest(add);
  return view;
}

FamilyValuePtr FamilyValue::Clone() const {
  std::string piece;
  EncodeHead(piece);
  const std::unique_ptr<FamilyBuilder> builder = type().build(piece);
  bool ok = builder != nullptr;
  for (size_t index = 0; ok && index < chunk_count(); ++index) {
    piece.clear();
    EncodeChunk(index, piece);
    ok = builder->Add(piece);
  }
  FamilyValuePtr clone = ok ? builder->Finish() : nullptr;
  assert(clone != nullptr);  // A type reads what it has written.
  return clone;
}

// A family's value, where each string has a varint size:
//   type name | head | each chunk
uint64_t EncodeFamilyPart(const FamilyValue& value, uint64_t cursor, std::string& out) {
  std::string piece;
  if (cursor == 0) {
    AppendString(out, value.type().name);
    value.EncodeHead(piece);
  } else {
    value.EncodeChunk(cursor - 1, piece);
  }
  AppendString(out, piece);
  return cursor < value.chunk_count() ? cursor + 1 : 0;
}

FamilyValuePtr DecodeFamilyValue(std::string_view bytes) {
  const std::optional<std::string_view> name = TakeString(bytes);
  const FamilyType* type = name ? FindFamilyType(*name) : nullptr;
  const std::optional<std::string_view> head = TakeString(bytes);
  if (type == nullptr || !head) return nullptr;
  const std::unique_ptr<FamilyBuilder> builder = type->build(*head);
  if (builder == nullptr) return nullptr;
  while (!bytes.empty()) {
    const std::optional<std::string_view> chunk = TakeString(bytes);
    if (!chunk || !builder->Add(*chunk)) return nullptr;
  }
  return builder->Finish();
}

}  // namespace storage
