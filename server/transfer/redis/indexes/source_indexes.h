// The search indexes of a file or master, as its records and commands define them. All words are
// untrusted. A definition that FT.CREATE refuses is noted, and never keeps the keys from arriving.
//
// Redis's records and commands become FT.CREATE and its relatives, so the ordinary parser alone
// decides what is supported.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/transfer/redis/defining_commands.h"

namespace server {

// Whether a command of an append-only file or a replication stream is for SourceIndexes::Apply.
// The commands of suggestions are not: they change keys.
bool ChangesIndexes(std::string_view name);
bool FlushesIndexes(const Command& command, int database);

// Whether the words can follow SCHEMA ADD. Otherwise they might be options of the last old field.
bool AreWholeFields(std::span<const std::string> words);

class SourceIndexes {
 public:
  SourceIndexes() = default;
  // A replica refuses TEMPORARY indexes. It could miss their end, and delete keys once promoted.
  SourceIndexes(DefinitionSet present, bool for_replica)
      : all_(std::move(present)), for_replica_(for_replica) {}

  void Define(std::span<const std::string> command);  // One of DefiningCommands.
  // Takes a command as Redis logs it, or FLUSHALL. A sequence of them may be repeated, as after a
  // crash. None deletes keys, because Redis logs those deletions too.
  void Apply(std::vector<std::string> command);
  void Flush();
  // The note lasts until an index of that name is dropped.
  void Refuse(const std::string& name, std::string why);

  const DefinitionSet& all() const { return all_; }
  DefiningCommands Commands() const { return ExportDefinitions(all_); }
  bool Mentions(const std::string& name) const;  // It is defined or refused.
  // Each text names its subject.
  const std::multimap<std::string, std::string>& refusals() const { return refusals_; }
  void AddWarnings(std::vector<std::string>& warnings) const;

 private:
  void Alter(std::span<const std::string> command);
  void Drop(const std::string& name);

  DefinitionSet all_;
  bool for_replica_ = false;
  std::multimap<std::string, std::string> refusals_;
};

}  // namespace server
