// Combines the replies of a command that ran on several partitions.
#pragma once

#include <span>
#include <string>

#include "server/call/command.h"
#include "server/partition/execution/outcome.h"

namespace server {

// The outcome of a command of which some of the `parts` have failed. If the others have written, it
// says that the command ran in part.
Outcome MergeFailures(const Command& command, std::span<const Outcome> failures, size_t parts);

// Adds up numbers, joins arrays, and picks the first single value that is not null. An error
// replaces the whole reply, as above.
std::string MergeReplies(const Command& command, std::span<const std::string> replies);

}  // namespace server
