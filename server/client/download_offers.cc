#include "server/client/download_offers.h"

#include <algorithm>

#include "base/system_random.h"

namespace server {

std::optional<uint64_t> DownloadOffers::Add(std::unique_ptr<OutputSource> source) {
  constexpr size_t kOffersMax = 4096;  // Each change of a value visits all its readers.
  if (offers_.size() >= kOffersMax) return std::nullopt;
  const uint64_t id = base::RandomBits();
  offers_.emplace(id, Offer{std::move(source)});
  return id;
}

void DownloadOffers::OnMessage(raft::NodeId from, const DownloadMessage& message) {
  if (message.kind == DownloadMessage::Kind::kDrop) return Drop(message.id);
  const auto found = offers_.find(message.id);
  if (found == offers_.end()) {
    return send_(
        from,
        {.kind = DownloadMessage::Kind::kLost, .to_shard = message.from_shard, .id = message.id});
  }
  Offer& offer = found->second;
  offer.node = from;
  offer.shard = message.from_shard;
  offer.silent_seconds = 0;
  if (offer.asked_bytes <= offer.sent_bytes && message.offset > offer.sent_bytes)
    asked_.push_back(message.id);
  offer.asked_bytes = std::max(offer.asked_bytes, message.offset);
}

void DownloadOffers::Serve(base::FunctionRef<bool(raft::NodeId)> is_congested) {
  for (const uint64_t id : std::exchange(asked_, {})) {
    const auto found = offers_.find(id);
    if (found == offers_.end()) continue;
    Offer& offer = found->second;
    bool continues = true;
    while (continues && offer.sent_bytes < offer.asked_bytes && !is_congested(offer.node))
      continues = SendPiece(id, offer);
    if (!continues) {
      offers_.erase(found);
    } else if (offer.sent_bytes < offer.asked_bytes) {
      asked_.push_back(id);
    }
  }
}

// Returns whether more pieces follow.
bool DownloadOffers::SendPiece(uint64_t id, Offer& offer) {
  DownloadMessage piece{.to_shard = offer.shard, .id = id, .offset = offer.sent_bytes};
  const bool is_read = offer.source->Read(piece.bytes);
  piece.kind = is_read ? DownloadMessage::Kind::kPiece : DownloadMessage::Kind::kLost;
  piece.bytes_left = offer.source->bytes_left();
  offer.sent_bytes += piece.bytes.size();
  offer.has_progressed = true;
  send_(offer.node, std::move(piece));
  return is_read && offer.source->bytes_left() != 0;
}

void DownloadOffers::OnSecond(base::BudgetRef memory) {
  for (auto next = offers_.begin(); next != offers_.end();) {
    Offer& offer = next->second;
    const size_t pinned_bytes = offer.source->pinned_bytes();
    const bool is_stalled = !offer.has_progressed && Hoarding::Pins(pinned_bytes);
    const bool hoards = offer.hoarding.IsOverdue(is_stalled, pinned_bytes, memory);
    offer.has_progressed = false;
    ++offer.silent_seconds;
    const bool ends = hoards || offer.silent_seconds > kDownloadSilenceSeconds;
    next = ends ? offers_.erase(next) : std::next(next);
  }
}

void DownloadOffers::ForEachPin(base::FunctionRef<void(uint64_t, size_t)> visit) const {
  for (const auto& [id, offer] : offers_) {
    if (const size_t bytes = offer.source->pinned_bytes()) visit(id, bytes);
  }
}

}  // namespace server
