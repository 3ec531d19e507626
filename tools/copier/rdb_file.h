// Reads an RDB file with the server's own code, and turns its keys into payloads for RESTORE.
// Memory use depends on the largest value, not on the file.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "server/transfer/redis/indexes/source_indexes.h"
#include "server/transfer/redis/library_codes.h"
#include "storage/disk/file.h"
#include "tools/copier/command.h"

namespace server {
class FileInput;
}

namespace copier {

class Report;

struct RdbKey {
  int database = 0;
  std::string name;
  int64_t expire_at_ms = 0;  // Unix time, or 0 for none. It may have passed.
  std::vector<std::string> tags;
  std::string payload;  // As from DUMP.
  client::Words usage;  // The option IDLETIME or FREQ of RESTORE, if the file has one.
  uint64_t offset = 0;  // In the file.
};

// Each function may be empty. An error ends the reading, and is returned unchanged.
struct RdbVisitor {
  std::function<storage::Status(std::string_view name, std::string_view value)> aux = {};
  std::function<storage::Status(std::string_view code)> library = {};
  std::function<storage::Status(RdbKey& key)> key = {};  // It may move from the key.
  server::SourceIndexes* indexes = nullptr;              // If set, it gets the file's definitions.
  bool refuses_other_modules = false;                    // Otherwise their keys are visited too.
};

struct RdbSummary {
  uint64_t keys = 0;  // Including expired ones.
  uint64_t size = 0;  // Up to the end of the checksum. Other bytes may follow.
  std::string slots;  // Empty unless the file says that it holds only these slots.
  std::vector<std::string> warnings;
};

// The checksum is the last thing in a file, so read it once without `key` before writing anything.
// That checks the structure; only a server checks the contents of all values. An error names the
// offset and the key, but not the file.
storage::Result<RdbSummary> ReadRdb(const storage::File& file, const RdbVisitor& visitor = {});
// The same with an input of that file, from which the caller can then read on.
storage::Result<RdbSummary> ReadRdb(const storage::File& file, server::FileInput& input,
                                    const RdbVisitor& visitor);

// Returns a visitor that adds a RESTORE for each key, until the copy has stopped.
RdbVisitor RestoreInto(Batcher& batcher, server::LibraryCodes& libraries, Report& report);

// RESTORE ... REPLACE ABSTTL, which may run twice. Moves the payload out of the key.
Command TakeRestoreCommand(RdbKey& key);

}  // namespace copier
