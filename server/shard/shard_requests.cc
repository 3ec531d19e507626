#include "server/shard/shard_requests.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/shard/shard.h"

namespace server {

// Every request of this class is a Carrier, so posting it needs no further allocation.
class ShardRequests::Carrier final : public Mailbox::Message, public CommandRequest {
 public:
  explicit Carrier(ShardRequests& from) : sender(from) {}

  void Deliver(std::unique_ptr<Message> self) override {
    receiver->Receive(std::unique_ptr<Carrier>(static_cast<Carrier*>(self.release())));
  }

  ShardRequests& sender;
  ShardRequests* receiver = nullptr;
};

ShardRequests::ShardRequests(ShardLoop& loop, const SessionContext& context, Clients& clients)
    : loop_(loop),
      context_(context),
      clients_(clients),
      runner_(context, {.on_done =
                            [this](std::unique_ptr<CommandRequest> request) {
                              ShardRequests& sender = static_cast<Carrier&>(*request).sender;
                              Post(std::move(request), sender);
                            },
                        .on_ran = std::bind_front(&ShardRequests::OnRan, this)}) {}

std::unique_ptr<CommandRequest> ShardRequests::NewRequest(uint32_t partition) {
  if (loop_.group().IndexOf(partition) == loop_.index()) return nullptr;
  if (pool_.empty()) return std::make_unique<Carrier>(*this);
  std::unique_ptr<CommandRequest> request = std::move(pool_.back());
  pool_.pop_back();
  return request;
}

void ShardRequests::Send(std::unique_ptr<CommandRequest> request) {
  ShardGroup& group = loop_.group();
  ShardRequests& owner = group[group.IndexOf(request->partition)].requests();
  Post(std::move(request), owner);
}

void ShardRequests::Post(std::unique_ptr<CommandRequest> request, ShardRequests& to) {
  std::unique_ptr<Carrier> carrier(static_cast<Carrier*>(request.release()));
  carrier->receiver = &to;
  carrier->urgent = &to != &carrier->sender;  // A busy shard must still refuse it.
  Mailbox* mailbox = &to.loop_.mailbox();
  mailbox->PostWithoutWaking(std::move(carrier));
  if (std::ranges::find(to_wake_, mailbox) == to_wake_.end()) to_wake_.push_back(mailbox);
}

void ShardRequests::Flush() {
  for (Mailbox* mailbox : to_wake_) mailbox->Wake();
  to_wake_.clear();
}

void ShardRequests::Receive(std::unique_ptr<Carrier> carrier) {
  constexpr size_t kPooledMax = 1024;
  if (&carrier->sender == this) {
    if (ClientSession* session = clients_.Find(carrier->connection)) session->OnReplies(*carrier);
    carrier->Clear();
    if (pool_.size() < kPooledMax) pool_.push_back(std::move(carrier));
  } else if (const std::optional<scripting::Kind> script = loop_.state().busy_with) {
    runner_.Refuse(std::move(carrier), scripting::BusyError(*script));
  } else {
    // The mailbox has updated the time, but another client's commands may have taken long since.
    if (std::exchange(last_client_, carrier->options.client) != carrier->options.client)
      loop_.UpdateTime();
    runner_.Run(std::move(carrier));
  }
}

void ShardRequests::OnRan(const Request& request, uint64_t ticks) {
  const CommandTimer& timer = context_.stats.timer();
  const uint64_t ns = timer.SlowNsOf(ticks);
  if (!timer.IsSlow(ns)) [[likely]]
    return;
  const std::optional<ClientAddress> client = clients_.AddressOf(request.client);
  if (!client) return context_.stats.OnSlowCommand(*request.command, request.args, ns, nullptr);
  loop_.group().On(client->shard, [command = request.command, ns, connection = client->connection,
                                   args = std::vector<std::string>(
                                       request.args.begin(), request.args.end())](Shard& shard) {
    const std::vector<std::string_view> views(args.begin(), args.end());
    shard.command_stats().OnSlowCommand(*command, views, ns, shard.clients().Find(connection));
  });
}

}  // namespace server
