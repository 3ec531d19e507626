#include "server/transfer/psync/replica_queue.h"

#include <algorithm>
#include <utility>

#include "server/platform/logging/logging.h"

namespace server {

ReplicaLink& ReplicaQueue::Add(SyncRequest request) {
  return *links_.emplace_back(
      std::make_unique<ReplicaLink>(worker_, std::move(request), on_ready_));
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
}

void ReplicaQueue::Advance(ChangeStream* stream) {
  using State = ReplicaLink::State;
  const std::string id = stream != nullptr ? stream->id() : "";
  for (const auto& link : links_)
    stream != nullptr ? link->Send(stream->backlog(), id) : link->Send();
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
