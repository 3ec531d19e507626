// Commands that read and edit the registry in the control group's keyspace. Pass them to
// PartitionHost::Submit on the host of kControlGroup.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "server/partition/execution/deferred.h"

namespace server {

inline constexpr std::string_view kRegistryKey = "registry";

// Reads this replica's committed registry. The text is empty if the group stores none yet, which
// means revision 1. It is nullopt if the replica cannot be read now.
Deferred ReadRegistry(std::function<void(std::optional<std::string> text)> done);

// Replaces the registry of revision `expected` with `text`. Calls `done(true)` once that is
// committed. After `done(false)` the outcome is unknown, and the caller must read again.
Deferred EditRegistry(uint64_t expected, std::string text, std::function<void(bool ok)> done);

}  // namespace server
