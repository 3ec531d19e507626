// A simulated computer: its clocks, disk, memory and address, and the one process that it runs.
//
// The process is the server's own object code. The other files of this folder answer its calls to
// libuv and to the system (docs/internals/simulator.md).
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "tests/simulation/machine/process.h"
#include "tests/simulation/machine/sim_clock.h"
#include "tests/simulation/machine/world.h"

namespace sim {

class MemoryStore;
class SimulatedDisk;

class Machine {
 public:
  struct Hardware {
    Time sync_min = 100;
    Time sync_max = 3000;
    uint64_t memory_bytes = uint64_t{1} << 30;
    uint64_t container_bytes = 0;      // 0: the process may take all memory.
    uint64_t program_bytes = 8 << 20;  // Stands for code, stacks and RocksDB.
    bool changes_address = false;      // At each start, as a pod does.
  };
  // SimulatedDisk has further ones.
  struct Faults {
    Time disk_delay_max = 0;
    Time disk_stuck_until = 0;
    uint64_t store_error_percent = 0;
    Time cpu_delay_max = 0;  // Threads lose the processor in the middle of their work.
    uint64_t fragmented_bytes = 0;
  };

  Machine(World& world, Seat seat, const Hardware& given);
  virtual ~Machine();

  static Machine& current() { return Process::current()->machine(); }

  // Only the simulator may call these, not the process.
  void Start();
  void Kill();       // kill -9: written data survives in the page cache.
  void LosePower();  // Unsynced writes may be lost, torn or reordered.
  void Shutdown();   // SIGTERM
  void Pause(Time duration);
  void ReplaceDisk();
  void Repair();  // Ends all faults.

  World& world() const { return world_; }
  Seat seat() const { return seat_; }
  uint32_t ip() const { return IpOf(seat_, hardware.changes_address ? incarnation() : 1); }
  bool running() const { return !processes_.empty() && !processes_.back().ended(); }
  bool paused() const { return running() && world_.now() < processes_.back().paused_until; }
  bool at_rest() const { return running() && processes_.back().at_rest(); }
  bool stopping() const { return stopping_; }  // From Shutdown to the next start.
  uint64_t incarnation() const { return processes_.size(); }
  uint64_t boots() const { return boots_; }
  SimClock& clock() { return clock_; }
  const SimClock& clock() const { return clock_; }
  SimulatedDisk& disk() const { return *disk_; }
  MemoryStore& store() const { return *store_; }
  // The memory of the last process. One that exceeds its container is killed, which is a violation.
  uint64_t used_bytes() const { return hardware.program_bytes + processes_.back().heap.bytes(); }
  uint64_t peak_bytes() const {
    return hardware.program_bytes + processes_.back().heap.peak_bytes();
  }
  bool has_disk_fault() const;  // It is slow, full, or about to fail.
  void Note(std::string event) const { world_.journal.Note(seat_, std::move(event)); }

  // For this folder.
  Time SchedulingDelay();
  void OnClockRead();
  void AfterRunning();
  virtual void OnLogged(bool is_error, const std::string& line) = 0;

  Hardware hardware;
  Faults faults;
  bool disk_damaged = false;  // The disk may have lost data.

 private:
  virtual int Main() = 0;
  virtual void OnEnded(std::optional<int> exit_code) = 0;  // No code if it was killed.

  void InstallDisk();
  void DelayDisk();
  void WaitForDisk(bool syncs);
  void End(const std::string& how);

  World& world_;
  const Seat seat_;
  SimClock clock_;
  std::unique_ptr<SimulatedDisk> disk_;
  std::unique_ptr<MemoryStore> store_;
  std::deque<Process> processes_;  // Events still refer to the ended ones.
  uint64_t boots_ = 1;
  Time disk_slow_until_ = 0;
  bool stopping_ = false;
};

}  // namespace sim
