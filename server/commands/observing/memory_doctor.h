// The report of MEMORY DOCTOR.
#pragma once

#include <string>

#include "server/commands/observing/memory_report.h"

namespace server::commands {

std::string DiagnoseMemory(const MemoryReport& memory);

}  // namespace server::commands
