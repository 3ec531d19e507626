#include "server/transfer/redis/master_handshake.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "resp/split_args.h"
#include "server/transfer/redis/encode_command.h"

namespace server {
namespace {

constexpr size_t kHandshakeLineBytesMax = 4096;
constexpr size_t kEndMarkBytes = 40;

bool TakeReplyPrefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

}  // namespace

MasterHandshake::MasterHandshake(const Options& options)
    : position_(options.position.value_or(MasterPosition())) {
  const auto add = [this](std::initializer_list<std::string_view> args) {
    steps_.push_back({*args.begin(), EncodeCommand(args)});
  };
  if (!options.password.empty()) {
    options.user.empty() ? add({"AUTH", options.password})
                         : add({"AUTH", options.user, options.password});
  }
  add({"REPLCONF", "listening-port", std::to_string(options.announced_port)});
  if (!options.announced_host.empty()) add({"REPLCONF", "ip-address", options.announced_host});
  add({"REPLCONF", "capa", "eof", "capa", "psync2"});
  // Valkey sends hash field deadlines only to replicas that can read its RDB version.
  add({"REPLCONF", "version", "9.0.0"});
  options.position ? add({"PSYNC", position_.id, std::to_string(position_.offset + 1)})
                   : add({"PSYNC", "?", "-1"});
}

MasterHandshake::Event MasterHandshake::Next(std::string_view& input) {
  if (state_ == State::kSizedFile) return ReadSizedFile(input);
  if (state_ == State::kMarkedFile) return ReadMarkedFile(input);
  while (state_ != State::kSend) {
    const size_t end = std::min(input.find('\n'), input.size());
    if (pending_.size() + end > kHandshakeLineBytesMax)
      return Fail("it sent an overlong line", pending_.append(input.substr(0, end)));
    pending_ += input.substr(0, end);
    input.remove_prefix(end);
    if (!TakeReplyPrefix(input, "\n")) return Event::kNeedMore;

    std::string line = std::exchange(pending_, {});
    if (line.ends_with('\r')) line.pop_back();
    if (line.empty()) continue;
    if (state_ == State::kFileHeader) return OnFileHeader(line, input);
    if (const Event event = OnReply(line); event != Event::kSend) return event;
  }
  text_ = steps_.front().command;
  state_ = State::kReply;
  return Event::kSend;
}

MasterHandshake::Event MasterHandshake::OnReply(std::string_view line) {
  const std::string_view name = steps_.front().name;
  if (line.starts_with("-NOAUTH")) return Fail("it needs masterauth", line);
  if (line[0] != '+' && line[0] != '-') return Fail("it does not speak Redis's protocol", line);
  // Older masters do not know every option of REPLCONF.
  if (line[0] == '-' && !(name == "REPLCONF" && line.starts_with("-ERR")))
    return Fail("it refused " + std::string(name), line);
  if (name == "PSYNC") return OnSyncReply(line);
  steps_.pop_front();
  state_ = State::kSend;
  return Event::kSend;
}

MasterHandshake::Event MasterHandshake::OnSyncReply(std::string_view line) {
  std::string_view rest = line;
  if (TakeReplyPrefix(rest, "+FULLRESYNC ")) {
    if (const auto position = MasterPosition::Decode(std::string(rest) + " 0")) {
      position_ = *position;
      state_ = State::kFileHeader;
      return Event::kFullSync;
    }
  } else if (!position_.id.empty() && TakeReplyPrefix(rest, "+CONTINUE")) {
    if (rest.empty()) return Event::kContinue;
    if (TakeReplyPrefix(rest, " ") && IsReplicationId(rest)) {
      position_.id = rest;  // It changes in a failover.
      return Event::kContinue;
    }
  }
  return Fail("its reply to PSYNC is invalid", line);
}

MasterHandshake::Event MasterHandshake::OnFileHeader(std::string_view line,
                                                     std::string_view& input) {
  std::string_view rest = line;
  if (TakeReplyPrefix(rest, "$EOF:") && rest.size() == kEndMarkBytes) {
    mark_ = rest;
    state_ = State::kMarkedFile;
    return ReadMarkedFile(input);
  }
  const auto size = base::ParseNumber<int64_t>(line.substr(1));
  if (line[0] != '$' || !size || *size < 0) return Fail("it sent no RDB file", line);
  file_bytes_ = *size;
  left_bytes_ = static_cast<uint64_t>(*size);
  state_ = State::kSizedFile;
  return ReadSizedFile(input);
}

MasterHandshake::Event MasterHandshake::ReadSizedFile(std::string_view& input) {
  if (left_bytes_ == 0) return Event::kFileEnd;
  if (input.empty()) return Event::kNeedMore;
  text_ = input.substr(0, left_bytes_);
  input.remove_prefix(text_.size());
  left_bytes_ -= text_.size();
  return Event::kFileData;
}

MasterHandshake::Event MasterHandshake::ReadMarkedFile(std::string_view& input) {
  if (input.empty()) return Event::kNeedMore;
  text_.assign(pending_).append(input);
  size_t end = text_.find(mark_);
  if (end != std::string::npos) {
    input.remove_prefix(end + kEndMarkBytes - pending_.size());
    state_ = State::kSizedFile;  // With no bytes left.
  } else {
    input = {};
    end = text_.size() - std::min(text_.size(), kEndMarkBytes - 1);
    pending_ = text_.substr(end);
  }
  text_.resize(end);
  return Event::kFileData;
}

MasterHandshake::Event MasterHandshake::Fail(std::string_view what, std::string_view line) {
  constexpr size_t kShownBytes = 200;
  if (line.starts_with('-')) error_reply_ = line.substr(1, kShownBytes);
  text_ = std::string(what) + ": ";
  resp::AppendQuoted(line.substr(0, kShownBytes), text_);
  return Event::kFailed;
}

}  // namespace server
