#include "tests/simulation/workloads/standby.h"

#include <algorithm>
#include <format>
#include <utility>

#include "server/transfer/changes/standby_roles.h"
#include "tests/simulation/workloads/operator_tools.h"
#include "tests/simulation/workloads/string_file.h"

namespace sim {

server::LinkResult<std::vector<std::string>> SimLink::Call(const Words& words) {
  if (!client_) client_.emplace(stage_, seats_[0]);
  Reply reply = client_->Call(words);
  if (IsError(reply)) {
    client_.reset();
    std::ranges::rotate(seats_, seats_.begin() + 1);
    return server::FailLink(words[0] + " " + words[1] + ": " + reply.text);
  }
  std::vector<std::string> texts;
  if (reply.elements.empty()) texts.push_back(std::move(reply.text));
  for (Reply& each : reply.elements) texts.push_back(std::move(each.text));
  return texts;
}

server::LinkResult<std::unique_ptr<storage::File>> SimLink::FetchBase() {
  const Seat seat = seats_[0] == kClientSeat ? stage_.AnySeat() : seats_[0];
  if (!AnswersAsMember(stage_, seat)) return server::FailLink("the node is no member");
  Reply file = FetchBackup(stage_, seat, /*is_base=*/true);
  if (IsError(file)) return server::FailLink(file.text);
  return std::make_unique<StringFile>(std::move(file.text));
}

bool SimLink::Pause(uint64_t duration_ms) {
  stage_.Sleep(static_cast<Time>(duration_ms) * kMillisecond + 1);
  return true;
}

void SimStandby::Run() {
  site_.StartStopped();
  stage_.Await(Stage::kServesWithin, "the standby does not begin",
               [this] { return server::AwaitNewBase(standby_).error_or({}).what; });
  StartRelay();
  bool has_ended = false;
  const auto follow = [&] {
    while (!stage_.calm()) {
      if (Step() && stage_.random.Percent(10)) TakeSample();
      if (stage_.random.Percent(3)) StartRelay();
    }
    has_ended = true;
  };
  const auto disturb = [&] {
    for (stage_.Think(4 * kSecond); !has_ended && !stage_.calm(); stage_.Think(4 * kSecond))
      site_.Disturb();
  };
  const auto look = [&] {
    for (stage_.Think(2 * kSecond); !has_ended; stage_.Think(2 * kSecond)) {
      SimLink link(stage_, site_.AnySeat());
      TakeKeys(link);
    }
  };
  stage_.Together({follow, disturb, look});
  CatchUp();
  TakeSample();
  Promote();
  site_.Shutdown();
}

// A new relay does not pause before its next base.
void SimStandby::CatchUp() {
  base::Stamp end = 0;
  stage_.Await(Stage::kSettlesWithin, "the source has no stamp", [&] {
    const auto view = server::ReadStandby(source_);
    if (view) end = view->stamp;
    return view.error_or({}).what;
  });
  StartRelay();
  stage_.Await(Stage::kSettlesWithin, "the standby does not catch up", [&]() -> std::string {
    if (!Step()) StartRelay();
    const auto view = server::ReadStandby(standby_);
    if (!view) return view.error().what;
    if (view->record.until >= end && relay_->is_following()) return "";
    return std::format("it is {} at {}, not {}", WordOf(view->record.state), view->record.until,
                       end);
  });
}

void SimStandby::StartRelay() {
  const auto log = [this](const std::string& line) {
    stage_.Note("standby: " + line);
    if (line.contains("has failed")) stage_.Violation("the standby differs: " + line);
  };
  relay_.emplace(source_, standby_,
                 server::StandbyRelay::Events{log, [this] { stage_.Count("standby: bases"); }});
}

// A source that has lost data needs an operator.
bool SimStandby::Step() {
  const auto outcome = relay_->Step();
  const bool is_behind = outcome == server::StandbyRelay::Outcome::kBehind;
  stage_.Think(is_behind ? 10 * kMillisecond : 200 * kMillisecond);
  if (outcome == server::StandbyRelay::Outcome::kWritable)
    stage_.Violation("the standby takes writes without a promotion");
  if (outcome) return true;
  stage_.Note("standby: " + outcome.error().what);
  if (!outcome.error().what.contains("rejoin to replace")) return false;
  stage_.Count("standby: stops for an operator");
  if (stage_.plan.keeps_data && stage_.plan.synced)
    stage_.Violation("the standby stops, although its source has lost nothing");
  (void)server::AwaitNewBase(standby_);
  return false;
}

void SimStandby::TakeSample() {
  const auto view = server::ReadStandby(standby_);
  if (!view || view->record.state != server::StandbyState::kFollowing) return;
  const Reply write = Client(stage_, site_.AnySeat()).Call({"SET", "written", "on the standby"});
  if (!IsError(write)) stage_.Violation("the standby has taken a write");
  const bool is_exact = view->position.base.some_until == 0;
  TakeKeys(standby_, is_exact ? std::optional(view->record.until) : std::nullopt);
}

void SimStandby::TakeKeys(SimLink& link, std::optional<base::Stamp> moment) {
  const auto file = link.FetchBase();
  if (!file) return;
  auto keys = KeysIn(**file);
  if (!keys) return stage_.Violation("the standby's backup is bad: " + keys.error());
  samples_.push_back({std::move(*keys), moment});
}

void SimStandby::Promote() {
  Client client(stage_, site_.AnySeat());
  client.Insist({"STANDBY", "PROMOTE"});
  if (const Reply write = client.Insist({"DEL", "written"}); IsError(write))
    stage_.Violation("the promoted standby answers " + write.text);
  std::string reader;
  stage_.Await(Stage::kServesWithin, "the promoted standby has no record", [&] {
    const auto view = server::ReadStandby(standby_);
    if (view) reader = view->position.reader;
    return view.error_or({}).what;
  });
  for (const std::string& name : {reader, server::OtherReaderName(reader)}) {
    stage_.Await(Stage::kSettlesWithin, "the standby's reader is not forgotten", [&] {
      return source_.Call({"CHANGES", "FORGET", name}).error_or({}).what;
    });
  }
}

}  // namespace sim
