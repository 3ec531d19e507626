// The simulator replaces this file, so it defines nothing else.
#include "server/call/ticks.h"

#include "base/clock.h"

namespace server {

uint64_t ReadTicks() {
#ifdef __x86_64__
  return __builtin_ia32_rdtsc();
#else
  return base::ReadAwakeNs();
#endif
}

}  // namespace server
