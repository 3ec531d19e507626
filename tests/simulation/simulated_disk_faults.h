// The faults that a simulated disk can inject, and their counts.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace sim {

// Faults for upcoming operations. They can be changed at any time, and a crash clears them.
struct DiskFaults {
  static constexpr uint64_t kForEver = UINT64_MAX;

  // The numbers of upcoming writes, syncs and reads that fail with EIO. Each counts down.
  //
  // A failed write stores an arbitrary prefix. A failed sync makes an arbitrary part of the
  // unsynced writes durable. The rest stays readable and later syncs succeed, but a crash loses it
  // (fsyncgate).
  uint64_t write_errors = 0;
  uint64_t sync_errors = 0;
  uint64_t read_errors = 0;
  std::string unreadable_path = {};  // Reads fail in the files whose path contains this.
                                     // Additional random failures, in parts per million.
  uint32_t write_error_ppm = 0;
  uint32_t sync_error_ppm = 0;
  uint32_t read_error_ppm = 0;
  uint32_t read_flip_ppm = 0;  // Flips a bit in the returned data only.
  // ENOSPC, while true. A file that could not be created is not there.
  bool no_space_to_create = false;
  bool no_space_to_write = false;  // As on a file system that copies on write.
};

// Counts injected faults by kind. The counts add up across disks and restarts.
struct DiskFaultCounts {
  uint64_t writes = 0;  // These three are work, not faults.
  uint64_t syncs = 0;
  uint64_t bytes_written = 0;

  uint64_t power_losses = 0;      // Calls of Crash.
  uint64_t cut_changes = 0;       // Power went in the middle of a change.
  uint64_t writes_lost = 0;       // Unsynced writes that a crash lost entirely.
  uint64_t writes_torn = 0;       // Unsynced writes that survived in part.
  uint64_t writes_reordered = 0;  // Writes that survived while an earlier one to the file did not.
  uint64_t bits_flipped = 0;      // At rest.
  uint64_t reads_flipped = 0;
  uint64_t sectors_lost = 0;
  uint64_t files_lost = 0;
  uint64_t files_truncated = 0;
  uint64_t no_space = 0;  // Operations refused.
  uint64_t write_errors = 0;
  uint64_t sync_errors = 0;
  uint64_t syncs_dropped = 0;  // Failed syncs that lost data which stays readable.
  uint64_t read_errors = 0;

  // The faults with their names, for a report.
  std::array<std::pair<std::string_view, uint64_t>, 15> ByName() const {
    return {{{"power lost", power_losses},
             {"change cut off", cut_changes},
             {"unsynced write lost", writes_lost},
             {"unsynced write torn", writes_torn},
             {"unsynced writes reordered", writes_reordered},
             {"bit flipped at rest", bits_flipped},
             {"bit flipped on read", reads_flipped},
             {"sector lost", sectors_lost},
             {"file lost", files_lost},
             {"file truncated", files_truncated},
             {"no space", no_space},
             {"write error", write_errors},
             {"sync error", sync_errors},
             {"sync error that dropped data", syncs_dropped},
             {"read error", read_errors}}};
  }

  DiskFaultCounts& operator+=(const DiskFaultCounts& other) {
    writes += other.writes;
    syncs += other.syncs;
    bytes_written += other.bytes_written;
    power_losses += other.power_losses;
    cut_changes += other.cut_changes;
    writes_lost += other.writes_lost;
    writes_torn += other.writes_torn;
    writes_reordered += other.writes_reordered;
    bits_flipped += other.bits_flipped;
    reads_flipped += other.reads_flipped;
    sectors_lost += other.sectors_lost;
    files_lost += other.files_lost;
    files_truncated += other.files_truncated;
    no_space += other.no_space;
    write_errors += other.write_errors;
    sync_errors += other.sync_errors;
    syncs_dropped += other.syncs_dropped;
    read_errors += other.read_errors;
    return *this;
  }
};

}  // namespace sim
