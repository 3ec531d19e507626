// The values of the settings that list names of keys. The lists and the names are bounded.
#pragma once

#include "server/platform/config/setting_table.h"

namespace server {

SpecialKind ReportPrefixesValue();
SpecialKind KeepTogetherValue();

}  // namespace server
