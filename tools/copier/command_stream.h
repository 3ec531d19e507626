// Turns the commands of a replication stream or an append-only file into those for the new server:
// one for each key where that is possible, with absolute deadlines, and without conditions. It
// holds the commands of a transaction back until its EXEC. It does no I/O.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "resp/parser.h"
#include "tools/copier/command.h"

namespace copier {

class CommandStream {
 public:
  explicit CommandStream(int64_t offset = 0, int database = 0)
      : database_(database), received_(offset), parsed_(offset), complete_(offset) {}

  // Both append to `out`, and return false if the command at parsed() is malformed. Times to live
  // count from `now_ms`. The bytes may be cut anywhere.
  bool Feed(std::string_view bytes, int64_t now_ms, std::vector<Command>& out);
  bool Take(client::Words words, int64_t start, int64_t end, int64_t now_ms,
            std::vector<Command>& out);

  int database() const { return database_; }
  bool in_transaction() const { return in_transaction_; }
  int64_t received() const { return received_; }  // The end of all fed bytes.
  int64_t parsed() const { return parsed_; }      // The end of the last whole command.
  int64_t complete() const { return complete_; }  // The same, without an open transaction.

 private:
  resp::Parser parser_{{.bulk_bytes_max = int64_t{4} << 30}};
  int database_;
  int64_t received_;
  int64_t parsed_;
  int64_t complete_;
  bool in_transaction_ = false;
  std::vector<Command> queued_;
};

}  // namespace copier
