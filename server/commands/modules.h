// Shows the families as the modules of Redis, because libraries look for those.
#pragma once

#include <vector>

#include "resp/writer.h"
#include "server/call/family.h"

namespace server::commands {

std::vector<const Family*> OneFamilyOfEachModule();
void ReplyModules(resp::Writer& reply);  // For MODULE LIST and HELLO.

}  // namespace server::commands
