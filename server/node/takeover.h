// Loads Redis's files at the first start of a single server, or the file that `import` names.
//
// Four files in the data directory keep the state:
// - `importing` exists from before node.meta until the data is durable, so a failed start is
//   repeated.
// - `imported` identifies the last file of `import`, so a restart with that option loads nothing.
// - `restored` identifies the last RDB file that has replaced the data, and the save before it.
// - `stopped` identifies the RDB file and the append-only files at an orderly stop. Others at the
//   next start are a restore, or Redis has run here meanwhile.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "server/platform/config/settings.h"
#include "server/transfer/psync/data_loader.h"
#include "storage/disk/file.h"

namespace server {

class Takeover {
 public:
  using OnFatal = std::function<void(const std::string& what)>;

  Takeover(const Settings& settings, OnFatal on_fatal)
      : settings_(settings), on_fatal_(std::move(on_fatal)) {}

  // Chooses the file, before the data directory is opened. Logs the cause if it returns false.
  bool Plan();
  // Makes clients wait for the data, before the shards run.
  void Start(NodeCounters& counters);
  void Tick(NodeCounters& counters, const HostTable& hosts, DataLoader& loader);
  void OnStopped() const;  // Call it after an orderly stop.

 private:
  bool PlanImport();
  bool WasAofChanged() const;
  bool WasDumpReplaced() const;
  bool IsDumpNewerThanSaves() const;
  std::string DumpAndLastSave() const;
  bool MayShareDump() const;
  bool PlanRestore();
  storage::Status ForgetStop() const;
  std::string dump() const { return settings_.dir + "/" + settings_.dbfilename; }
  std::string stop_record() const { return directory_ + "/stopped"; }
  std::string ChooseRedisFile() const;
  void WarnOfIgnoredFiles() const;
  void OnLoaded(NodeCounters& counters, const std::string& error);
  std::string marker() const { return directory_ + "/importing"; }

  const Settings& settings_;
  const OnFatal on_fatal_;
  storage::Disk& disk_ = storage::SystemDisk();
  std::string directory_;
  bool first_start_ = false;
  std::string path_;       // Empty if there is nothing to load.
  std::string identity_;   // The contents of `imported`.
  bool restores_ = false;  // The file is to replace this server's data.
  bool started_ = false;
};

}  // namespace server
