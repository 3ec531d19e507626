// Asks the members in `cluster-join` for admission, on their ports for clients. It blocks, because
// the answer decides settings that are fixed at the start.
#pragma once

#include <expected>
#include <string>

#include "server/node/join_terms.h"
#include "server/platform/config/settings.h"

namespace server {

// Waits up to a minute for a member that can answer. JoinTerms::members then includes that member.
// Returns the reason for a refusal at once.
std::expected<JoinTerms, std::string> AskToJoin(const Settings& settings);

}  // namespace server
