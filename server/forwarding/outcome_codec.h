// An outcome as the reply to a forwarded call. This is the only code that knows that encoding.
#pragma once

#include <string>
#include <string_view>

#include "server/partition/outcome.h"

namespace server {

// `has_origin`: the call came with a CallOrigin, so its sender knows the marks of call format 2.
std::string EncodeOutcome(Outcome outcome, bool has_origin);
Outcome DecodeOutcome(std::string_view bytes);

}  // namespace server
