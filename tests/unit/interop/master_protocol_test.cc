#include <doctest/doctest.h>

#include "server/transfer/redis/encode_command.h"
#include "server/transfer/redis/master_handshake.h"
#include "server/transfer/redis/master_stream.h"

namespace server {
namespace {

using Event = MasterHandshake::Event;

const std::string kMasterId(40, 'a');
const std::string kOptionReplies = "+OK\r\n+OK\r\n-ERR Unrecognized REPLCONF option\r\n";

struct Conversation {
  Event end = Event::kNeedMore;
  std::string sent;
  std::string file;
  std::string rest;
  std::string error;
  MasterPosition position;
};

Conversation Converse(const MasterHandshake::Options& options, std::string_view bytes,
                      size_t piece = 1) {
  MasterHandshake handshake(options);
  Conversation result;
  std::string_view input;
  while (true) {
    result.end = handshake.Next(input);
    if (result.end == Event::kSend) result.sent += handshake.text();
    if (result.end == Event::kFileData) result.file += handshake.text();
    if (result.end == Event::kFailed) result.error = handshake.text();
    if (result.end >= Event::kFileEnd || (result.end == Event::kNeedMore && bytes.empty())) break;
    if (result.end != Event::kNeedMore) continue;
    input = bytes.substr(0, piece);
    bytes.remove_prefix(input.size());
  }
  result.rest = std::string(input).append(bytes);
  result.position = handshake.position();
  return result;
}

TEST_CASE("master handshake: both kinds of transfer end exactly, however the bytes arrive") {
  const std::string mark = std::string(39, 'm') + "x";
  const std::string file = "REDIS\n\r\n" + mark.substr(0, 39);
  const std::string start = kOptionReplies + "\n+FULLRESYNC " + kMasterId + " 17\r\n\n\n";
  for (const std::string& transfer : {"$47\r\n" + file, "$EOF:" + mark + "\r\n" + file + mark}) {
    const std::string bytes = start + transfer + "stream";
    for (size_t piece = 1; piece <= bytes.size(); ++piece) {
      CAPTURE(piece);
      const Conversation result = Converse({}, bytes, piece);
      CHECK(result.end == Event::kFileEnd);
      CHECK(result.file == file);
      CHECK(result.rest == "stream");
      CHECK(result.position == MasterPosition{kMasterId, 17, 0});
    }
  }
}

TEST_CASE("master handshake: a resumed stream keeps its database and adopts the new id") {
  const std::string next(40, 'b');
  const Conversation result =
      Converse({.user = "u", .password = "p", .position = MasterPosition{kMasterId, 9, 3}},
               "+OK\r\n" + kOptionReplies + "+CONTINUE " + next + "\r\n");
  CHECK(result.sent.starts_with(EncodeCommand({"AUTH", "u", "p"})));
  CHECK(result.sent.ends_with(EncodeCommand({"PSYNC", kMasterId, "10"})));
  CHECK(result.end == Event::kContinue);
  CHECK(result.position == MasterPosition{next, 9, 3});
}

TEST_CASE("master handshake: a failure names its cause, and quotes the master") {
  CHECK(Converse({}, "-NOAUTH\x1b\r\n").error == R"(it needs masterauth: "-NOAUTH\x1b")");
  CHECK(Converse({.password = "p"}, "-WRONGPASS\r\n").error.starts_with("it refused AUTH"));
  CHECK(Converse({}, "HTTP/1.1 400\r\n").error.starts_with("it does not speak"));
  CHECK(Converse({}, std::string(5000, '+')).error.starts_with("it sent an overlong line"));
  CHECK(Converse({}, kOptionReplies + "+CONTINUE\r\n").error.starts_with("its reply to PSYNC"));
  CHECK(
      Converse({}, kOptionReplies + "+FULLRESYNC a 1\r\n").error.starts_with("its reply to PSYNC"));
}

TEST_CASE("master stream: units and offsets do not depend on how the bytes arrive") {
  const std::string single = "\n" + EncodeCommand({"SET", "a", "1"});
  const std::string unfinished = EncodeCommand({"MULTI"}) + EncodeCommand({"DEL", "b"}) +
                                 EncodeCommand({"SELECT", "2"}) + EncodeCommand({"INCR", "c"});
  const std::string whole = single + unfinished + EncodeCommand({"EXEC"});
  const std::string bytes = whole + unfinished + EncodeCommand({"SELECT", "5"});
  for (size_t piece = 1; piece <= bytes.size(); ++piece) {
    CAPTURE(piece);
    MasterStream stream({kMasterId, 0, 1}, 16);
    std::string seen;
    for (size_t at = 0; at < bytes.size(); at += piece) {
      stream.Append(bytes.substr(at, piece));
      while (stream.Next() == MasterStream::Outcome::kUnit) {
        for (const auto& step : stream.unit())
          seen.append(step.args[1]) += std::to_string(step.database);
        seen += "@" + std::to_string(stream.position().offset) + " ";
      }
    }
    CHECK(seen == "a1@28 b1c2@" + std::to_string(whole.size()) + " ");
    CHECK(stream.position() == MasterPosition{kMasterId, std::ssize(whole), 2});
  }
}

TEST_CASE("master stream: a command that cannot run fails before its transaction begins") {
  const auto error = [](const std::string& command) {
    MasterStream stream({kMasterId, 0, 0}, 16);
    stream.Append(EncodeCommand({"MULTI"}) + EncodeCommand({"DEL", "a"}) + command +
                  EncodeCommand({"EXEC"}));
    CHECK(stream.Next() == MasterStream::Outcome::kFailed);
    return stream.error();
  };
  CHECK(error(EncodeCommand({"JSON.SET\n", "a"})) == R"(unknown command "JSON.SET\n")");
  CHECK(error(EncodeCommand({"SET"})) == R"(wrong number of arguments for "SET")");
  CHECK(error(EncodeCommand({"SELECT", "16"})) == "database 16 is beyond the setting 'databases'");
  CHECK(error("FLUSHALL\r\n") == "the stream is out of step");
}

}  // namespace
}  // namespace server
