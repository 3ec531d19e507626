#include "server/commands/observing/memory_doctor.h"

#include <iterator>

namespace server::commands {
namespace {

constexpr uint64_t kMegabyte = 1 << 20;

// Whether `whole` exceeds `part` both by `factor` and by a significant number of bytes.
bool Exceeds(uint64_t whole, uint64_t part, double factor) {
  return whole > part + 10 * kMegabyte &&
         static_cast<double>(whole) > factor * static_cast<double>(part);
}

}  // namespace

// Thresholds are those of getMemoryDoctorReport in Redis's object.c.
std::string DiagnoseMemory(const MemoryReport& memory) {
  if (memory.allocated < 5 * kMegabyte) {
    return "Less than 5 MB are in use, which is too little for a diagnosis.\n";
  }
  struct Finding {
    bool found;
    std::string_view text;
  };
  const Finding findings[] = {
      {static_cast<double>(memory.peak_allocated) > 1.5 * static_cast<double>(memory.allocated),
       " * Peak memory: the peak was over 1.5 times the present use. The allocator may still hold "
       "those pages for new data. MEMORY PURGE returns them.\n\n"},
      {Exceeds(memory.resident, memory.allocated, 1.4),
       " * High total RSS: the process is over 1.4 times as large as its allocations, because of "
       "an earlier peak or fragmentation.\n\n"},
      {Exceeds(memory.active, memory.allocated, 1.1),
       " * High allocator fragmentation: pages in use exceed allocations by over a tenth. This is "
       "common after many deletions, and new values fill the gaps.\n\n"},
      {Exceeds(memory.mapped, memory.active, 1.1),
       " * High allocator RSS overhead: the allocator holds over a tenth more pages than it uses. "
       "MEMORY PURGE returns them.\n\n"},
      {memory.clients > 0 && memory.client_bytes / memory.clients > 200 * 1024,
       " * Big client buffers: clients take over 200 kB each on average. Look in CLIENT LIST for "
       "slow subscribers, large replies and long pipelines.\n\n"},
  };
  std::string found;
  for (const Finding& finding : findings) {
    if (finding.found) found += finding.text;
  }
  if (found.empty()) {
    return "The use of memory looks normal.\n";
  }
  return "Findings:\n\n" + found;
}

}  // namespace server::commands
