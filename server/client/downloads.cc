#include "server/client/downloads.h"

#include <algorithm>
#include <deque>

namespace server {

class Downloads::Download final : public OutputSource {
 public:
  Download(Downloads& owner, DownloadTicket ticket, size_t window_bytes, std::function<void()> wake)
      : owner_(owner),
        ticket_(std::move(ticket)),
        window_bytes_(window_bytes),
        wake_(std::move(wake)) {}
  ~Download() override { Stop(); }

  raft::NodeId node() const { return ticket_.node; }
  bool awaits_piece() const { return received_bytes_ < asked_bytes_; }

  bool Prepare() override {
    if (!is_running()) return true;
    if (asked_bytes_ <= read_bytes_ + window_bytes_ / 2) {
      asked_bytes_ = read_bytes_ + window_bytes_;
      Send(DownloadMessage::Kind::kWindow);
    }
    return !pieces_.empty();
  }
  bool Read(std::string& out) override {
    if (pieces_.empty()) return false;
    const DownloadMessage& piece = pieces_.front();
    out += piece.bytes;
    read_bytes_ += piece.bytes.size();
    ticket_.bytes = std::min(ticket_.bytes, piece.bytes_left);
    pieces_.pop_front();
    return true;
  }
  size_t bytes_left() const override { return ticket_.bytes; }
  bool is_estimate() const override { return ticket_.is_estimate; }
  size_t pinned_bytes() const override { return received_bytes_ - read_bytes_; }

  void OnMessage(DownloadMessage message) {
    if (message.kind != DownloadMessage::Kind::kPiece || message.offset != received_bytes_)
      return Fail();
    silent_seconds_ = 0;
    received_bytes_ += message.bytes.size();
    if (message.bytes_left == 0) owner_.running_.erase(ticket_.id);
    pieces_.push_back(std::move(message));
    wake_();
  }

  // The window is repeated, so that the value stays for a client that reads slowly.
  void OnSecond() {
    silent_seconds_ = awaits_piece() ? silent_seconds_ + 1 : 0;
    if (silent_seconds_ > kDownloadSilenceSeconds) return Fail();
    Send(DownloadMessage::Kind::kWindow);
  }

  void Fail() {
    Stop();
    wake_();
  }

 private:
  bool is_running() const { return owner_.running_.contains(ticket_.id); }

  void Stop() {
    if (is_running()) Send(DownloadMessage::Kind::kDrop);
    owner_.running_.erase(ticket_.id);
  }
  void Send(DownloadMessage::Kind kind) const {
    owner_.send_(
        ticket_.node,
        {.kind = kind, .to_shard = ticket_.shard, .id = ticket_.id, .offset = asked_bytes_});
  }

  Downloads& owner_;
  DownloadTicket ticket_;  // Its `bytes` are those that are not read yet.
  const size_t window_bytes_;
  const std::function<void()> wake_;
  std::deque<DownloadMessage> pieces_;
  uint64_t asked_bytes_ = 0;
  uint64_t received_bytes_ = 0;
  uint64_t read_bytes_ = 0;
  int silent_seconds_ = 0;
};

std::unique_ptr<OutputSource> Downloads::Begin(const DownloadTicket& ticket, size_t window_bytes,
                                               std::function<void()> wake) {
  auto download = std::make_unique<Download>(*this, ticket, window_bytes, std::move(wake));
  running_[ticket.id] = download.get();
  return download;
}

void Downloads::OnMessage(DownloadMessage message) {
  const auto found = running_.find(message.id);
  if (found != running_.end()) found->second->OnMessage(std::move(message));
}

// In these loops, a download may remove itself.
void Downloads::OnSecond() {
  for (auto next = running_.begin(); next != running_.end();) (next++)->second->OnSecond();
}

void Downloads::Abandon(raft::NodeId node) {
  for (auto next = running_.begin(); next != running_.end();) {
    Download& download = *(next++)->second;
    if (download.node() == node) download.Fail();
  }
}

bool Downloads::Awaits(raft::NodeId node) const {
  return std::ranges::any_of(running_, [node](const auto& each) {
    return each.second->node() == node && each.second->awaits_piece();
  });
}

}  // namespace server
