// How a family's handler finds and creates its values.
#pragma once

#include <memory>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/family.h"
#include "storage/types/family_value.h"

namespace server {

// Like Call::FindHash, for a class with a static `kType`. Change it within a server::Change.
template <typename Value>
Call::Found<Value> FindValue(Call& call, const storage::HashedKey& key,
                             std::string_view wrong_type_error = commands::kWrongType) {
  storage::Item* item = call.Find(key);
  if (item == nullptr) return {};
  if (item->type() != storage::Type::kFamily || &item->family().type() != &Value::kType) {
    call.reply.Error(wrong_type_error);
    return {.ok = false};
  }
  return {.item = item, .value = static_cast<Value*>(&item->family())};
}

// Stores the value under a key that does not exist. If the cluster has not adopted the family yet,
// it replies with an error instead and clears `ok`.
template <typename Value>
Call::Found<Value> CreateValue(Call& call, const storage::HashedKey& key,
                               std::unique_ptr<Value> value) {
  Value* created = value.release();
  storage::Item* item = storage::ItemFactory::NewFamily(key.key, created, storage::kNoExpiry);
  return {.item = call.db().Insert(key, item), .value = created};
}

}  // namespace server
