#include "server/client/download_offers.h"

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
  using enum DownloadMessage::Kind;
  const DownloadMessage lost{.kind = kLost, .to_shard = message.from_shard, .id = message.id};
  if (message.kind == kDrop) return (void)offers_.erase(message.id);
  const auto found = offers_.find(message.id);
  if (found == offers_.end()) return send_(from, lost);
  Offer& offer = found->second;
  offer.silent_seconds = 0;
  while (offer.sent_bytes < message.offset && offer.source->bytes_left() != 0) {
    DownloadMessage piece{.kind = kPiece,
                          .to_shard = message.from_shard,
                          .id = message.id,
                          .offset = offer.sent_bytes};
    if (!offer.source->Read(piece.bytes)) {
      offers_.erase(found);
      return send_(from, lost);
    }
    piece.bytes_left = offer.source->bytes_left();
    offer.sent_bytes += piece.bytes.size();
    offer.has_progressed = true;
    send_(from, std::move(piece));
  }
  if (offer.source->bytes_left() == 0) offers_.erase(found);
}

void DownloadOffers::OnSecond(base::BudgetRef memory) {
  for (auto next = offers_.begin(); next != offers_.end();) {
    Offer& offer = next->second;
    const size_t pinned_bytes = offer.source->pinned_bytes();
    const bool is_stalled =
        !std::exchange(offer.has_progressed, false) && Hoarding::Pins(pinned_bytes);
    const bool ends = ++offer.silent_seconds > kDownloadSilenceSeconds ||
                      offer.hoarding.IsOverdue(is_stalled, pinned_bytes, memory);
    next = ends ? offers_.erase(next) : std::next(next);
  }
}

void DownloadOffers::DropPinned() {
  std::erase_if(
      offers_, [](const auto& each) { return Hoarding::Pins(each.second.source->pinned_bytes()); });
}

}  // namespace server
