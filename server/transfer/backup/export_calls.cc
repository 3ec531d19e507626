#include "server/transfer/backup/export_calls.h"

#include <fmt/format.h>

#include <utility>

#include "base/field_codec.h"

namespace server {
namespace {

constexpr int64_t kExportResendMs = 1000;
constexpr uint64_t kExportSilenceMsMax = 15'000;

// The payload, little-endian:  is_reply u8 | call u64 | request or reply
template <typename Message>
void SendExportFrame(Shard& home, raft::NodeId to, uint64_t id, const Message& message) {
  std::string payload;
  base::PutInteger(uint8_t{std::is_same_v<Message, ExportReply>}, payload);
  base::PutInteger(id, payload);
  base::PutFields(message, payload);
  home.peers().Send(to, PeerFrame::kExport, payload);
}

// Clients wait during a cut, and the file waits for rows.
int64_t PollMs(ExportRequest::Kind kind) {
  return kind == ExportRequest::Kind::kCut || kind == ExportRequest::Kind::kRows ? 1 : 20;
}

}  // namespace

ExportCalls::ExportCalls(Shard& home, Serve serve) : home_(home), serve_(std::move(serve)) {
  home.group().export_inbox() = std::bind_front(&ExportCalls::OnFrame, this);
}

ExportCalls::~ExportCalls() { home_.group().export_inbox() = nullptr; }

void ExportCalls::Ask(raft::NodeId node, ExportRequest request, Done done) {
  const uint64_t id = ++last_id_;
  calls_.emplace(id, Call{node, std::move(request), std::move(done), home_.state().time.slow_ms()});
  home_.loop().Defer(lifetime_.Guard([this, id] { Send(id); }));
}

// It replaces the call's earlier timer.
void ExportCalls::SendAfter(int64_t delay_ms, uint64_t id) {
  home_.loop().After(delay_ms, lifetime_.Guard([this, id, sends = ++calls_.at(id).sends] {
    const auto call = calls_.find(id);
    if (call != calls_.end() && call->second.sends == sends) Send(id);
  }));
}

void ExportCalls::Send(uint64_t id) {
  const Call& call = calls_.at(id);
  const Topology& topology = *home_.state().topology;
  if (call.node == topology.self) return OnReply(id, serve_(call.request));
  const auto fail = [&](std::string_view why) {
    OnReply(id, ExportReply::Failed(fmt::format("node {} {}", NameOf(topology, call.node), why)));
  };
  const ClusterNode* peer = topology.Find(call.node);
  const uint64_t silent_ms = home_.state().time.slow_ms() - call.heard_ms;
  // One late heartbeat must not end a long transfer.
  const bool is_doubtful = peer == nullptr || !peer->connected || peer->suspected;
  if (silent_ms > (is_doubtful ? uint64_t{kExportResendMs} / 2 : kExportSilenceMsMax))
    return fail("does not answer");
  SendExportFrame(home_, call.node, id, call.request);
  SendAfter(kExportResendMs, id);
}

void ExportCalls::OnFrame(raft::NodeId from, std::string_view payload) {
  base::Reader in(payload);
  const bool is_reply = in.TakeBool();
  const auto id = in.Take<uint64_t>();
  const std::string_view message = in.TakeBytes(in.rest());
  if (!in.ok()) return;
  if (!is_reply) {
    if (const auto request = base::DecodeFields<ExportRequest>(message))
      SendExportFrame(home_, from, id, serve_(*request));
    return;
  }
  const auto call = calls_.find(id);
  if (call == calls_.end() || call->second.node != from) return;
  if (auto reply = base::DecodeFields<ExportReply>(message)) OnReply(id, std::move(*reply));
}

void ExportCalls::OnReply(uint64_t id, ExportReply reply) {
  if (reply.status != ExportReply::Status::kPending)
    return calls_.extract(id).mapped().done(std::move(reply));
  Call& call = calls_.at(id);
  call.heard_ms = home_.state().time.slow_ms();
  SendAfter(PollMs(call.request.kind), id);
}

}  // namespace server
