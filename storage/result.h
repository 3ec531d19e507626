// The error and result types of storage.
#pragma once

#include <expected>
#include <string>

namespace storage {

enum class Code {
  kNotFound,
  kCorrupt,   // The data read differs from the data written.
  kIo,        // A system call failed. After a write or sync, the contents on disk are unknown.
  kNoSpace,   // ENOSPC or EDQUOT.
  kNoMemory,  // The memory budget has refused.
  kInvalid,   // The input is unusable, such as a file of another node or a newer version.
};

struct Error {
  Code code;
  std::string what;  // For a person: the file, the offset, the system's own message.
  int number = 0;    // The errno, if a Disk or a File reports a failed system call.
};

// std::expected is not [[nodiscard]], and an ignored storage error is a lost write.
template <typename T>
struct [[nodiscard]] Result : std::expected<T, Error> {
  using std::expected<T, Error>::expected;
};
using Status = Result<void>;

}  // namespace storage
