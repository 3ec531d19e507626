#include "server/shard/shard_requests.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/call/key_positions.h"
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

// Scripts are not portable: a borrower could not answer its own clients while one runs for long.
void ShardRequests::Send(uint32_t partition, std::function<void()> run, bool may_run_script) {
  std::unique_ptr<Mailbox::Message> message = Mailbox::MessageOf(std::move(run));
  message->urgent = true;
  message->portable = !may_run_script;
  ShardGroup& group = loop_.group();
  Post(std::move(message), group[group.IndexOf(partition)].loop().mailbox());
}

void ShardRequests::Post(std::unique_ptr<CommandRequest> request, ShardRequests& to) {
  std::unique_ptr<Carrier> carrier(static_cast<Carrier*>(request.release()));
  const bool is_reply = &to == &carrier->sender;
  carrier->receiver = &to;
  carrier->urgent = !is_reply;  // A busy shard must still refuse it.
  carrier->portable =
      is_reply || std::ranges::none_of(carrier->commands.items(),
                                       [](const auto& item) { return IsScript(*item.command); });
  Post(std::move(carrier), to.loop_.mailbox());
}

void ShardRequests::Post(std::unique_ptr<Mailbox::Message> message, Mailbox& to) {
  to.PostWithoutWaking(std::move(message));
  if (std::ranges::find(to_wake_, &to) == to_wake_.end()) to_wake_.push_back(&to);
}

void ShardRequests::Exchange() {
  if (to_wake_.empty()) return;
  ShardGroup& group = loop_.group();
  if (!group.lends_home() || std::erase(to_wake_, &group[0].loop().mailbox()) == 0) return Flush();
  Mailbox& own = loop_.mailbox();
  bool has_replies = false;
  group.BorrowHome([&](Shard& home) {
    const bool has_work = home.RunForBorrower();
    has_replies = std::erase(home.requests().to_wake_, &own) != 0;
    home.requests().Flush();
    return has_work;
  });
  if (has_replies && own.DeliverPortable()) own.Wake();
  Flush();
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
