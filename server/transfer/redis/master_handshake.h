// A replica's side of the conversation with a Redis master, up to the stream of commands. It does
// no I/O, and its input is untrusted.
//
//   AUTH, REPLCONF ...     each waits for its reply
//   PSYNC id offset+1      +CONTINUE [id], or +FULLRESYNC id offset and an RDB file:
//                          $size CRLF bytes, or $EOF:mark CRLF bytes mark (40 bytes)
//
// The master sends line feeds while it prepares the file.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "server/transfer/redis/master_position.h"

namespace server {

class MasterHandshake {
 public:
  struct Options {
    std::string user = {};
    std::string password = {};
    std::string announced_host = {};
    int64_t announced_port = 0;
    std::optional<MasterPosition> position = {};
  };

  enum class Event {
    kNeedMore,
    kSend,      // Send text() to the master.
    kFullSync,  // An RDB file follows.
    kFileData,  // text() is the next part of it.
    // These three are final. After the first two, the rest of the input is the stream.
    kFileEnd,
    kContinue,
    kFailed,  // text() is the reason.
  };

  explicit MasterHandshake(const Options& options);

  // Takes bytes off `input`. Call it until it returns kNeedMore, at first without input.
  Event Next(std::string_view& input);

  const std::string& text() const { return text_; }  // Valid until the next call of Next.
  // After kFailed: the master's error reply, or nothing if there is another reason.
  const std::string& error_reply() const { return error_reply_; }
  // The position at which the stream begins, after kFullSync or kContinue.
  const MasterPosition& position() const { return position_; }
  int64_t file_bytes() const { return file_bytes_; }  // -1 if it is unknown.

 private:
  enum class State { kSend, kReply, kFileHeader, kSizedFile, kMarkedFile };
  struct Step {
    std::string_view name;
    std::string command;
  };

  Event OnReply(std::string_view line);
  Event OnSyncReply(std::string_view line);
  Event OnFileHeader(std::string_view line, std::string_view& input);
  Event ReadSizedFile(std::string_view& input);
  Event ReadMarkedFile(std::string_view& input);
  Event Fail(std::string_view what, std::string_view line);

  std::deque<Step> steps_;
  State state_ = State::kSend;
  MasterPosition position_;
  std::string pending_;  // An incomplete line, or bytes that may begin the mark.
  std::string mark_;
  int64_t file_bytes_ = -1;
  uint64_t left_bytes_ = 0;
  std::string text_;
  std::string error_reply_;
};

}  // namespace server
