// Divides the keys by the users that may write and read them (docs/internals/compression.md).
//
// A value shrinks more if its dictionary has learned similar text. A user who sees sizes could
// therefore confirm guesses about that text. So a dictionary learns only from keys that begin with
// its name, and a key uses only a dictionary whose name begins with the key's realm.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace storage {

class Realms {
 public:
  enum class Access {
    kWhole,    // A user may write and read all keys that begin with the prefix.
    kPartial,  // A user may write some of them, and perhaps not read all.
  };

  void Add(std::string_view prefix, Access access);
  // The longest prefix of the key that was added, or an empty one. It views the key. Returns
  // nothing if any prefix of the key has partial access: the value must then stay plain.
  std::optional<std::string_view> Of(std::string_view key) const;
  bool operator==(const Realms&) const = default;

 private:
  std::map<std::string, Access, std::less<>> prefixes_;
};

}  // namespace storage
