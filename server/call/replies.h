// Replies that several families of session commands share.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/ascii.h"
#include "resp/writer.h"

namespace server::commands {

// The Redis version reported to clients. They choose commands and reply formats by it.
inline constexpr std::string_view kCompatibleRedisVersion = "7.4.0";

// The lines of a HELP subcommand.
inline void ReplyLines(resp::Writer& reply, std::span<const std::string_view> lines) {
  reply.Array(lines.size());
  for (const std::string_view line : lines) reply.Simple(line);
}

// Converts "cluster|meet" to "CLUSTER MEET".
inline std::string UpperName(std::string_view name) {
  std::string upper = base::ToUpper(name);
  for (char& c : upper) {
    if (c == '|') c = ' ';
  }
  return upper;
}

// Encoded replies, for completing a deferred command.
inline std::string NullArrayReply(int resp_version) {
  return resp_version == 3 ? "_\r\n" : "*-1\r\n";
}
inline std::string OkReply() { return "+OK\r\n"; }
inline std::string IntegerReply(auto number) { return ":" + std::to_string(number) + "\r\n"; }
inline std::string ErrorReply(std::string_view text) {
  std::string reply;
  resp::Writer(reply, 2).Error(text);
  return reply;
}
// An empty `error` means success.
inline std::string OkOrErrorReply(const std::string& error) {
  return error.empty() ? OkReply() : ErrorReply("ERR " + error);
}
inline std::string VerbatimReply(std::string_view text, int resp_version) {
  std::string reply;
  resp::Writer(reply, resp_version).Verbatim(text, "txt");
  return reply;
}

// Returns a callback that answers with its error, which has a code, or with OK if that is empty.
inline auto AnswerOkOrError(std::function<void(std::string)> answer) {
  return [answer = std::move(answer)](const std::string& error) {
    answer(error.empty() ? OkReply() : ErrorReply(error));
  };
}

}  // namespace server::commands
