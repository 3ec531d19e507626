// Change a key's note and log that. See Database::Annotate and Database::Hide.
#pragma once

#include <string>
#include <string_view>

#include "server/call/call.h"
#include "storage/keyspace/note.h"

namespace server {

inline storage::Item* Annotate(Call& call, storage::Item* item, const storage::HashedKey& key,
                               const storage::Note& note) {
  call.LogEffect({"cache.note", key.key, note.Encode()});
  return call.db().Annotate(item, key, note);
}

inline storage::Item* Hide(Call& call, int database, const storage::HashedKey& key,
                           const storage::Note& note) {
  const std::string encoded = note.Encode();
  const std::string_view effect[] = {"cache.hide", key.key, encoded};
  call.LogEffectIn(database, effect);
  return call.db(database).Hide(key, note);
}

}  // namespace server
