#include "server/transfer/backup/export_calls.h"

#include <fmt/format.h>

#include <utility>

#include "base/field_codec.h"
#include "server/call/protocol_version.h"
#include "server/transfer/backup/export_040.h"

namespace server {
namespace {

constexpr AskLimits kExportLimits{.timeout_ms = 15'000, .slow_clock = true, .resend_ms = 1000};

// Clients wait during a cut, and the file waits for rows.
uint64_t PollMs(ExportRequest::Kind kind) {
  return kind == ExportRequest::Kind::kCut || kind == ExportRequest::Kind::kRows ? 1 : 20;
}

}  // namespace

ExportCalls::ExportCalls(Shard& home, Serve serve)
    : home_(home),
      serve_(std::move(serve)),
      asker_(home.loop(), home.state().time, base::RandomBits(), kExportLimits) {
  home.group().export_inbox() = std::bind_front(&ExportCalls::OnFrame, this);
}

ExportCalls::~ExportCalls() { home_.group().export_inbox() = nullptr; }

void ExportCalls::Ask(raft::NodeId node, ExportRequest request, Done done,
                      std::optional<base::Lifetime::Token> owner) {
  auto finish = [this, node, done = std::move(done)](Asker<ExportReply>::Replies replies) {
    if (!replies.empty()) return done(std::move(replies.at(node)));
    const Topology& topology = *home_.state().topology;
    done(ExportReply::Failed(fmt::format("node {} does not answer", NameOf(topology, node))));
  };
  const uint64_t poll_ms = PollMs(request.kind);
  Asker<ExportReply>::Request ask{
      .nodes = {node},
      .send = std::bind_front(&ExportCalls::Send, this, std::move(request)),
      .done = std::move(finish),
      .owner = std::move(owner),
      .poll_ms = poll_ms};
  home_.loop().Defer(lifetime_.Guard([this, ask = std::move(ask)] { asker_.Ask(ask); }));
}

bool ExportCalls::Send(const ExportRequest& request, const AskAttempt& to) {
  const Topology& topology = *home_.state().topology;
  if (to.node == topology.self) {
    OnReply(to.node, to.id, serve_(request));
    return true;
  }
  const ClusterNode* peer = topology.Find(to.node);
  // One late heartbeat must not end a long transfer.
  const bool is_doubtful = peer == nullptr || !peer->connected || peer->suspected;
  if (is_doubtful && to.silent_ms > kExportLimits.resend_ms / 2) return false;
  home_.peers().Send(to.node, PeerFrame::kExport,
                     topology.protocol_version <= kProtocolOf040
                         ? EncodeExportFor040(to.id, request)
                         : base::EncodeFields(ExportForm::kRequest, to.id, request));
  return true;
}

void ExportCalls::OnFrame(raft::NodeId from, std::string_view payload) {
  base::Reader in(payload);
  const auto form = in.Take<ExportForm>();
  const auto id = in.Take<uint64_t>();
  const std::string_view message = in.TakeBytes(in.rest());
  if (!in.ok()) return;
  if (form == ExportForm::kReply) {
    if (auto reply = base::DecodeKnownFields<ExportReply>(message))
      OnReply(from, id, std::move(*reply));
  } else if (form == ExportForm::kRequest) {
    if (const auto request = base::DecodeKnownFields<ExportRequest>(message)) {
      home_.peers().Send(from, PeerFrame::kExport,
                         base::EncodeFields(ExportForm::kReply, id, serve_(*request)));
    }
  } else if (form == kExportReplyOf040) {
    if (auto reply = DecodeExportReplyOf040(message)) OnReply(from, id, std::move(*reply));
  } else if (form == kExportRequestOf040) {
    if (const auto request = DecodeExportRequestOf040(message))
      home_.peers().Send(from, PeerFrame::kExport, EncodeExportFor040(id, serve_(*request)));
  }
}

void ExportCalls::OnReply(raft::NodeId from, uint64_t id, ExportReply reply) {
  if (reply.status == ExportReply::Status::kPending) return asker_.OnNotYet(from, id);
  asker_.OnReply(from, id, std::move(reply));
}

}  // namespace server
