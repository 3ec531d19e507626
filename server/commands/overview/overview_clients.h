// A node's part of OVERVIEW CLIENTS and CLIENT CLOSE.
#pragma once

#include "server/commands/overview/ask_nodes.h"

namespace server::overview {

void ListBusiestClients(Services& services, const Question& question, const OnAnswer& done);
void CloseClientHere(Services& services, const Question& question, const OnAnswer& done);

}  // namespace server::overview
