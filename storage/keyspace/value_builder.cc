#include "storage/keyspace/value_builder.h"

#include <cassert>
#include <utility>

#include "storage/keyspace/frozen_value.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/value_filler.h"
#include "storage/types/family_value.h"
#include "storage/types/list.h"
#include "storage/types/value_view.h"

namespace storage {
namespace {

Item* CloneValue(const Item& item, std::string_view key, uint64_t hash_seed) {
  if (item.type() == Type::kString) {
    Item* clone = ItemFactory::NewString(key, item.string(), item.expire_at_ms());
    const bool is_raw = std::string_view(item.encoding()) == "raw";
    return is_raw ? ItemFactory::Resize(clone, item.value_size()) : clone;
  }
  if (item.type() == Type::kList)
    return ItemFactory::AdoptCollection(key, Type::kList, new List(item.list().Clone()),
                                        item.expire_at_ms());
  if (item.type() == Type::kFamily)
    return ItemFactory::NewFamily(key, item.family().Clone().release(), item.expire_at_ms());
  constexpr size_t kPieceBytes = 64 << 10;
  ValueBuilder builder(hash_seed, 0);
  const std::unique_ptr<ValueView> view = OpenView(item);
  std::string piece;
  for (bool ended = false; !ended; piece.clear()) {
    ended = view->Read(kPieceBytes, piece);
    if (!builder.Add(piece)) break;
  }
  Result<ItemPtr> clone = builder.Finish(key);
  assert(clone);  // The parser reads what a view has written.
  return clone->release();
}

}  // namespace

struct ValueBuilder::Parts {
  Parts(uint64_t hash_seed, uint64_t size) : filler(value, hash_seed), parser(filler, size) {}

  PartialValue value;
  ValueFiller filler;
  ValueParser parser;
};

ValueBuilder::ValueBuilder(uint64_t hash_seed, uint64_t size)
    : parts_(std::make_unique<Parts>(hash_seed, size)) {}
ValueBuilder::~ValueBuilder() = default;
ValueBuilder::ValueBuilder(ValueBuilder&& other) noexcept = default;
ValueBuilder& ValueBuilder::operator=(ValueBuilder&& other) noexcept = default;

Status ValueBuilder::Add(std::string_view bytes) { return parts_->parser.Add(bytes); }

Result<ItemPtr> ValueBuilder::Finish(std::string_view key) {
  if (!parts_->parser.Finish() || !parts_->filler.Finish(key))
    return std::unexpected(MalformedValue());
  return std::move(parts_->value.item);
}

size_t ValueBuilder::memory_bytes() const {
  const auto bytes_of = [](const ItemPtr& item) { return item ? item->memory_bytes() : 0; };
  return bytes_of(parts_->value.item) + bytes_of(parts_->value.deadlines) +
         parts_->parser.pending_bytes();
}

uint64_t EncodedSizeIfKnown(const Item& item) {
  if (item.type() != Type::kString) return 0;
  std::string head;
  EncodeValueHead(item, head);
  return head.size() + item.value_size();
}

ItemPtr CloneItem(const Item& item, std::string_view key, uint64_t hash_seed) {
  Note note = item.note();
  note.lease = {};
  return ItemPtr(ItemFactory::WithNote(CloneValue(item, key, hash_seed), note.Pack()));
}

}  // namespace storage
