// The frozen values of one keyspace. It keeps each alive until its last reader has ended. Items
// move, so a value is known by Item::value_address.
//
// Code that gives a value another key or buffer must call OnMoved. An item that has been in a table
// must be freed through Database::Free or KeyspaceState::Release, which leave a frozen item to this
// class.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "storage/keyspace/frozen_value.h"
#include "storage/types/value_view.h"

namespace storage {

class ValuePins {
 public:
  explicit ValuePins(KeyspaceState& state) : state_(state) {}
  ~ValuePins();  // The readers are lost.
  ValuePins(const ValuePins&) = delete;
  ValuePins& operator=(const ValuePins&) = delete;

  // Returns a reader of `view`, which is a view of the item's value. For a string with a
  // value_address, it must be a BytesView.
  static std::unique_ptr<FrozenValue> Pin(const Keyspace& keyspace, const Item& item,
                                          std::unique_ptr<ValueView> view);
  // The value at the address `before`, frozen or not, has got another key or address.
  static void OnMoved(Keyspace& keyspace, const void* before, const Item& item);
  void OnMoved(const void* before, const Item& item);

  bool Has(const ItemHead& item) const { return pins_.contains(item.value_address()); }
  size_t CountReaders(const void* address) const;
  void BeforeWrite(const Item& string, size_t offset, size_t size);
  // These take the frozen ones of items that are about to be freed.
  bool Take(Item* item);
  void TakeFrom(Table& table);

 private:
  class Reader;
  struct Value {
    const void* address = nullptr;
    uint64_t key_hash = 0;
    Item* deleted = nullptr;  // Owned.
    std::vector<Reader*> readers;
  };

  KeyspaceState& state_;
  std::map<const void*, Value> pins_;
};

}  // namespace storage
