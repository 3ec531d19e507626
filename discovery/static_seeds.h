// Peers from a fixed list: the setting `seeds` under `discovery static`.
#pragma once

#include <expected>
#include <string_view>
#include <vector>

#include "discovery/endpoint.h"

namespace discovery {

// Parses "host:port,host:port,[v6]:port". Ignores spaces around entries, and accepts an empty list.
// Refuses duplicates, which can only be mistakes.
std::expected<std::vector<Endpoint>, Error> ParseSeeds(std::string_view text);

// Reads one "host:port" or "[v6]:port".
std::expected<Endpoint, Error> ParseEndpoint(std::string_view text);

// The inverse of ParseEndpoint. Puts brackets around a host that contains a colon.
std::string ToString(const Endpoint& endpoint);

}  // namespace discovery
