// An in-memory disk with the storage faults of tests/faults.md. Each file has its visible
// contents (the page cache), its durable contents, and the writes pending between the two.
// Names (creations, renames, removals) are durable at once, as the Disk interface promises.
// Creating a file also makes its directories, and a missing directory lists as empty. Paths are
// compared as they are spelled. The times of files count changes, so only their order has meaning.
//
// A simulator uses one disk per node. All randomness comes from the disk's own seed:
//   disk.faults().sync_errors = 1;        // The next sync fails.
//   disk.faults().no_space_to_create = true;
//   disk.LosePowerAfter(17);              // The 17th change from now is interrupted.
//   if (disk.power_is_off()) {...}        // Destroy the node and drop its last messages.
//   disk.Crash();                         // Power returns. Unsynced writes are torn.
//   disk.FlipBit(); disk.LoseFile();      // Corrupt data, ideally while the node is down.
//   totals += disk.counts();              // Count the injected faults by kind.
// A killed process (kill -9) needs no call, because the page cache survives. DropCaches() discards
// data that a failed sync left unwritten (fsyncgate). The caller simulates latency, and can base it
// on counts().writes and counts().syncs.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "storage/disk/file.h"
#include "tests/simulation/random.h"
#include "tests/simulation/simulated_disk_bytes.h"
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
  storage::Result<storage::PathFacts> Describe(const std::string& path) const override;
  // A terabyte, all of it free. None is free while faults().no_space_to_create is set.
  storage::Result<storage::DiskSpace> Space(const std::string& path) const override;
  // Always succeeds, and leaves no file.
  storage::Result<std::unique_ptr<storage::File>> Lock(const std::string& path) override;
  storage::Status Link(const std::string& from, const std::string& to) override;
  storage::Status Truncate(const std::string& path, uint64_t size) override;
  void MakePrivate(const std::string&, IfAbsent) override {}  // There are no other users.

  // The faults to inject, and the counts of injected faults.
  DiskFaults& faults() { return faults_; }
  const DiskFaultCounts& counts() const { return counts_; }

  // Cuts the power during the `changes`-th write, sync, creation, rename or removal from now; 1 is
  // the next. That operation takes effect fully, partly or not at all. All later ones fail until
  // Crash.
  void LosePowerAfter(uint64_t changes) { power_lasts_ = changes; }
  bool power_is_off() const { return power_is_off_; }
  // Simulates a power cycle. An arbitrary subset of each file's unsynced writes, pages, sectors or
  // bytes survives. Open files may only be destroyed afterwards. It clears all faults.
  void Crash();
  void Crash(std::mt19937_64& random);
  // Drops clean pages from the page cache, so data that a failed sync lost is no longer visible.
  void DropCaches();

  // The following functions damage stored data and its cached copy. Each picks a file whose path
  // contains `part` and returns the path, or nullopt if there is no candidate.
  //
  // Flips a bit of synced data. Spares the file's newest synced write unless `newest_too`: until
  // something is written after it, a log cannot distinguish damage there from a torn write.
  std::optional<std::string> FlipBit(const std::string& part = "", bool newest_too = false);
  // Makes a synced sector unreadable until it is rewritten. It also spares the newest synced write.
  std::optional<std::string> LoseSector(const std::string& part = "");
  std::optional<std::string> LoseFile(const std::string& part = "");
  std::optional<std::string> TruncateFile(const std::string& part = "");  // Somewhere inside.

  // The bytes of a file, to be damaged by hand. Changes count as synced.
  std::string Bytes(const std::string& path) const;
  void SetBytes(const std::string& path, const std::string& bytes);
  std::vector<std::string> Paths() const;

  // Injects an error, given the operation ("write", "sync", "create", "read", "rename", "remove")
  // and the path. Nullopt lets it proceed. A refused operation has no effect.
  using Fault = std::function<std::optional<storage::Error>(std::string_view, const std::string&)>;
  void set_fault(Fault fault) { fault_ = std::move(fault); }

 private:
  class SimulatedFile;

  struct Extent {
    uint64_t begin = 0;
    uint64_t end = 0;
  };
  struct Content {
    SparseBytes live;     // The contents that readers see.
    SparseBytes platter;  // The durable contents.
    std::vector<std::pair<uint64_t, std::string>> unsynced;
    std::vector<Extent> newest;  // The extents of the last non-empty sync.
    Extent written;              // Covers all data that was ever synced.
    std::vector<Extent> unreadable;
    uint64_t inode = 0;
    uint64_t modified = 0;  // The value of changes_ at the last write.
  };
  // The outcome of a modifying operation.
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
  void AddParents(const std::string& path);
  std::vector<std::string> NamesIn(const std::string& directory) const;
  storage::Status RenameDirectory(const std::string& from, const std::string& to);
  void Settle(Content& content, bool all);
  void CrashFile(Content& content, Random& random);

  using Files = std::map<std::string, std::shared_ptr<Content>>;
  Files::iterator Choose(const std::string& part, const std::function<bool(const Content&)>& fits);
  std::optional<uint64_t> ChooseByte(const Content& content, bool newest_too);

  Files files_;
  std::set<std::string> directories_ = {".", "/"};
  uint64_t changes_ = 0;
  Fault fault_;
  Random random_;
  DiskFaults faults_;
  DiskFaultCounts counts_;
  uint64_t power_lasts_ = 0;  // Changes until power fails. 0: never.
  bool power_is_off_ = false;
};

}  // namespace sim
