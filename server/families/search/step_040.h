// The steps of queries in the form of 0.4.0. It expects the extras in a last parameter without a
// name, and one more element in TextCounts::matches.
//
// A query keeps one form in all of its steps. Its node only adds up the counts and passes them on,
// so the leaders alone convert them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/families/search/step.h"

namespace server::search {

std::string EncodeStepFor040(StepRequest request);
// Returns nullopt for any other form. The bytes are untrusted.
std::optional<StepRequest> DecodeStepOf040(std::string_view bytes);
void ConvertCountsFor040(queries::TextCounts& counts);

}  // namespace server::search
