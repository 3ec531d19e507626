#include "tests/simulation/workloads/fuzz_client.h"

namespace sim {

void FuzzClient::Add(const Words& words, std::string_view types, bool as_inline) {
  unsent_ += as_inline ? ToInline(words) : ToResp(words);
  counted_ = counted_ && !types.empty();
  may_truncate_ = may_truncate_ || (types.empty() && words[0] == "CLIENT");
  if (counted_) expected_.push_back({words, types});
}

void FuzzClient::AddGarbage(std::string_view bytes) {
  unsent_ += bytes;
  counted_ = false;
  may_truncate_ = may_truncate_ || bytes.find("REPLY") != std::string_view::npos;
}

void FuzzClient::Send(size_t size_max) {
  connection_.Write(std::string_view(unsent_).substr(0, size_max));
  unsent_.erase(0, size_max);
}

std::string FuzzClient::Check(std::string_view output) {
  if (output.empty()) return {};
  unparsed_ += output;
  while (const std::optional<size_t> size = CheckedReplySize(unparsed_)) {
    if (*size == 0) return {};
    const std::string reply = unparsed_.substr(0, *size);
    unparsed_.erase(0, *size);
    if (const std::string wrong = CheckReply(reply); !wrong.empty()) return wrong + ": " + reply;
  }
  return "malformed output: " + unparsed_;
}

std::string FuzzClient::CheckReply(const std::string& reply) {
  if (reply[0] == '>') return {};
  if (expected_.empty()) return counted_ ? "a reply without a command" : "";
  const Expected expected = std::move(expected_.front());
  expected_.pop_front();
  if (reply[0] == '-' || reply == "+QUEUED\r\n") return {};
  stage_.Count("sessions: replies checked");
  const std::string& name = expected.command[0];
  if (expected.types.find(reply[0]) == std::string_view::npos) return "wrong reply to " + name;
  // Numbers have a fixed width, so they compare as text.
  const std::string value = reply.substr(reply.find('\n') + 1);
  const std::string sent = expected.command.back() + "\r\n";
  if (name == "ECHO" && value != sent) return "another command's reply to ECHO";
  if (name == "GETSET" && value >= sent) return "GETSET ran twice, or after a later one";
  return {};
}

std::string FuzzClient::WhatIsMissing() const {
  if (connection_.closed()) return {};
  if (connection_.input_ended()) return "the session outlives its input";
  if (!connection_.all_sent()) return "the session has stopped reading";
  if (!expected_.empty()) return "no reply to " + expected_.front().command[0];
  return unparsed_.empty() || may_truncate_ ? "" : "an incomplete reply: " + unparsed_;
}

}  // namespace sim
