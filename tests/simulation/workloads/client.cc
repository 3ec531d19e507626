#include "tests/simulation/workloads/client.h"

namespace sim {

using linearizability::Outcome;

ClientLink* Client::link() {
  if (!link_ || !link_->usable()) {
    Disconnect();
    link_ = ClientLink::Connect(stage_, seat_ == kClientSeat ? stage_.AnySeat() : seat_);
  }
  return link_.get();
}

void Client::Disconnect() {
  if (!link_) return;
  if (link_->on_push) link_->on_push = [](const std::string&) {};
  std::exchange(link_, nullptr)->Close();
}

std::vector<Reply> Client::Pipeline(const std::vector<Words>& commands) {
  const auto fail = [&](const char* why) {
    Disconnect();
    stage_.Sleep(kMillisecond);
    return std::vector(commands.size(), Reply{Reply::Kind::kError, why});
  };
  if (link() == nullptr) return fail("TRYAGAIN the connection is refused");
  const auto replies = std::make_shared<std::optional<std::vector<std::string>>>();
  link_->Send(commands, [replies, thread = Thread::current()](const auto& received) {
    *replies = received;
    if (thread != nullptr) thread->Wake();
  });
  if (!stage_.WaitUntil([&] { return replies->has_value(); }, timeout))
    return fail("UNCERTAIN no reply in time");
  return (*replies)->empty() ? fail("UNCERTAIN the connection broke") : RespValuesOf(**replies);
}

Reply Client::Call(const Words& command) {
  constexpr int kRedirectsMax = 8;
  for (int hops = 0;; ++hops) {
    Reply reply = std::move(Pipeline({command})[0]);
    if (!IsError(reply) || !reply.text.starts_with("MOVED ") || hops == kRedirectsMax) return reply;
    Disconnect();
    stage_.Sleep(10 * kMillisecond * hops);
    const Seat leader = std::stoull(reply.text.substr(reply.text.rfind(':') + 1)) - kPortBase;
    link_ = ClientLink::Connect(stage_, leader);
  }
}

Reply Client::Insist(const Words& command) {
  Time since = stage_.now();
  while (true) {
    const bool had_faults = stage_.phase == Stage::Phase::kFaults && !stage_.plan.faults.empty();
    Reply reply = Call(command);
    if (OutcomeOf(reply) == Outcome::kDone || !stage_.violation().empty()) return reply;
    if (had_faults) since = stage_.now();
    if (stage_.now() - since > Stage::kServesWithin)
      stage_.Violation("not served: " + TextOf(command) + " gets " + reply.text + "\n" +
                       stage_.WhatDiffers(/*under_load=*/true));
    Disconnect();
    stage_.Think(200 * kMillisecond);
  }
}

Outcome OutcomeOf(const Reply& reply) {
  if (!IsError(reply)) return Outcome::kDone;
  for (const char* refusal : {"MOVED", "TRYAGAIN", "CLUSTERDOWN", "LOADING", "UNBLOCKED", "MISCONF",
                              "OOM", "NOREPLICAS"}) {
    if (reply.text.starts_with(refusal)) return Outcome::kNotExecuted;
  }
  return reply.text.starts_with("UNCERTAIN") ? Outcome::kUnknown : Outcome::kDone;
}

const Reply& FieldOf(const Reply& map, std::string_view name) {
  static const Reply kNil;
  for (size_t i = 0; i + 1 < map.elements.size(); i += 2) {
    if (map.elements[i].text == name) return map.elements[i + 1];
  }
  return kNil;
}

std::string TextOf(const Reply& reply) {
  if (reply.kind == Reply::Kind::kNil) return "nil";
  if (reply.kind != Reply::Kind::kArray) return IsError(reply) ? "-" + reply.text : reply.text;
  Words parts;
  for (const Reply& element : reply.elements) parts.push_back(TextOf(element));
  return "[" + TextOf(parts) + "]";
}

std::string TextOf(const Words& command) {
  std::string text;
  for (const std::string& word : command) text += word + " ";
  if (!text.empty()) text.pop_back();
  return text;
}

}  // namespace sim
