#include "server/client/request_runner.h"

#include <cassert>
#include <string>

#include "server/call/ticks.h"

namespace server {

void RequestRunner::Run(std::unique_ptr<CommandRequest> request) {
  if (free_.empty()) {
    free_.push_back(requests_.size());
    requests_.emplace_back();
  }
  const size_t waiter = free_.back();
  free_.pop_back();
  running_ = request.get();
  requests_[waiter] = std::move(request);

  PartitionHost* host = context_.hosts.Find(running_->partition);
  Prepare(*running_, host);
  for (size_t i = 0; i < running_->commands.size(); ++i) {
    if (host == nullptr || !RunDirectly(*running_, i, *host)) Submit(*running_, i, waiter);
  }
  running_ = nullptr;
  Continue(waiter);
}

void RequestRunner::Refuse(std::unique_ptr<CommandRequest> request, std::string_view error) const {
  resp::Writer reply(request->replies.buffer(), 2);
  for (size_t i = 0; i < request->commands.size(); ++i) reply.Error(error);
  request->replies.Close(nullptr, {});
  request->may_have_errors = true;
  events_.on_done(std::move(request));
}

// Prefetches the keys in two passes, like Pipeline.
void RequestRunner::Prepare(const CommandRequest& request, PartitionHost* host) {
  const size_t count = request.commands.size();
  if (prepared_.size() < count) prepared_.resize(count);
  for (size_t i = 0; i < count; ++i) {
    request.commands.Read(i, prepared_[i].parsed);
    prepared_[i].first_key.reset();
  }
  if (host == nullptr || count < 2) return;
  storage::Keyspace& keyspace = host->keyspace();
  storage::Database& database = keyspace.database(request.options.database);
  for (size_t i = 0; i < count; ++i) {
    if (request.commands[i].command->keys.first != 1) continue;
    prepared_[i].first_key = keyspace.Hash(prepared_[i].parsed.args[1]);
    database.Prefetch(prepared_[i].first_key->hash);
  }
  for (size_t i = 0; i < count; ++i) {
    if (prepared_[i].first_key) database.PrefetchItem(prepared_[i].first_key->hash);
  }
}

// Returns false if the command has to wait, to be forwarded or to be refused.
bool RequestRunner::RunDirectly(CommandRequest& request, size_t index, PartitionHost& host) {
  const CallOptions& options = request.options;
  const Command& command = *request.commands[index].command;
  if (host.deferred().MayDelay(command, prepared_[index].parsed.args, options.client) ||
      FollowsForwarded(context_.state, context_.forwarder, request.partition, options.stale))
    return false;
  Partition& partition = host.partition();
  context_.hosts.Activate(host);
  if (partition.Admit(command, options.stale, context_.state.time.monotonic_ms) != Admission::kYes)
    return false;

  Request call;
  call.command = &command;
  call.args = prepared_[index].parsed.args;
  call.raw = prepared_[index].parsed.raw;
  call.database = options.database;
  call.stale = options.stale;
  call.first_key = prepared_[index].first_key;
  call.touches = options.touches;
  call.client = options.client;
  call.tracker = options.tracker;
  call.user = options.rights.get();
  call.any_slot = options.any_slot;
  const CommandTimer& timer = context_.stats.timer();
  const bool timed = request.commands.size() == 1 || timer.Times(&command, call.raw.size());
  std::string& out = request.replies.buffer();
  const size_t begin = out.size();
  resp::Writer reply(out, options.resp_version);
  const uint64_t began = timed ? ReadTicks() : 0;
  const Gate gate = partition.Execute(call, reply);
  if (timed) {
    const uint64_t ticks = ReadTicks() - began;
    context_.stats.OnRanForOtherShard(command, ticks);
    events_.on_ran(call, ticks);
    if (ticks > CommandTimer::kLongTicks) context_.owner.RefreshTime();
  }
  if (out[begin] == '-') request.may_have_errors = true;
  request.replies.Close(&partition, gate);
  host.deferred().ServeBlocked();
  return true;
}

void RequestRunner::Submit(CommandRequest& request, size_t index, size_t waiter) {
  const CommandList::Item& item = request.commands[index];
  Deferred command = request.options.Apply(*item.command, prepared_[index].parsed.args, item.slot);
  request.may_have_errors = true;
  command.answer = [this, waiter, reservation = request.replies.Reserve()](Outcome outcome) {
    CommandRequest* waiting = requests_[waiter].get();
    assert(waiting != nullptr);  // A request stays until all its reservations are filled.
    if (waiting->replies.Fill(reservation, std::move(outcome.reply))) Continue(waiter);
  };
  context_.services.partitions.Submit(request.partition, std::move(command));
}

// A waiter of an earlier request with the same index may call this, which does no harm.
void RequestRunner::Continue(size_t waiter) {
  CommandRequest* request = requests_[waiter].get();
  if (request == nullptr || request == running_) return;
  (void)request->replies.Ready();
  if (!request->replies.waits()) {
    free_.push_back(waiter);
    events_.on_done(std::move(requests_[waiter]));
  } else if (const OutputQueue::Blocked* blocked = request->replies.TakeBlocked()) {
    context_.hosts.Find(request->partition)
        ->replies()
        .AddConnectionWaiter(blocked->gate, kWaiterBit | waiter);
  }
}

void RequestRunner::OnGatesFailed(const GateError& error) {
  for (size_t waiter = 0; waiter < requests_.size(); ++waiter) {
    CommandRequest* request = requests_[waiter].get();
    if (request == nullptr || request->partition != error.partition->id()) continue;
    request->may_have_errors = true;
    request->replies.Fail(error);
    Continue(waiter);
  }
}

}  // namespace server
