#include "server/shard/peers/download_exchange.h"

#include <functional>
#include <utility>

#include "base/field_codec.h"
#include "server/partition/host/reply_congestion.h"
#include "server/shard/shard.h"

namespace server {

DownloadExchange::DownloadExchange(ShardLoop& loop, Peers& peers)
    : loop_(loop),
      peers_(peers),
      offers_(std::bind_front(&DownloadExchange::Send, this)),
      downloads_(std::bind_front(&DownloadExchange::SendLater, this)) {}

raft::NodeId DownloadExchange::self() const {
  return loop_.state().clustered() ? loop_.state().topology->self : raft::kNobody;
}

std::optional<DownloadTicket> DownloadExchange::Offer(const LentValue& value) {
  auto source = OutputSource::OfValue(value.keyspace, value.item,
                                      {.rest = value.rest,
                                       .resp_version = value.resp_version,
                                       .bytes = value.bytes,
                                       .memory = loop_.state().memory});
  DownloadTicket ticket{.node = self(),
                        .shard = loop_.index(),
                        .bytes = source->bytes_left(),
                        .is_estimate = source->is_estimate()};
  return offers_.Add(std::move(source)).transform([&](uint64_t id) {
    ticket.id = id;
    return ticket;
  });
}

void DownloadExchange::Send(raft::NodeId to, DownloadMessage message) {
  message.from_shard = loop_.index();
  if (IsLocal(to)) return Deliver(to, std::move(message));
  peers_.SendDownload(to, base::EncodeFields(message));
}

// A session may end with its shard, when the other shards and the links have gone already.
void DownloadExchange::SendLater(raft::NodeId to, DownloadMessage message) {
  loop_.Defer([this, to, own = std::move(message)]() mutable { Send(to, std::move(own)); });
}

void DownloadExchange::OnFrame(raft::NodeId from, std::string_view payload) {
  if (auto message = base::DecodeFields<DownloadMessage>(payload))
    Deliver(from, std::move(*message));
}

void DownloadExchange::Deliver(raft::NodeId from, DownloadMessage message) {
  using enum DownloadMessage::Kind;
  const uint32_t index = message.to_shard;
  if (index >= loop_.group().size()) return;
  if (index != loop_.index()) {
    Shard& shard = loop_.group()[index];
    return shard.Post(
        [&exchange = shard.download_exchange(), from, own = std::move(message)]() mutable {
          exchange.Deliver(from, std::move(own));
        });
  }
  if (message.kind == kPiece || message.kind == kLost)
    return downloads_.OnMessage(std::move(message));
  offers_.OnMessage(from, message);
  if (!serves_later_) Serve();
}

void DownloadExchange::Serve() {
  offers_.Serve([this](raft::NodeId node) {
    return !IsLocal(node) && AreRepliesCongested(peers_.QueuedBytes(node), loop_.state().memory);
  });
  serves_later_ = offers_.has_work();
  if (serves_later_) loop_.After(/*delay_ms=*/1, [this] { Serve(); });
}

void DownloadExchange::OnSecond() {
  offers_.OnSecond(loop_.state().memory);
  downloads_.OnSecond();
}

}  // namespace server
