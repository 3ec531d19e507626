// The console's only request for data, without I/O.
//
// POST /console/run
//   X-Console: 1           Required. A page of another site cannot set a header without permission.
//   X-Console-User         Percent-encoded, like the password. Without it, the user is `default`.
//   X-Console-Password
//   X-Console-Database     0 if absent.
//   X-Console-Dry-Run: 1   Nothing runs. Each reply is a boolean: whether the user may send it.
//                          A command that lacks its arguments stands for any use of it.
//   The body is a pipeline of commands in the Redis protocol, and may be empty.
//
// The response has one RESP3 reply for each command (see reply_cutter.h), and X-Console-Data with
// the setting http-console-data. The login is not in Authorization, because browsers add that
// header by themselves, and a proxy in front may have its own use for it.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/http/protocol/message.h"
#include "server/http/protocol/target.h"

namespace server::console {

inline constexpr std::string_view kRunPath = "/console/run";
inline constexpr size_t kBodyBytesMax = 1 << 20;
inline constexpr size_t kPipelineMax = 512;

struct RunHead {
  std::optional<http::Credentials> login;
  int database = 0;
  bool is_dry_run = false;
};

// Refuses requests that another site has caused. Uses only the head.
std::expected<RunHead, http::HttpError> ParseRunHead(const http::Request& head);

using Commands = std::vector<std::vector<std::string>>;
std::expected<Commands, http::HttpError> ParseCommands(std::string_view body);

}  // namespace server::console
