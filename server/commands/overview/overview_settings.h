// A node's part of CONFIG DESCRIBE and CONFIG SETNODE.
#pragma once

#include <string>

#include "server/commands/overview/ask_nodes.h"

namespace server::overview {

std::string ListSettingValues(const Settings& settings);  // Packed.
void SetHere(Services& services, const Question& question, const OnAnswer& done);

}  // namespace server::overview
