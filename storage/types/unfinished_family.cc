#include "storage/types/unfinished_family.h"

#include <algorithm>
#include <utility>

#include "storage/types/size_class.h"
#include "storage/types/varint.h"

namespace storage {

// Piece 0 is the head, and the chunks follow it.
class UnfinishedFamily::View final : public FamilyView {
 public:
  explicit View(const UnfinishedFamily& value)
      : value_(&value), head_(value.head_), end_(value.chunk_count_ + 1) {
    value.views_.push_back(this);
  }
  ~View() override {
    if (value_ != nullptr) std::erase(value_->views_, this);
  }
  View(const View&) = delete;
  View& operator=(const View&) = delete;

  bool Next(base::FunctionRef<void(std::string_view piece)> add) override {
    if (next_ == 0 || value_ != nullptr) {
      std::string piece = std::exchange(head_, {});
      if (next_ > 0) value_->EncodeChunk(next_ - 1, piece);
      add(piece);
      return ++next_ == end_;
    }
    const bool ended = finished_->Next([&](std::string_view piece) {
      if (finished_pieces_++ < next_ || next_ == end_) return;
      add(piece);
      ++next_;
    });
    return ended || next_ == end_;
  }
  size_t preserved_bytes() const override { return finished_ ? finished_->preserved_bytes() : 0; }

  void OnFinished(const FamilyValue& finished) {
    value_ = nullptr;
    finished_ = finished.Freeze(Kind::kEncoding);
  }

 private:
  const UnfinishedFamily* value_;
  std::string head_;
  size_t next_ = 0;
  const size_t end_;
  std::unique_ptr<FamilyView> finished_;
  size_t finished_pieces_ = 0;
};

std::unique_ptr<UnfinishedFamily> UnfinishedFamily::Begin(std::string_view name,
                                                          std::string_view head) {
  if (name == kType.name) name = TakeString(head).value_or("");
  const FamilyType* type = FindFamilyType(name);
  if (type == nullptr) return nullptr;
  auto value = std::make_unique<UnfinishedFamily>();
  AppendString(value->head_, name);
  value->head_.append(head);
  value->longest_piece_bytes_ = head.size();
  value->builder_ = type->build(head);
  return value->builder_ ? std::move(value) : nullptr;
}

bool UnfinishedFamily::Add(std::string_view chunk) {
  if (!builder_->Add(chunk)) return false;
  ++chunk_count_;
  longest_piece_bytes_ = std::max(longest_piece_bytes_, chunk.size());
  return true;
}

FamilyValuePtr UnfinishedFamily::Finish() {
  FamilyValuePtr value = builder_->Finish();
  if (!value) return nullptr;  // The views go on reading from the builder.
  builder_.reset();
  chunk_count_ = 0;
  for (View* view : std::exchange(views_, {})) view->OnFinished(*value);
  return value;
}

size_t UnfinishedFamily::memory_bytes() const {
  return AllocatedSize(sizeof *this) + AllocatedSize(head_.size()) +
         (builder_ ? builder_->memory_bytes() : 0);
}

std::unique_ptr<FamilyView> UnfinishedFamily::Freeze(FamilyView::Kind kind) const {
  if (kind == FamilyView::Kind::kDigest) return FamilyValue::Freeze(kind);
  return std::make_unique<View>(*this);
}

}  // namespace storage
