// Reads values from their files. Values that lie close together share one read from the disk.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "storage/tier/value_file.h"

namespace storage {

// Takes a value in pieces, on the thread that reads it. This class itself discards them.
class ValueSink {
 public:
  virtual ~ValueSink() = default;
  virtual Status Add(std::string_view /*piece*/) { return {}; }
  virtual Status Finish() { return {}; }
};

// One value on its way into memory. Everybody who needs it shares this, and it is freed with the
// last of them.
struct ValueRead {
  std::shared_ptr<ValueFile> file;
  Location location;
  Result<std::string> value = {};  // As EncodeValue writes it, without deadline and note.
  bool has_arrived = false;        // Only the keyspace's thread uses it, and `value` from then on.
  std::unique_ptr<ValueSink> sink = nullptr;  // Only with blocks. `value` then stays empty.
};

// Sets their values. Any thread may call it.
void ReadValues(std::span<const std::shared_ptr<ValueRead>> reads);

// Reads records in the order of a checkpoint's rows. Each file was written in that order, so it
// keeps a window into each.
class ValueCursor {
 public:
  explicit ValueCursor(size_t files);
  // For a record without blocks. The result is checked, and valid until the next call.
  Result<std::string_view> RecordAt(ValueFile& file, const Location& location);

 private:
  struct Window {
    uint64_t offset = 0;
    std::string bytes;
  };

  const size_t window_bytes_;
  std::map<uint32_t, Window> windows_;
  std::string single_;  // A record that was read by itself.
};

}  // namespace storage
