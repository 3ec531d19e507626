#include "server/node/startup.h"

#include <algorithm>
#include <utility>

#include "server/platform/io/service_manager.h"

namespace server {
namespace {

constexpr uint64_t kReadyPollMs = 20;
constexpr uint64_t kStatusEveryMs = 1000;

uint64_t LimitMsOf(ListenGate::Stage stage) {
  switch (stage) {
    case ListenGate::Stage::kSearching:
      return 3000;
    case ListenGate::Stage::kJoining:
      return http::Readiness::kPatienceMs;  // Replacing a node takes at least 5 s.
    case ListenGate::Stage::kNoUsers:
      return UINT64_MAX;
    case ListenGate::Stage::kLoading:
      return 1000;
    case ListenGate::Stage::kDone:
      return 0;
  }
  return 0;
}

}  // namespace

bool ListenGate::Opens(Stage stage, uint64_t now_ms) {
  if (open_) return false;
  if (std::exchange(stage_, stage) != stage) since_ms_ = now_ms;
  open_ = now_ms - since_ms_ >= LimitMsOf(stage);
  return open_;
}

void StartWatch::Tick(uint64_t now_ms) {
  now_ms_ = now_ms;
  if (ready_ || now_ms < next_poll_ms_) return;
  if (next_status_ms_ == 0) next_status_ms_ = now_ms + kStatusEveryMs;
  next_poll_ms_ = UINT64_MAX;
  probes_.AskShards(ReportKind::kPartitions, [this](const Probes::Reports& reports) {
    next_poll_ms_ = now_ms_ + kReadyPollMs;
    OnVerdict(probes_.Judge(probes_.FactsOf(reports)));
  });
}

void StartWatch::OnVerdict(const http::ReadyVerdict& verdict) {
  const auto failed = std::ranges::find_if(
      verdict.checks, [](const http::ReadyCheck& check) { return !check.ok && !check.waived; });
  if (failed == verdict.checks.end()) {
    ready_ = true;
    return TellServiceManager(settings_, "READY=1\nSTATUS=Ready to accept connections");
  }
  if (now_ms_ < next_status_ms_ || !IsSupervised(settings_)) return;
  next_status_ms_ = now_ms_ + kStatusEveryMs;
  // The unit's start timeout must not cut a long load short. It still ends a wait for other nodes.
  TellServiceManager(settings_, "STATUS=Not ready: " + failed->reason +
                                    (verdict.progressing ? "\nEXTEND_TIMEOUT_USEC=30000000" : ""));
}

}  // namespace server
