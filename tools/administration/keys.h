// The commands of loomcache-admin that change all keys of a pattern.
#pragma once

#include <span>

#include "tools/administration/frame/subcommand.h"

namespace administration {

std::span<const Subcommand> KeyCommands();

}  // namespace administration
