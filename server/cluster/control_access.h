// The registry as the control group's keyspace holds it: commands to read and to edit it, for
// PartitionHost::Submit on the host of kControlGroup.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "server/partition/deferred.h"

namespace server {

inline constexpr std::string_view kRegistryKey = "registry";

// The committed document, as this replica knows it; empty if the group holds none yet, so that
// revision 1 is in force; nullopt if it cannot be read here now.
Deferred ReadRegistry(std::function<void(std::optional<std::string> text)> done);

// Puts `text` in the place of the registry of revision `expected`. `done(true)` once that is
// committed; with false it may or may not be: read again.
Deferred EditRegistry(uint64_t expected, std::string text, std::function<void(bool ok)> done);

}  // namespace server
