#include "server/node/node_audit.h"

#include <utility>

#include "resp/split_args.h"
#include "server/commands/overview/ask_nodes.h"
#include "server/node/framed_file.h"
#include "server/platform/logging/logging.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// The payload of the file's frame, in the varints of base/field_codec.h:
//   version | count | entries, each with the members of AuditEntry
struct AuditFile {
  static constexpr uint64_t kVersion = 1;
  static constexpr size_t kBytesMax = 8 << 20;

  uint64_t version = kVersion;
  std::vector<AuditEntry> entries;

  static auto Fields(auto& self) { return std::tie(self.version, self.entries); }
};

std::string QuotedForLog(std::string_view text) {
  std::string quoted;
  resp::AppendQuoted(text, quoted);
  return quoted;
}

}  // namespace

void NodeAudit::Start() {
  if (!storage_.disk().Exists(path())) return;
  const auto payload = ReadFramedFile(storage_.disk(), path(), AuditFile::kBytesMax);
  const auto file = payload.and_then(overview::Unpack<AuditFile>);
  if (!file || file->version != AuditFile::kVersion) {
    return logging::Warn("{} is damaged or of a newer release, so the audit trail begins anew",
                         path());
  }
  trail().Merge(file->entries);
  (void)trail().TakeChanged();
}

// The pauses bound the work and the log lines that a flood of commands or logins can cause.
void NodeAudit::Tick(uint64_t now_ms) {
  constexpr uint64_t kCommandPauseMs = 100;
  constexpr uint64_t kPauseMs = 1000;
  FetchFromPeer(now_ms);
  trail().ListRunning(static_cast<uint64_t>(shards_[0].state().time.wall_ms) - kPauseMs);
  const AuditTrail::Change change = trail().change();
  const uint64_t pause_ms = change == AuditTrail::Change::kNewCommand ? kCommandPauseMs : kPauseMs;
  if (change != AuditTrail::Change::kNone && now_ms - published_ms_ >= pause_ms) {
    published_ms_ = now_ms;
    Share(LogChanges());
  }
  if (is_unsaved_ && !is_saving_) SaveInBackground();
}

bool NodeAudit::idle() const { return trail().change() == AuditTrail::Change::kNone; }

void NodeAudit::Stop() {
  trail().ListRunning(UINT64_MAX);
  if (!idle()) (void)LogChanges();
  if (is_unsaved_) Save();
}

std::vector<AuditEntry> NodeAudit::LogChanges() {
  std::vector<AuditEntry> changed = trail().TakeChanged();
  is_unsaved_ = storage_.is_writable();
  for (const AuditEntry& entry : changed) {
    logging::Write(
        entry.kind == AuditEntry::kRefusal ? logging::Level::kWarn : logging::Level::kInfo,
        "audit: command={} outcome={} user={} client={} name={} db={} count={}",
        QuotedForLog(entry.command), entry.outcome, QuotedForLog(entry.user), entry.client,
        QuotedForLog(entry.client_name), entry.database, entry.count);
  }
  return changed;
}

// A node that misses them fetches them later. Until then OVERVIEW AUDIT asks the others.
void NodeAudit::Share(const std::vector<AuditEntry>& entries) {
  Shard& home = shards_[0];
  if (entries.empty() || !home.state().clustered() || Speaks040(home.state())) return;
  const overview::Question question{.topic = overview::Question::kTakeAudit,
                                    .texts = {overview::Pack(entries)}};
  overview::AskOtherNodes(home.services(), question, [](const overview::Answers&) {});
}

// This node may be new, or have been away. One peer's trail is enough, since they all share theirs.
void NodeAudit::FetchFromPeer(uint64_t now_ms) {
  constexpr uint64_t kRetryMs = 2000;
  constexpr uint64_t kFetchEveryMs = 30'000;
  Shard& home = shards_[0];
  const Topology& topology = *home.state().topology;
  if (!topology.formed || now_ms < next_fetch_ms_) return;
  std::vector<raft::NodeId> peers;
  for (const ClusterNode& node : topology.nodes) {
    if (node.id != topology.self && node.connected && node.protocol_version >= kProtocolOf050)
      peers.push_back(node.id);
  }
  if (peers.empty()) return;
  next_fetch_ms_ = now_ms + kRetryMs;
  const raft::NodeId peer = peers[fetches_++ % peers.size()];
  const overview::Question question{
      .topic = overview::Question::kAudit, .number = UINT64_MAX, .node = peer};
  overview::AskOtherNodes(home.services(), question, [=, this](overview::Answers answers) {
    const auto entries = overview::Unpack<std::vector<AuditEntry>>(answers[peer]);
    if (!entries) return;
    next_fetch_ms_ = now_ms + kFetchEveryMs;
    trail().Merge(*entries);
  });
}

void NodeAudit::SaveInBackground() {
  is_unsaved_ = false;
  is_saving_ = true;
  shards_[0].loop().executor().Run([this] { Save(); }, [this] { is_saving_ = false; });
}

void NodeAudit::Save() {
  const AuditFile file{.entries = trail().NewestFirst()};
  const storage::Status status = WriteFramedFile(storage_.disk(), path(), overview::Pack(file));
  if (!status && !save_has_failed_)
    logging::Warn("the audit trail is not saved: {}", status.error().what);
  save_has_failed_ = !status;
}

}  // namespace server
