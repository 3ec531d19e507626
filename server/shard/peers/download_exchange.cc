#include "server/shard/peers/download_exchange.h"

#include <functional>
#include <utility>

#include "base/field_codec.h"
#include "server/shard/shard.h"

namespace server {

DownloadExchange::DownloadExchange(ShardLoop& loop, Peers& peers)
    : loop_(loop),
      peers_(peers),
      offers_(std::bind_front(&DownloadExchange::Send, this)),
      downloads_(std::bind_front(&DownloadExchange::Send, this)) {}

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

// A session may end with its shard, when the other shards and the links have gone already.
void DownloadExchange::Send(raft::NodeId to, DownloadMessage message) {
  message.from_shard = loop_.index();
  loop_.Defer([this, to, message = std::move(message)]() mutable {
    if (to == self() || to == raft::kNobody) return Deliver(to, std::move(message));
    peers_.SendDownload(to, base::EncodeFields(message));
  });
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
  if (message.kind == kWindow || message.kind == kDrop) return offers_.OnMessage(from, message);
  downloads_.OnMessage(std::move(message));
}

void DownloadExchange::Tick(bool begins_second) {
  if (loop_.shared().memory.pressure == MemoryPressure::kExhausted) offers_.DropPinned();
  if (!begins_second) return;
  offers_.OnSecond(loop_.state().memory);
  downloads_.OnSecond();
}

}  // namespace server
