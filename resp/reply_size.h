// Finds the end of a RESP2 or RESP3 reply.
#pragma once

#include <cstddef>
#include <string_view>

namespace resp {

// Returns the size of the first reply, including nested ones. `replies` must be this server's own
// output: complete and well formed.
size_t ReplySize(std::string_view replies);

}  // namespace resp
