#include "server/transfer/psync/replica_queue.h"

#include <algorithm>
#include <utility>

#include "server/platform/logging/logging.h"

namespace server {

ReplicaLink& ReplicaQueue::Add(SyncRequest request) {
  returning_ = std::max(returning_ - 1, 0);
  return *links_.emplace_back(
      std::make_unique<ReplicaLink>(worker_, std::move(request), on_ready_));
}

int64_t ReplicaQueue::NeededOffset() const {
  int64_t needed = returning_ > 0 ? returning_offset_ : INT64_MAX;
  for (const auto& link : links_) needed = std::min(needed, link->needed_offset());
  return needed;
}

void ReplicaQueue::OnClosed(ClientAddress client) {
  std::erase_if(links_, [&](const auto& link) {
    if (link->request().client != client) return false;
    if (link->state() != ReplicaLink::State::kClosed)
      logging::Info("replica {} disconnected", link->name());
    return true;
  });
}

void ReplicaQueue::CloseAll(std::string_view reason) {
  for (const auto& link : std::exchange(links_, {})) link->Close(reason);
  full_sync_.reset();
  returning_ = 0;
}

// The stream is kept for a returning replica as for a connected one, but only briefly.
void ReplicaQueue::AwaitReturns(int64_t stream_end) {
  constexpr uint64_t kReturnsWithinMs = 5000;
  const ShardLoop& loop = worker_.loop();
  if (loop.monotonic_ms() > returning_until_ms_ ||
      stream_end - returning_offset_ > UnsentBytesMax(loop.settings()))
    returning_ = 0;
  for (const auto& link : links_) {
    if (!link->will_return()) continue;
    returning_offset_ =
        std::min(returning_ > 0 ? returning_offset_ : INT64_MAX, link->kept_offset());
    ++returning_;
    returning_until_ms_ = loop.monotonic_ms() + kReturnsWithinMs;
  }
}

void ReplicaQueue::Advance(ChangeStream* stream) {
  using State = ReplicaLink::State;
  const std::string id = stream != nullptr ? stream->id() : "";
  for (const auto& link : links_)
    stream != nullptr ? link->Send(stream->backlog(), id) : link->Send();
  if (stream != nullptr) AwaitReturns(stream->backlog().end());
  std::erase_if(links_, [](const auto& link) { return link->state() == State::kClosed; });
  const auto find = [this](State state) {
    return std::ranges::find(links_, state, &ReplicaLink::state);
  };
  if (find(State::kPreparing) != links_.end()) return;
  full_sync_.reset();
  const auto first = find(State::kQueued);
  if (first == links_.end()) return;
  const int64_t offset = stream != nullptr ? stream->backlog().end() : 0;
  full_sync_ = std::make_unique<FullSync>(worker_, calls_, stream, (*first)->request().options,
                                          std::bind_front(&ReplicaQueue::OnPrepared, this));
  for (const auto& link : links_) {
    if (link->state() == State::kQueued && full_sync_->Suits(link->request().options))
      link->Prepare(offset);
  }
}

void ReplicaQueue::OnPrepared(const std::expected<SyncFile, std::string>& file) {
  for (const auto& link : links_) {
    if (link->state() != ReplicaLink::State::kPreparing) continue;
    file ? link->Transfer(*file) : link->Close("no RDB file can be made: " + file.error());
  }
  on_ready_();
}

}  // namespace server
