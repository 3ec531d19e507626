// Commands of this node's clients that leaders on other nodes run, and theirs that run here
// (cluster-forward; see forwarder.h).
#include "server/call/replies.h"
#include "server/node/node.h"
#include "server/partition/errors.h"
#include "server/partition/partition_call.h"
#include "server/scripting/digest.h"
#include "server/shard/script_host.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// A client of another node has loaded a script, or flushed all of them.
void Hear(const PartitionCall& script, scripting::Library& library) {
  const std::vector<std::string>& sources = script.steps.front().args;
  if (sources.empty()) return library.Forget();
  for (const std::string& source : sources) {
    library.Add(scripting::Digest(source).hex(), std::make_shared<const std::string>(source));
  }
}

bool SendsOrigin(const Shard& shard, raft::NodeId to, uint32_t partition) {
  if (!shard.settings().cluster_standalone || partition == kControlGroup) return false;
  const ClusterNode* node = shard.topology()->Find(to);
  return node != nullptr && node->call_format >= 2;
}

// 0 if this node would see no receipts.
raft::Term ReceiptTerm(const Shard& shard, raft::NodeId leader, uint32_t partition) {
  const PartitionHost* host = shard.RunningHost(partition);
  if (host == nullptr || !SendsOrigin(shard, leader, partition)) return 0;
  return host->partition().replica().core().term();
}

// Small calls may have large replies, which would overflow the link and be lost.
bool IsCongested(Shard& shard, raft::NodeId to, uint32_t partition) {
  constexpr size_t kReplyBytesWaitingMax = 16 << 20;
  const PartitionHost* host = shard.host(partition);
  const size_t held = host != nullptr ? host->partition().gates().held_reply_bytes() : 0;
  return shard.peers().QueuedBytes(to) + held > kReplyBytesWaitingMax;
}

CallOrigin OriginOf(const PartitionCall& call, raft::Term term, uint64_t now_ms) {
  const int64_t waited_ms = call.began_ms ? static_cast<int64_t>(now_ms) - *call.began_ms : 0;
  return {.term = term,
          .client = call.client,
          .waited_ms = static_cast<uint64_t>(std::max<int64_t>(waited_ms, 0)),
          .touches = call.touches,
          .tracks = call.tracker != nullptr,
          .no_loop = call.tracker != nullptr && call.tracker->state->no_loop};
}

void AdoptOrigin(Shard& shard, raft::NodeId from, const CallOrigin& origin, PartitionCall& call) {
  call.client = ForeignClientId(from, origin.client);
  call.began_ms =
      static_cast<int64_t>(shard.monotonic_ms()) - static_cast<int64_t>(origin.waited_ms);
  call.touches = origin.touches;
  if (Standalone* standalone = shard.node().standalone())
    call.tracker = standalone->trackers().For(from, origin);
}

}  // namespace

// With cluster-standalone, a stale read has no forwarded command of its own client before it.
bool Shard::forwards(uint32_t partition, bool stale) const {
  return forwarder_.busy(partition) && !(stale && settings_->cluster_standalone);
}

void Shard::TickForwarder() {
  if (PartitionHost* local = settings_->cluster_standalone ? host(0) : nullptr) {
    forwarder_.OnReceipts(0, local->partition().applier().TakeReceipts());
  }
  forwarder_.Tick(time_.monotonic_ms);
}

Forwarder::Events Shard::ForwarderEvents() {
  return {.send =
              [this](raft::NodeId to, uint32_t partition, const CallHeader& header,
                     const PartitionCall& call, raft::Term term) {
                std::optional<CallOrigin> origin;
                if (SendsOrigin(*this, to, partition))
                  origin = OriginOf(call, term, monotonic_ms());
                if (!SentScripts::Concern(call)) {
                  return peers_->SendCall(to, partition, header, call, origin);
                }
                (void)scripts();  // Makes what keeps them.
                auto& sent = scripts_->sharing().sent;
                const auto completed = sent[to].Complete(call, node_.scripts());
                const bool is_sent =
                    peers_->SendCall(to, partition, header, completed ? *completed : call, origin);
                if (!is_sent) sent.erase(to);
                return is_sent;
              },
          .end = [this](raft::NodeId to, uint32_t partition, const CallHeader& header,
                        KeyWait::End end) { peers_->SendCallEnd(to, partition, header, end); },
          .again = [this](uint32_t partition,
                          Deferred command) { OnPartition(partition, std::move(command)); }};
}

// False: it is not to be forwarded. What another node has forwarded is not sent on: that node looks
// on by itself.
bool Shard::Forward(uint32_t partition, raft::NodeId leader, Deferred& command) {
  const bool wanted = command.forwards || settings_->forwards();
  if (!wanted || !command.call || command.forwarded) return false;
  forwarder_.Forward(partition, leader, std::move(command), time_.monotonic_ms,
                     static_cast<uint64_t>(settings_->cluster_election_wait),
                     ReceiptTerm(*this, leader, partition));
  return true;
}

void Shard::AbandonCalls(raft::NodeId node) {
  forwarder_.OnLinkBroken(node);
  called_waits_.OnLinkBroken(node);
}

bool Shard::TakeElsewhere(PartitionHost& host, raft::NodeId leader, Deferred& command) {
  return Forward(host.id(), NodeOf(leader), command);
}

void Shard::OnCall(raft::NodeId from, uint32_t partition, std::string_view payload) {
  CallHeader header;
  if (!TakeCallHeader(payload, header)) return;
  const auto answer = [this, from, partition, header](const std::string& reply) {
    // As Forwarder reads it: it did not run, and is to run elsewhere.
    if (reply.starts_with("-MOVED ")) call_fence_.Refused(header, partition);
    peers_->SendCallReply(from, partition, header, reply);
  };
  std::optional<PartitionCall> call = DecodePartitionCall(payload);
  if (!call) return answer(commands::ErrorReply(kUnknownCallError));
  if (IsScriptCall(*call)) {
    Hear(*call, node_.scripts());
    return answer(commands::OkReply());
  }
  if (!call->user.empty()) {
    call->rights = users().all()->Find(call->user);
    if (call->rights == nullptr) return answer(commands::ErrorReply(kUnknownUserError));
  }
  if (call->origin && IsCongested(*this, from, partition))
    return answer(commands::ErrorReply(kCallThrottledError));
  // The same answer as the calls before it got, which brings it back to where they are.
  if (call_fence_.IsOver(header, partition)) return answer(commands::ErrorReply(kCallRefusedError));
  call->any_slot = true;
  call->receipt = {header.sender, header.id};
  if (call->origin) AdoptOrigin(*this, from, *call->origin, *call);
  Deferred command = DeferredOf(std::move(*call), /*slot=*/0);
  command.forwarded = true;
  command.answer = answer;
  if ((command.command->flags & kBlocking) != 0) {
    command.wait = std::make_shared<KeyWait>();
    if (command.call->origin) {
      command.wait->on_resolved = [answer,
                                   row = command.command](const std::vector<std::string>& args) {
        std::string notice(1, kResolvedMark);
        Encode(CallOf(*row, std::vector<std::string_view>(args.begin(), args.end()), 0, 2), notice);
        answer(notice);
      };
    }
    called_waits_.Add(from, header, command.wait);
  }
  OnPartition(partition, std::move(command));
}

void Shard::OnCallReply(uint32_t partition, std::string_view payload) {
  CallHeader header;
  if (!TakeCallHeader(payload, header)) return;
  if (scripts_ && header.attempt == kScriptAttempt) {
    return scripts_->sharing().heard.OnConfirmed(header.sender, header.id);
  }
  // The leader has flushed its scripts, or refused a call that may have carried a source.
  const std::string_view reply = payload.substr(payload.starts_with(kOwnErrorMark) ? 1 : 0);
  if (scripts_ && (reply.starts_with("-NOSCRIPT ") || reply.starts_with("-MOVED ")))
    scripts_->sharing().sent.clear();
  forwarder_.OnReply(partition, header, std::string(payload));
}

// The call's header | KeyWait::End u8
void Shard::OnCallEnd(std::string_view payload) {
  CallHeader header;
  if (!TakeCallHeader(payload, header) || payload.size() != 1) return;
  if (static_cast<uint8_t>(payload[0]) > static_cast<uint8_t>(KeyWait::End::kError)) return;
  called_waits_.End(header, static_cast<KeyWait::End>(payload[0]));
}

}  // namespace server
