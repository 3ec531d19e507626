#include "tools/copier/report.h"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>

#include "server/transfer/redis/load_errors.h"

namespace copier {
namespace {

// A signal handler can reach nothing but globals.
enum class Phase { kCopying, kFollowing, kFinishing, kInterrupted };
std::atomic<Phase> phase = Phase::kCopying;
std::atomic<int64_t> signalled_ms = 0;

void OnSignal(int /*number*/) {
  constexpr int64_t kRepeatMs = 5000;  // A wrapper such as sudo may deliver one signal twice.
  const int64_t now_ms = SteadyMs();
  if (signalled_ms != 0 && now_ms < signalled_ms + kRepeatMs) return;
  signalled_ms = now_ms;
  if (phase == Phase::kInterrupted) _exit(1);  // The copy still waits for a silent server.
  phase = phase == Phase::kFollowing ? Phase::kFinishing : Phase::kInterrupted;
}

// Servers' errors may quote keys, which must not steer the terminal.
void PrintLine(std::FILE* stream, std::string line) {
  std::ranges::replace_if(
      line, [](unsigned char c) { return c < ' ' || c == 0x7f; }, ' ');
  line += '\n';
  std::fputs(line.c_str(), stream);
  std::fflush(stream);
}

}  // namespace

void Warn(std::string_view text) { PrintLine(stderr, "copy-from-redis: " + std::string(text)); }

std::string Describe(const Key& key) {
  return server::QuotedExcerpt(key.name, 200) + " in database " + std::to_string(key.database);
}

void CatchSignals() {
  std::signal(SIGINT, OnSignal);
  std::signal(SIGTERM, OnSignal);
  std::signal(SIGPIPE, SIG_IGN);  // The copy outlives the reader of its messages.
}

void Report::Stop(const std::string& why) {
  if (!stopped()) why_stopped_ = why;
}

bool Report::stopped() const { return !why_stopped_.empty() || phase == Phase::kInterrupted; }

void Report::BeginFollowing(const std::string& detail) {
  Phase expected = Phase::kCopying;
  phase.compare_exchange_strong(expected, Phase::kFollowing);
  Say("in step; changes are taken over until Ctrl-C", detail);
}

bool Report::follows() const { return phase == Phase::kFollowing && !stopped(); }

void Report::Fail(const Key& key, const std::string& why) {
  constexpr size_t kFailuresMax = 100'000;
  failed[key] = why;
  if (failed.size() <= kFailuresMax) return;
  Stop("over " + std::to_string(kFailuresMax) + " keys were not copied, such as " + Describe(key) +
       ": " + why);
}

void Report::Progress(const std::string& detail) {
  constexpr int64_t kReportMs = 5000;
  if (SteadyMs() > said_ms_ + kReportMs) Say("under way", detail);
}

void Report::Say(const std::string& what, const std::string& detail) {
  if (stopped()) return;
  said_ms_ = SteadyMs();
  std::string line = what + ": " + std::to_string(copied) + " copies of keys in " +
                     std::to_string((said_ms_ - began_ms_ + 500) / 1000) + " s";
  if (!failed.empty()) line += ", " + std::to_string(failed.size()) + " keys failed";
  if (applied > 0) line += ", " + std::to_string(applied) + " commands";
  PrintLine(stdout, detail.empty() ? line : line + ", " + detail);
}

int Report::Conclude() {
  constexpr size_t kFailuresShown = 20;
  size_t count = 0;
  const auto show = [&](const std::string& what, const std::string& why) {
    if (++count <= kFailuresShown) PrintLine(stderr, "not copied: " + what + ": " + why);
  };
  for (const auto& [what, why] : failed_others) show(what, why);
  for (const auto& [key, why] : failed) show(Describe(key), why);
  if (stopped()) Warn(why_stopped_.empty() ? "ended before all was copied" : why_stopped_);
  return count > 0 || stopped() ? 1 : 0;
}

}  // namespace copier
