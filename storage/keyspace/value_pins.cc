#include "storage/keyspace/value_pins.h"

#include <cassert>
#include <utility>

#include "storage/keyspace/key_hash.h"
#include "storage/types/bytes_view.h"

namespace storage {

class ValuePins::Reader final : public FrozenValue {
 public:
  // `value` is null if the view is a copy.
  Reader(std::unique_ptr<ValueView> view, KeyspaceState& state, Value* value)
      : view_(std::move(view)), state_(state), value_(value) {
    if (value != nullptr) value->readers.push_back(this);
  }
  ~Reader() override { Release(); }
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;

  bool Encode(size_t bytes_max, std::string& out) override {
    assert(!lost_);
    if (view_ && view_->Read(bytes_max, out)) Release();
    return !view_;
  }
  size_t preserved_bytes() const override {
    if (value_ == nullptr) return 0;
    const size_t deleted_bytes = value_->deleted != nullptr ? value_->deleted->memory_bytes() : 0;
    return view_->preserved_bytes() + deleted_bytes / value_->readers.size();
  }
  bool lost() const override { return lost_; }

  BytesView& bytes_view() { return static_cast<BytesView&>(*view_); }
  void Lose() {
    view_.reset();
    value_ = nullptr;
    lost_ = true;
  }

 private:
  void Release() {
    if (value_ != nullptr && view_->preserved_bytes() > kLargeValueBytes) {
      view_->Close();
      state_.garbage_bin().Add(std::move(view_));
    }
    view_.reset();
    Value* value = std::exchange(value_, nullptr);
    if (value == nullptr) return;
    std::erase(value->readers, this);
    if (!value->readers.empty()) return;
    if (value->deleted != nullptr) state_.garbage_bin().AddItem(value->deleted);
    auto& pins = state_.pins->pins_;
    pins.erase(pins.find(value->address));
    if (pins.empty()) state_.pins.reset();
  }

  std::unique_ptr<ValueView> view_;
  KeyspaceState& state_;  // Valid while there is a value_.
  Value* value_;
  bool lost_ = false;
};

void DeleteValuePins::operator()(ValuePins* pins) const { delete pins; }

ValuePins::~ValuePins() {
  for (const auto& [address, value] : pins_) {
    for (Reader* reader : value.readers) reader->Lose();
    if (value.deleted != nullptr) state_.garbage_bin().AddItem(value.deleted);
  }
}

std::unique_ptr<FrozenValue> ValuePins::Pin(const Keyspace& keyspace, const Item& item,
                                            std::unique_ptr<ValueView> view) {
  KeyspaceState& state = keyspace.state_;
  Value* value = nullptr;
  if (const void* address = item.value_address()) {
    if (!state.pins) state.pins.reset(new ValuePins(state));
    value = &state.pins->pins_[address];
    value->address = address;
    value->key_hash = KeyHash(item.key(), state.hash_seed);
  }
  return std::make_unique<Reader>(std::move(view), state, value);
}

void ValuePins::OnMoved(Keyspace& keyspace, const void* before, const Item& item) {
  if (keyspace.state_.pins) keyspace.state_.pins->OnMoved(before, item);
}

void ValuePins::OnMoved(const void* before, const Item& item) {
  auto node = pins_.extract(before);
  if (!node) return;
  Value& value = node.mapped();
  node.key() = value.address = item.value_address();
  value.key_hash = KeyHash(item.key(), state_.hash_seed);
  if (item.type() == Type::kString && value.address != before) {
    for (Reader* reader : value.readers) reader->bytes_view().OnMoved(item.string().data());
  }
  pins_.insert(std::move(node));
}

size_t ValuePins::CountReaders(const void* address) const {
  const auto found = pins_.find(address);
  return found != pins_.end() ? found->second.readers.size() : 0;
}

void ValuePins::BeforeWrite(const Item& string, size_t offset, size_t size) {
  const auto found = pins_.find(string.value_address());
  if (found == pins_.end()) return;
  BytesView::Copies copies;
  for (Reader* reader : found->second.readers)
    reader->bytes_view().BeforeWrite(offset, size, copies);
}

bool ValuePins::Take(Item* item) {
  const auto found = pins_.find(item->value_address());
  if (found == pins_.end()) return false;
  found->second.deleted = item;
  return true;
}

void ValuePins::TakeFrom(Table& table) {
  for (auto& pin : pins_) {
    Value& value = pin.second;
    if (value.deleted != nullptr) continue;
    table.ForEachLike(value.key_hash, [&value](Item& item) {
      if (item.value_address() == value.address) value.deleted = &item;
    });
    if (value.deleted != nullptr)
      table.Erase(table.FindItem(value.key_hash, value.deleted), value.key_hash);
  }
}

}  // namespace storage
