// Changes the copied keys and functions on the new server, and leaves alone the others that it held
// before (--replace). A failure of the server stops the copy, after which nothing is sent.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "server/transfer/redis/library_codes.h"
#include "tools/copier/report.h"
#include "tools/copier/scratch.h"
#include "tools/copier/target.h"

namespace copier {

// Applies a FUNCTION command that has succeeded elsewhere. Returns an error text, or nothing.
std::string ChangeLibraries(const Words& words, server::LibraryCodes& libraries);

class Keyspace {
 public:
  // `is_shared`: the server held keys, so the names that the copy uses are recorded.
  Keyspace(Target& target, Report& report, bool is_shared)
      : target_(target), report_(report), is_shared_(is_shared) {}

  // These three return no replies once the copy has stopped.
  std::vector<Reply> Write(std::span<const Command> commands);
  std::vector<Reply> Require(const std::vector<KeyCommand>& commands);  // An error stops the copy.
  std::vector<Info> AskMasters();

  void Flush(const SlotSet& slots, std::optional<int> only_database = std::nullopt);
  // Runs SWAPDB, and returns its error. After one, some partitions may be swapped and others not.
  std::string Swap(const Command& command);
  void Scan(int database,
            base::FunctionRef<void(const Words& names)> visit);  // At least once each.
  void InstallLibraries(const server::LibraryCodes& wanted);
  // The first call asks the server for the tags of `key`, and warns if it knows no tags.
  bool TakesTags(const Key& key);

  Target& target() { return target_; }

 private:
  void Claim(std::span<const Command> commands);
  void Tag(std::span<const Command> commands, std::span<Reply> replies);
  void DeleteLibrary(const std::string& name);

  Target& target_;
  Report& report_;
  const bool is_shared_;
  ScratchTable claimed_;
  std::optional<bool> takes_tags_;
  server::LibraryCodes installed_;
};

}  // namespace copier
