// The commands of loomcache-admin that say who did what, and who causes load.
#pragma once

#include <span>

#include "tools/administration/frame/subcommand.h"

namespace administration {

std::span<const Subcommand> ActivityCommands();

}  // namespace administration
