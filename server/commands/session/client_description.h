// Describes a connection for CLIENT LIST and CLIENT INFO.
#pragma once

#include <cstdint>
#include <string>

#include "server/api/session.h"

namespace server::commands {

std::string FlagLetters(const Session& session);

// Appends a line without its line break. It has the fields of Redis 8.8, and Valkey's `capa` if
// that is set. Fields without a counterpart here are 0.
void DescribeClient(const Session& session, int64_t now_ms, std::string& out);

}  // namespace server::commands
