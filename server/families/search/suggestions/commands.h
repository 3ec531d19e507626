// The handlers of FT.SUGADD and its relatives. Their rows are with the other FT.* commands.
#pragma once

#include "server/call/family.h"

namespace server::suggestions {

void Add(Call& call);
void Get(Call& call);
void Delete(Call& call);
void Length(Call& call);

}  // namespace server::suggestions
