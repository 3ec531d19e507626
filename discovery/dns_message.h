// Parses a DNS response (RFC 1035) to an SRV query (RFC 2782). The input is untrusted, and a
// malformed message yields kFailed.
#pragma once

#include <cstdint>
#include <span>

#include "discovery/resolver.h"

namespace discovery {

// Returns the distinct records of the answer section, in order. Targets are in lower case, without
// the trailing dot. The TTL is the lowest in the answer, including CNAME records.
SrvAnswer ReadSrvAnswer(std::span<const uint8_t> message);

}  // namespace discovery
