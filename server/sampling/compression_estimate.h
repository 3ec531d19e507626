// What the keys of each prefix take with compression, from a sample. Compressed values count as
// they are, and plain ones as a quick trial suggests.
#pragma once

#include <vector>

#include "server/sampling/key_report.h"
#include "server/sampling/key_survey.h"
#include "server/sampling/prefix_counts.h"

namespace server {

// It takes a few milliseconds for each of the largest prefixes.
std::vector<Tally> EstimateCompression(KeySurvey& survey, const PrefixCounts& prefixes,
                                       int64_t now_ms);

}  // namespace server
