// Why a command of loomcache-admin has failed. `main` prints it, and exits with the kind's value.
#pragma once

#include <expected>
#include <string>
#include <utility>

namespace administration {

struct Failure {
  enum class Kind { kFailed = 1, kUsage = 2, kUnreachable = 3, kTimeout = 4 };

  Kind kind = Kind::kFailed;
  std::string message;
};

template <typename T>
struct [[nodiscard]] Result : std::expected<T, Failure> {
  using std::expected<T, Failure>::expected;
};
using Status = Result<void>;

inline std::unexpected<Failure> Fail(std::string message,
                                     Failure::Kind kind = Failure::Kind::kFailed) {
  return std::unexpected(Failure{kind, std::move(message)});
}

}  // namespace administration
