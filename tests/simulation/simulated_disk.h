// An in-memory disk with the storage faults of docs/internals/faults.md. Each file has its visible
// contents (the page cache), its durable contents, and the writes pending between the two.
// Names (creations, renames, removals) are durable at once, as the Disk interface promises.
//
// How a simulator uses it, one disk a node, all from the disk's own seed:
//   disk.faults().sync_errors = 1;        // Conditions: what the next operations meet.
//   disk.faults().no_space_to_create = true;
//   disk.LosePowerAfter(17);              // The 17th change from now is cut off in the middle;
//   if (disk.power_is_off()) {...}        // destroy the node, and drop what it still sent,
//   disk.Crash();                         // then power is back, and what was unsynced is torn.
//   disk.FlipBit(); disk.LoseFile();      // Damage to what is stored, best between two lives.
//   totals += disk.counts();              // What really happened, by kind.
// A killed process (kill -9) needs no call: the kernel's memory lives on. DropCaches() makes it
// forget what a failed sync kept from the platter (fsyncgate). How long an operation takes is the
// business of whoever runs the write jobs; counts().writes and .syncs help to reckon it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "storage/disk/file.h"
#include "tests/simulation/random.h"
#include "tests/simulation/simulated_disk_faults.h"

namespace sim {

class SimulatedDisk : public storage::Disk {
 public:
  explicit SimulatedDisk(uint64_t seed = 1) : random_(seed) {}

  storage::Result<std::unique_ptr<storage::File>> CreatePreallocated(const std::string& path,
                                                                     uint64_t size) override;
  storage::Result<std::unique_ptr<storage::File>> Open(const std::string& path) override;
  storage::Status Remove(const std::string& path) override;
  storage::Status Rename(const std::string& from, const std::string& to) override;
  storage::Status MakeDirectory(const std::string& path) override;
  storage::Result<std::vector<std::string>> List(const std::string& directory) const override;

  // --- Conditions, and what came of them ---
  DiskFaults& faults() { return faults_; }
  const DiskFaultCounts& counts() const { return counts_; }

  // --- Crashes ---
  // Power goes at the `changes`-th change from now (a write, sync, creation, renaming or removal; 1
  // is the next one), which has happened in part, or not, or wholly. Every operation fails from
  // then on, until Crash.
  void LosePowerAfter(uint64_t changes) { power_lasts_ = changes; }
  bool power_is_off() const { return power_is_off_; }
  // Power was lost and is back. Of the writes since each file's last sync an arbitrary part is on
  // the platter, by writes, pages, sectors or bytes; the rest is gone. Files that are open stay
  // usable only to be destroyed. Ends all conditions.
  void Crash();
  void Crash(std::mt19937_64& random);
  // The kernel forgets its memory of what is not to be written any more: what a failed sync dropped
  // is seen no longer.
  void DropCaches();

  // --- Damage to what is stored; the kernel's memory is damaged with it ---
  // Each returns the path of its file, or nothing when there is none to be damaged. Only paths that
  // contain `part` are chosen from.
  //
  // Flips a bit of synced data. Spares the file's newest synced write unless `newest_too`: until
  // something is written after it, a log cannot distinguish damage there from a torn write.
  std::optional<std::string> FlipBit(const std::string& part = "", bool newest_too = false);
  // A sector that was written and synced cannot be read until it is written again. Spares likewise.
  std::optional<std::string> LoseSector(const std::string& part = "");
  std::optional<std::string> LoseFile(const std::string& part = "");
  std::optional<std::string> TruncateFile(const std::string& part = "");  // Somewhere inside.

  // The bytes of a file, to be damaged by hand. Changes count as synced.
  std::string Bytes(const std::string& path) const { return files_.at(path)->live; }
  void SetBytes(const std::string& path, std::string bytes);
  std::vector<std::string> Paths() const;

  // What the next operations return: given the operation ("write", "sync", "create", "read",
  // "rename", "remove") and the path. Empty means: go on. Nothing of what is refused happens.
  using Fault = std::function<std::optional<storage::Error>(std::string_view, const std::string&)>;
  void set_fault(Fault fault) { fault_ = std::move(fault); }

 private:
  class SimulatedFile;

  struct Extent {
    uint64_t begin = 0;
    uint64_t end = 0;
  };
  struct Content {
    std::string live;     // What a reader sees.
    std::string platter;  // What is certain to outlive a crash.
    std::vector<std::pair<uint64_t, std::string>> unsynced;
    std::vector<Extent> newest;  // What the last sync that had anything to do wrote.
    Extent written;              // All that was ever synced lies in here.
    std::vector<Extent> unreadable;
  };
  // How an operation that changes something goes.
  enum class Fate { kFine, kPowerGoes };

  storage::Status Check(std::string_view operation, const std::string& path) const;
  storage::Result<Fate> Begin(std::string_view operation, const std::string& path);
  bool Happens(uint64_t& next, uint32_t ppm);
  storage::Status Write(Content& content, const std::string& path, uint64_t offset,
                        std::string_view bytes);
  storage::Status Sync(Content& content, const std::string& path);
  storage::Result<size_t> Read(const Content& content, const std::string& path, uint64_t offset,
                               char* out, size_t size);
  void Store(Content& content, uint64_t offset, std::string_view bytes);
  void Settle(Content& content, bool all);
  void CrashFile(Content& content, Random& random);

  using Files = std::map<std::string, std::shared_ptr<Content>>;
  Files::iterator Choose(const std::string& part, const std::function<bool(const Content&)>& fits);
  std::optional<uint64_t> ChooseByte(const Content& content, bool newest_too);

  Files files_;
  Fault fault_;
  Random random_;
  DiskFaults faults_;
  DiskFaultCounts counts_;
  uint64_t power_lasts_ = 0;  // Changes; 0 is for ever.
  bool power_is_off_ = false;
};

// Writes into the contents of a file, which grow as needed.
void Overwrite(std::string& target, uint64_t offset, std::string_view bytes);

}  // namespace sim
