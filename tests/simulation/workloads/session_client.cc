#include "tests/simulation/workloads/session_client.h"

#include <algorithm>

namespace sim {
namespace {

// A node that does not answer counts as a member, unless another node says otherwise.
bool HasLeftCluster(Stage& stage, Seat seat) {
  const std::string port = ":" + std::to_string(kPortBase + seat) + "@";
  const Reply members = Client(stage).Call({"CLUSTER", "MEMBERS"});
  return !IsError(members) && members.text.find(port) == std::string::npos &&
         stage.WhatDiffers(/*under_load=*/true).empty();
}

}  // namespace

bool SessionClient::Open(const std::vector<Words>& setup, const std::string& key) {
  Close();
  if (!key.empty() && IsError(client_.Call({"EXISTS", key}))) return false;
  if (client_.link() == nullptr) return false;
  link_ = client_.link()->shared_from_this();
  if (on_push)
    link_->on_push = [this](const std::string& bytes) { on_push(RespValuesOf({bytes})[0]); };
  if (std::ranges::any_of(Pipeline(setup), IsError)) Close();
  return is_open();
}

std::vector<Reply> SessionClient::Pipeline(const std::vector<Words>& commands) {
  if (is_open() && !commands.empty()) return client_.Pipeline(commands);
  return std::vector(commands.size(), Reply{Reply::Kind::kError, "TRYAGAIN no connection"});
}

void AwaitOnMembers(Stage& stage, const std::string& title,
                    const std::function<std::string(Seat)>& problem) {
  for (Seat seat = 1; seat <= stage.plan.nodes; ++seat) {
    stage.Await(Stage::kSettlesWithin, title + " on node " + std::to_string(seat), [&] {
      const std::string text = problem(seat);
      return text.empty() || HasLeftCluster(stage, seat) ? "" : text;
    });
  }
}

Seat AnyOtherSeat(Stage& stage, Seat seat) {
  return (seat + stage.random.Below(std::max<size_t>(stage.plan.nodes - 1, 1))) % stage.plan.nodes +
         1;
}

Words SplitAtSpaces(std::string_view text) {
  Words words(1);
  for (const char each : text) {
    if (each == ' ') {
      words.emplace_back();
    } else {
      words.back() += each;
    }
  }
  return words;
}

}  // namespace sim
