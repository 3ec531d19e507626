#include "server/transfer/psync/master_link.h"

#include "server/platform/logging/logging.h"

namespace server {
namespace {

constexpr uint64_t kReconnectMs = 500;
constexpr uint64_t kBackoffMsMax = 60'000;
constexpr uint64_t kForgetBackoffMs = 3'600'000;

}  // namespace

void MasterLink::Tick(uint64_t now_ms) {
  if (connection_) {
    connection_->Tick(now_ms);
    if (connection_->synchronised()) {
      own_.reset();
      logged_reason_.clear();
    }
    if (connection_->has_streamed()) up_ms_ = now_ms;
    const auto& failure = connection_->failure();
    if (!failure) return;
    OnFailed(*failure, now_ms);
    connection_.reset();
  }
  ShardLoop& home = worker_.loop();
  if (now_ms < next_attempt_ms_ || home.state().loading()) return;
  next_attempt_ms_ = now_ms + kReconnectMs;
  const Dialler::Target target{master_.host, master_.port, home.settings().bind_source_addr,
                               attempts_++};
  connection_ = std::make_unique<MasterConnection>(worker_, loader_, target, position());
}

void MasterLink::OnFailed(const MasterConnection::Failure& failure, uint64_t now_ms) {
  if (!failure.after_transfer) {
    if (std::exchange(logged_reason_, failure.reason) == failure.reason) return;
    return logging::Warn("master link to {}:{} is down: {}", master_.host, master_.port,
                         failure.reason);
  }
  // The cause is likely to remain, and every attempt makes the master fork.
  if (now_ms - std::exchange(backed_off_ms_, now_ms) > kForgetBackoffMs) backoff_ms_ = 0;
  backoff_ms_ = std::clamp(2 * backoff_ms_, 2 * kReconnectMs, kBackoffMsMax);
  next_attempt_ms_ = now_ms + backoff_ms_;
  logging::Error("master link to {}:{} is down: {}; a full synchronisation follows in {} s",
                 master_.host, master_.port, failure.reason, backoff_ms_ / 1000);
}

std::optional<MasterPosition> MasterLink::position() const {
  const bool is_own = own_ && !(connection_ && connection_->synchronised());
  return is_own ? own_ : StoredMasterPosition(worker_.hosts());
}

bool MasterLink::Disconnect() {
  if (!connection_ || !connection_->streaming()) return false;
  connection_->Fail("a client has sent CLIENT KILL");
  return true;
}

MasterLinkStatus MasterLink::Describe() const {
  MasterLinkStatus status{.master = master_};
  if (const std::optional<MasterPosition> reached = position()) {
    status.id = reached->id;
    status.offset = reached->offset;
  }
  if (up_ms_ != 0)
    status.down_s = static_cast<int64_t>(worker_.loop().monotonic_ms() - up_ms_) / 1000;
  if (connection_) connection_->Describe(status);
  return status;
}

}  // namespace server
