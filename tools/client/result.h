// The error and result types of the client.
#pragma once

#include <expected>
#include <string>
#include <utility>

namespace client {

enum class Code {
  kInvalid,      // A wrong address, option or certificate file. Trying again does not help.
  kUnreachable,  // There is no connection, so nothing was sent.
  kLost,         // The connection broke or spoke another protocol. Sent commands may have run.
  kTimeout,      // The server stayed silent for too long. Sent commands may still run.
  kRefused,      // An error reply. `what` is its text, such as "WRONGPASS invalid ...".
};

struct Error {
  Code code;
  std::string what;  // For a person. It may contain any bytes that the server sent.
};

template <typename T>
struct [[nodiscard]] Result : std::expected<T, Error> {
  using std::expected<T, Error>::expected;
};
using Status = Result<void>;

inline std::unexpected<Error> Fail(Code code, std::string what) {
  return std::unexpected(Error{code, std::move(what)});
}

}  // namespace client
