// The letters of notify-keyspace-events, which select event classes and channels
// (https://redis.io/docs/latest/develop/pubsub/keyspace-notifications/).
#pragma once

#include <cstdint>
#include <string>

#include "server/platform/config/setting_table.h"

namespace server {

// The lower bits are the classes of KeyEvent.
inline constexpr int64_t kNotifyModules = 1 << 11;   // d: the last of those classes.
inline constexpr int64_t kNotifyKeyspace = 1 << 12;  // K: __keyspace@0__:key
inline constexpr int64_t kNotifyKeyevent = 1 << 13;  // E: __keyevent@0__:event
inline constexpr int64_t kNotifyClasses = kNotifyKeyspace - 1;

SpecialKind NotifyEventsValue();
// As in Redis, CONFIG GET omits 'n' beside 'A', which does not include it. This omits nothing.
std::string FormatAllEvents(const Settings& settings);

}  // namespace server
