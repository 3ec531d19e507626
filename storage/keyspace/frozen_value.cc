#include "storage/keyspace/frozen_value.h"

#include "storage/keyspace/value_codec.h"
#include "storage/keyspace/value_pins.h"
#include "storage/types/bytes_view.h"
#include "storage/types/collections.h"
#include "storage/types/family_value.h"
#include "storage/types/stream_view.h"

namespace storage {
namespace {

class EncodedFamilyView final : public ValueView {
 public:
  explicit EncodedFamilyView(const FamilyValue& value)
      : pieces_(value.Freeze(FamilyView::Kind::kEncoding)) {
    AppendString(queued(), value.type().name);
  }

  size_t preserved_bytes() const override { return pieces_->preserved_bytes(); }
  void Close() override { pieces_.reset(); }

 private:
  bool Step() override {
    const bool ended =
        pieces_->Next([this](std::string_view piece) { AppendString(queued(), piece); });
    if (queued().empty()) CountWork(kFamilyStepBytes);
    return ended;
  }

  std::unique_ptr<FamilyView> pieces_;
};

std::unique_ptr<ValueView> OpenPayloadView(const Item& item, bool pending_by_id) {
  switch (item.type()) {
    case Type::kString:
      break;
    case Type::kList:
      return item.list().OpenView();
    case Type::kSet:
      return item.set().OpenView();
    case Type::kSortedSet:
      return item.sorted_set().OpenView();
    case Type::kHash:
      return item.hash().OpenView();
    case Type::kStream:
      return std::make_unique<StreamView>(item.stream(), pending_by_id);
    case Type::kFamily:
      return std::make_unique<EncodedFamilyView>(item.family());
  }
  return std::make_unique<BytesView>(item.string());
}

}  // namespace

std::unique_ptr<ValueView> OpenView(const Item& item, bool pending_by_id) {
  const bool is_copied = item.value_address() == nullptr;
  auto view = is_copied ? std::make_unique<ValueView>() : OpenPayloadView(item, pending_by_id);
  std::string bytes;
  is_copied ? EncodeValue(item, bytes) : EncodeValueHead(item, bytes);
  view->Prepend(bytes);
  return view;
}

std::unique_ptr<FrozenValue> FrozenValue::Freeze(const Keyspace& keyspace, const Item& item) {
  return ValuePins::Pin(keyspace, item, OpenView(item));
}

}  // namespace storage
