// A node's part of OVERVIEW AUDIT.
#pragma once

#include <string>

#include "server/commands/overview/overview_api.h"

namespace server::overview {

std::string ListAuditEntries(const Services& services, const Question& question);  // Packed.
void TakeAuditEntries(Services& services, const Question& question);

}  // namespace server::overview
