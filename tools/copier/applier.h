// Applies one master's snapshot and stream to the new server.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "server/transfer/redis/indexes/source_indexes.h"
#include "tools/copier/deadlines.h"
#include "tools/copier/keyspace.h"
#include "tools/copier/repairs.h"
#include "tools/copier/source.h"

namespace copier {

// What all parts of a copy from a running server work with.
struct Sides {
  Source& source;
  Keyspace& keyspace;
  Report& report;
};

class Applier {
 public:
  Applier(const Sides& sides, SlotSet slots)
      : source_(sides.source),
        keyspace_(sides.keyspace),
        report_(sides.report),
        slots_(std::move(slots)) {}

  void Flush(std::optional<int> database = std::nullopt);
  // Returns the database in which the stream starts.
  int Load(const ScratchFile& snapshot, const std::string& name);
  void Apply(std::vector<Command> commands, const Address& master, bool is_lagging);
  // Keys stay doubtful while the master is unavailable, or has another history than the stream.
  void Repair(const Address& master, const std::string& replication_id);
  // Redis does not replicate all of a consumer group: idle consumers, repeated deliveries and, in
  // 7.0, the number of entries read are missing. So streams are read again at the end, like failed
  // keys. Clients wait for the end, so streams beyond a budget stay as on a replica of Redis.
  void DoubtAtEnd(const Address& master);

  Repairs& repairs() { return repairs_; }
  const server::LibraryCodes& libraries() const { return libraries_; }
  const server::SourceIndexes& indexes() const { return indexes_; }
  const std::string& diverged() const { return diverged_; }  // Why only a new snapshot can help.

 private:
  void Replace(const std::vector<Command>& commands);
  bool Admits(const Command& command, bool is_lagging);
  void Write(std::vector<Command>& commands, const Address& master);
  void AskForKeys(Command& command, const Address& master);
  void ApplyWithoutKeys(const Command& command);
  void Swap(const Command& command);
  void Record(const Command& command);
  void DoubtFailedKeys();
  void ReportUnknown(const Command& command);

  Source& source_;
  Keyspace& keyspace_;
  Report& report_;
  const SlotSet slots_;
  Repairs repairs_;
  Deadlines deadlines_;
  std::set<Key> streams_;
  server::LibraryCodes libraries_;
  server::SourceIndexes indexes_;
  std::string diverged_;
};

}  // namespace copier
