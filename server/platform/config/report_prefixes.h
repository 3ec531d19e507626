// The value of report-prefixes. Each prefix becomes a label of metrics, so both are bounded.
#pragma once

#include "server/platform/config/setting_table.h"

namespace server {

SpecialKind ReportPrefixesValue();

}  // namespace server
