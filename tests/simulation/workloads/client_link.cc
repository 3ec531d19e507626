#include "tests/simulation/workloads/client_link.h"

#include <algorithm>
#include <array>
#include <cerrno>

namespace sim {
namespace {

using linearizability::RespValue;

RespValue TakeRespValue(std::string_view& bytes) {
  const char type = bytes[0];
  const std::string line(bytes.substr(1, bytes.find('\r') - 1));
  bytes.remove_prefix(line.size() + 3);
  if (type == '-') return {RespValue::Kind::kError, line};
  if (std::string_view("+:,#(").find(type) != std::string::npos)
    return {RespValue::Kind::kText, line};
  if (type == '_' || line == "-1") return {};
  const size_t size = std::stoull(line) * (type == '%' ? 2 : 1);
  if (type == '$' || type == '=') {
    RespValue bulk{RespValue::Kind::kText, std::string(bytes.substr(0, size))};
    bytes.remove_prefix(size + 2);
    return bulk;
  }
  RespValue array{RespValue::Kind::kArray};
  while (array.elements.size() < size) array.elements.push_back(TakeRespValue(bytes));
  return array;
}

bool FitsInline(const Words& words) {
  const auto is_plain = [](char c) { return c >= ' ' && c != '"' && c != '\\'; };
  return words.size() < 50 && std::ranges::all_of(words, [&](const std::string& word) {
           return word.size() < 1000 && std::ranges::all_of(word, is_plain);
         });
}

}  // namespace

std::shared_ptr<ClientLink> ClientLink::Connect(Stage& stage, Seat seat, bool lossy) {
  if (!stage.network.Accepts(stage.AddressOf(seat))) return nullptr;
  stage.Count("clients: connections");
  auto link = std::make_shared<ClientLink>(stage, seat, lossy);
  // The socket owns the link until the connection ends.
  link->socket_->on_ready = [link] {
    link->Flush();
    link->Receive();
  };
  link->socket_->Connect(stage.AddressOf(seat));
  if (stage.plan.settings.contains("requirepass"))
    link->Send({{"AUTH", stage.plan.settings.at("requirepass")}}, [](const auto&) {});
  return link;
}

void ClientLink::Send(const std::vector<Words>& commands, Done done) {
  if (!usable()) return stage_.After(0, [done = std::move(done)] { done({}); });
  pending_.push_back({commands.size(), std::move(done)});
  if (FallsSilent(mute_)) return;
  if (unsent_.empty()) stage_.After(0, [self = shared_from_this()] { self->Flush(); });
  for (const Words& words : commands)
    unsent_ += stage_.random.Percent(30) && FitsInline(words) ? ToInline(words) : ToResp(words);
}

bool ClientLink::FallsSilent(bool& direction) {
  if (lossy_ && stage_.random.Below(1000) == 0) direction = true;
  return direction;
}

void ClientLink::Flush() {
  if (!socket_->connected()) return;
  if (!unsent_.empty())
    unsent_.erase(0, static_cast<size_t>(std::max<ssize_t>(socket_->Send(unsent_), 0)));
  if (!unsent_.empty()) return;
  if (ending_ == Ending::kHalfClose) socket_->ShutDown();
  if (ending_ != Ending::kReset) return;
  socket_->Reset();
  End();
}

void ClientLink::CloseWith(Ending ending) {
  if (!usable()) return;
  ending_ = ending;
  stage_.After(0, [self = shared_from_this()] { self->Flush(); });
}

void ClientLink::Receive() {
  if (ending_ == Ending::kEnded) return;
  std::array<char, 16 << 10> buffer;
  ssize_t result = 0;
  while ((result = socket_->Receive(buffer)) > 0) {
    if (!FallsSilent(deaf_)) received_.append(buffer.data(), static_cast<size_t>(result));
  }
  while (!received_.empty()) {
    const std::optional<size_t> size = CheckedReplySize(received_);
    if (!size) return stage_.Violation("a reply is malformed: " + received_, seat_);
    if (*size == 0) break;
    std::string reply = received_.substr(0, *size);
    received_.erase(0, *size);
    OnReply(std::move(reply));
  }
  if (result != -EAGAIN) End();
}

void ClientLink::OnReply(std::string reply) {
  if (on_push && (pending_.empty() || reply.starts_with('>'))) return on_push(reply);
  if (pending_.empty()) return stage_.Violation("a reply has no command: " + reply, seat_);
  pending_.front().replies.push_back(std::move(reply));
  if (pending_.front().replies.size() < pending_.front().count) return;
  const Pending first = std::move(pending_.front());
  pending_.pop_front();
  first.done(first.replies);
}

void ClientLink::End() {
  ending_ = Ending::kEnded;
  socket_->on_ready = nullptr;
  socket_->Close();
  for (const Pending& each : std::exchange(pending_, {})) each.done({});
}

linearizability::RespValues RespValuesOf(const std::vector<std::string>& replies) {
  linearizability::RespValues values;
  values.reserve(replies.size());
  for (std::string_view reply : replies) values.push_back(TakeRespValue(reply));
  return values;
}

}  // namespace sim
