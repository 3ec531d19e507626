// Passes an RDB file on as it arrives, and inserts AUX fields after its header. It verifies the
// file's checksum, and ends the output with a new one only if that was right.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/backup/pending_file.h"

namespace backup {

using Fields = std::vector<std::pair<std::string, std::string>>;

class RdbRelay {
 public:
  // `records` are encoded already, and are inserted too.
  RdbRelay(uint64_t size, const Fields& fields, std::string records);

  uint64_t missing() const { return size_ - received_; }
  uint64_t MissingKeys() const;  // At the end; see server::kRdbAuxMissing.
  bool NeedsNewerRedis() const;  // At the end: whether Valkey and Redis 7.2 refuse the file.
  // Takes at most missing() bytes, and returns what is to be written.
  Result<std::string> Pass(std::string_view bytes);

 private:
  const uint64_t size_;
  std::string fields_;   // Encoded.
  std::string header_;   // Held back until it is known to be one.
  std::string tail_;     // The last bytes before the checksum.
  std::string trailer_;  // The source's checksum.
  uint64_t received_ = 0;
  uint64_t input_checksum_ = 0;
  uint64_t output_checksum_ = 0;
};

}  // namespace backup
