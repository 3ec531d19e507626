#include "server/shard/peers/call_sender.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/system_random.h"
#include "resp/memory_errors.h"
#include "server/call/peer_commands.h"
#include "server/cluster/forwarding/call_codec.h"
#include "server/cluster/forwarding/protocol_040.h"
#include "server/cluster/peer/send_queue.h"

namespace server {
namespace {

CallOrigin OriginOf(const PartitionCall& call, raft::Term term, uint64_t now_ms) {
  const int64_t waited_ms = call.began_ms ? static_cast<int64_t>(now_ms) - *call.began_ms : 0;
  return {.term = term,
          .client = call.caller.client,
          .waited_ms = static_cast<uint64_t>(std::max<int64_t>(waited_ms, 0)),
          .touches = call.caller.touches,
          .tracks = call.caller.tracker != nullptr,
          .no_loop = call.caller.no_loop};
}

// Job queues do not handle UNCERTAIN from a pop, transaction or script. For a plain command, a
// receipt would add a sixth to its cost.
bool IsWorthReceipt(const PartitionCall& call) {
  if (call.transaction || call.may_span) return true;
  const Command* command = call.steps.front().command;
  return command == &commands::kBarrier ||
         (command != nullptr && (command->flags & kBlocking) != 0);
}

}  // namespace

CallSender::CallSender(ShardLoop& loop, HostTable& hosts, Peers& peers, PartitionsApi& router)
    : loop_(loop),
      hosts_(hosts),
      peers_(peers),
      forwarder_(base::RandomBits(), static_cast<uint16_t>(loop.index()),
                 {.send = std::bind_front(&CallSender::Send, this),
                  .end = std::bind_front(&Peers::SendCallEnd, &peers),
                  .again = std::bind_front(&PartitionsApi::Submit, &router),
                  .room = std::bind_front(&Peers::SendCallRoom, &peers)},
                 loop.state().memory),
      shared_scripts_(loop, loop.state().time, base::RandomBits(), {.timeout_ms = 1000}) {}

// A call from another node is not passed on. That node looks for the leader itself.
bool CallSender::Forward(uint32_t partition, raft::NodeId leader, Deferred& command) {
  const Settings& settings = loop_.settings();
  if (!command.caller.IsForwarded(settings.forwards()) || !command.call || command.caller.remote)
    return false;
  if (command.room.bytes == 0 && partition != kControlGroup && command.call->returns_values())
    command.room.bytes = base::kUnreservedBytes;
  if (command.room.bytes != 0 && loop_.instruments()) loop_.instruments()->Adjust(command.room);
  // Only a node with a replica sees receipts.
  const PartitionHost* host = hosts_.FindStarted(partition);
  const bool gets_receipts =
      host != nullptr && WantsReceipts(*command.call) && partition != kControlGroup;
  forwarder_.Forward(partition, leader, std::move(command), loop_.state().time.slow_ms(),
                     static_cast<uint64_t>(settings.cluster_election_wait),
                     gets_receipts ? host->core().term() : 0);
  return true;
}

// Clients of one Redis know no UNCERTAIN at all. The steps of transactions may be repeated anyway.
bool CallSender::WantsReceipts(const PartitionCall& call) const {
  if (call.strictest() == &commands::kSlotChunk) return false;
  if (loop_.settings().one_redis()) return !commands::IsTransactionStep(*call.strictest());
  return IsWorthReceipt(call);
}

bool CallSender::Send(raft::NodeId to, uint32_t partition, const CallHeader& header,
                      const PartitionCall& call, const Forwarder::Terms& terms) {
  std::optional<CallOrigin> origin;
  const bool needs_origin = WantsReceipts(call) || call.caller.tracks || !call.caller.touches;
  if (needs_origin && partition != kControlGroup) {
    origin = OriginOf(call, terms.term, loop_.monotonic_ms());
  } else if (call.caller.client != 0 || terms.room_bytes != 0) {
    // A command that waits for a lock holds up the later ones of its own client only. The leader
    // also names the client in its RemoteCounts.
    origin = {.client = call.caller.client, .only_client = true};
  }
  if (origin) origin->room_bytes = terms.room_bytes;
  if (!SentScripts::Concern(call)) return peers_.SendCall(to, partition, header, call, origin);

  const auto completed =
      sent_scripts_[to].Complete(partition, call, loop_.shared().scripts.library);
  // The peer keeps a source even if it refuses or delays the call. Nothing awaits the reply.
  const auto send_source = [&](const scripting::Library::EntryPtr& script) {
    return peers_.SendCall(to, partition, {raft::kNobody, header.shard, kScriptAttempt, /*id=*/0},
                           ScriptCall(*script->source, {.is_evictable = !script->loaded}));
  };
  const bool sent =
      std::ranges::all_of(completed.sources, send_source) &&
      peers_.SendCall(to, partition, header, completed.call ? *completed.call : call, origin);
  if (!sent) sent_scripts_.erase(to);
  return sent;
}

void CallSender::ShareScript(std::optional<std::string_view> source, std::function<void()> done) {
  const Topology& topology = *loop_.state().topology;
  if (!topology.cluster_enabled || !loop_.settings().forwards()) return done();
  std::vector<raft::NodeId> others;
  for (const ClusterNode& node : topology.nodes) {
    if (node.id != topology.self) others.push_back(node.id);
  }
  const PartitionCall call = ScriptCall(source);  // It is sent once, within Ask.
  const auto send = [this, &call](const AskAttempt& to) {
    // The reply echoes the header, whose sender so identifies the node.
    const CallHeader header{to.node, static_cast<uint16_t>(loop_.index()), kScriptAttempt, to.id};
    return peers_.SendCall(to.node, kControlGroup, header, call);
  };
  shared_scripts_.Ask({.nodes = std::move(others),
                       .send = send,
                       .done = [done = std::move(done)](auto) { done(); }});
}

// The reply of a read has no room, and will be copied.
bool CallSender::MustDrop(const PartitionCall& call, size_t reply_bytes) const {
  const base::BudgetRef memory = loop_.state().memory;
  return reply_bytes > UnaskedBytesOf(PeerFrame::kCallReply, memory) && !call.returns_values() &&
         !IsClientWrite(call) && !base::MayAllocate(memory, base::MemoryUse::kReplica, reply_bytes);
}

void CallSender::OnReply(raft::NodeId from, uint32_t partition, const CallHeader& header,
                         PeerFrame kind, std::string reply) {
  if (header.attempt == kScriptAttempt) return shared_scripts_.OnReply(header.sender, header.id);
  // PartJoiner leaves only the header of a reply that it has dropped.
  const bool is_dropped = reply.empty() || reply == kDroppedReplyOf040;
  if (is_dropped || (kind == PeerFrame::kCallReply && reply.size() > base::kUnreservedBytes)) {
    const PartitionCall* call = forwarder_.CallFor(partition, header);
    if (call == nullptr) return;
    if (is_dropped && IsClientWrite(*call))  // Only a leader of 0.4.0 lets that happen.
      return forwarder_.OnReply(partition, header, Outcome::Of(Outcome::Status::kUnknown));
    if (is_dropped || MustDrop(*call, reply.size())) std::string(resp::kRefusedReply).swap(reply);
  }
  Outcome outcome = DecodeOutcome(std::move(reply));
  // A call that this node has given up would hold up its client's later calls.
  if (outcome.wanted_bytes != 0 && forwarder_.CallFor(partition, header) == nullptr)
    return peers_.SendCallRoom(from, partition, header, {});
  // The leader may have flushed its scripts.
  if (outcome.reply.starts_with("-NOSCRIPT ")) sent_scripts_.clear();
  forwarder_.OnReply(partition, header, std::move(outcome));
}

void CallSender::Tick() {
  if (loop_.state().clustered()) {
    for (const auto& host : hosts_.all())
      forwarder_.OnReceipts(host->id(), host->partition().applier().TakeReceipts());
  }
  forwarder_.PinSlowScripts(loop_.monotonic_ms(),
                            static_cast<uint64_t>(loop_.settings().cluster_busy_timeout));
  forwarder_.Tick(loop_.state().time.slow_ms());
}

}  // namespace server
