// The file that a restore loads, after all of it has been checked.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "server/call/family.h"
#include "storage/disk/file.h"
#include "tools/backup/rdb_relay.h"
#include "tools/backup/subcommands.h"

namespace backup {

struct SourceFile {
  std::string title;  // Names the file for a person.
  std::unique_ptr<storage::File> file;
  uint64_t keys = 0;
  int last_database = 0;
  size_t largest_value_bytes = 0;
  size_t largest_unstaged_bytes = 0;  // The same without the values that can be sent in pieces.
  uint64_t value_bytes = 0;           // All payloads.
  uint64_t memory_bytes = 0;          // An estimate for one copy of the keys that have not expired.
  uint64_t movable_bytes = 0;         // The part of that which tiering can move to disk.
  uint64_t movable_saved_bytes = 0;   // Estimates of what compression saves of that part,
  uint64_t fixed_saved_bytes = 0;     // and of the rest.
  std::string last_key;
  bool has_tags = false;
  std::vector<std::string> libraries;
  server::DefiningCommands definitions;  // Of search indexes and aliases.
  Fields fields;                         // The users and settings.
  std::vector<std::string> warnings;
};

// Refuses a file that is damaged, or that holds only a part of a cluster.
Result<SourceFile> OpenSourceFile(const Location& location, administration::Context& context);
// Writes the moment of a continuous backup to the path of --output, and says so.
Status WriteOutputFile(const Location& location, administration::Context& context);

}  // namespace backup
