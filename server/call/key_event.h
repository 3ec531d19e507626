// Events for keyspace notifications. Names and classes are those of Redis
// (https://redis.io/docs/latest/develop/pubsub/keyspace-notifications/).
#pragma once

#include <cstdint>
#include <string_view>

namespace server {

// Classes of notify-keyspace-events, with their letters there.
enum class KeyEvent : uint16_t {
  kGeneric = 1 << 0,    // g: DEL, EXPIRE, RENAME ...
  kString = 1 << 1,     // $
  kList = 1 << 2,       // l
  kSet = 1 << 3,        // s
  kHash = 1 << 4,       // h
  kSortedSet = 1 << 5,  // z
  kExpired = 1 << 6,    // x
  kEvicted = 1 << 7,    // e
  kStream = 1 << 8,     // t
  kKeyMiss = 1 << 9,    // m: a read found no key.
  kNew = 1 << 10,       // n: a key was added.
  kModule = 1 << 11,    // d: the commands of families.
};

// Collects events while a command runs, and publishes them once it is committed.
class KeyEvents {
 public:
  virtual ~KeyEvents() = default;
  virtual void OnKeyEvent(KeyEvent kind, std::string_view event, int database,
                          std::string_view key) = 0;
};

}  // namespace server
