// Combines the replies of a command that ran on several partitions.
#pragma once

#include <span>
#include <string>

#include "server/call/command.h"

namespace server {

// Adds up numbers, joins arrays, and picks the first single value that is not null. An error
// replaces the whole reply. If other parts have written, it says that the command ran in part.
std::string MergeReplies(const Command& command, std::span<const std::string> replies);

}  // namespace server
