// Settings of the process and of its clients whose values have a syntax of their own. Words and
// errors are those of Redis 7.0.
#pragma once

#include "server/platform/config/setting_table.h"

namespace server {

inline constexpr int64_t kThreadsMax = 128;
inline constexpr int64_t kAutomaticThreads = 0;  // Config::Load replaces it with a number.
template <int64_t Settings::*kField>
SpecialKind ThreadsValue();  // threads auto, or a number

template <ShutdownOptions Settings::*kField>
SpecialKind ShutdownValue();  // shutdown-on-sigterm nosave now
template <std::string Settings::*kField>
SpecialKind CpuListValue();            // server_cpulist 0,2-4,8-15:2
EnumKind OomScoreAdjValue();           // oom-score-adj no|yes|relative|absolute
SpecialKind OomScoreAdjValuesValue();  // oom-score-adj-values 0 200 800
SpecialKind SourceAddressValue();      // bind-source-addr, an IP address
SpecialKind MaxmemoryClientsValue();   // maxmemory-clients 1gb, or 5%
SpecialKind MaxmemoryProcessValue();   // maxmemory-process 1gb, or 90%
SpecialKind MaxmemoryWorkValue();      // maxmemory-work 200mb, or 20%
SpecialKind RenamedCommandsValue();    // rename-command config "", once for each command

}  // namespace server
