// Rewrites a text for HIGHLIGHT and SUMMARIZE.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "server/families/search/queries/extras.h"
#include "server/families/search/queries/schema.h"

namespace server::queries {

// `found` has the words that match, in lower case. Either option may be null.
Result<std::string> Excerpt(std::string_view text, const std::set<std::string_view>& found,
                            const Highlight* highlight, const Summary* summary,
                            base::FunctionRef<bool(size_t bytes)> may_allocate);

}  // namespace server::queries
