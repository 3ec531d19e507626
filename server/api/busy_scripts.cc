#include "server/api/busy_scripts.h"

#include <algorithm>

#include "base/field_codec.h"

namespace server {

// The end of a script and its last report travel on different links. An entry therefore outlives
// its script, and ignores later reports.
void BusyScripts::Update(raft::NodeId node, const Report& report, uint64_t now_ms) {
  const std::lock_guard lock(mutex_);
  Entry& entry = entries_[{node, report.serial}];
  if (!entry.report.ended) entry.report = report;
  entry.heard_ms = now_ms;
  std::erase_if(entries_, [now_ms](const auto& each) {
    return now_ms > each.second.heard_ms + 4 * kValidMs;
  });
  uint64_t until_ms = 0;
  for (const auto& [id, each] : entries_) {
    if (!each.runs(now_ms) || !each.report.over_threshold) continue;
    until_ms = std::max(until_ms, each.heard_ms + kValidMs);
    refusing_kind_ = each.report.kind;
  }
  refuses_until_ms_ = until_ms;
}

// serial u64 | is a function u8 | over_threshold u8 | written u8 | killed u8 | ended u8
std::string BusyScripts::Encode(const Report& report) {
  return base::EncodeFields(report.serial, report.kind == scripting::Kind::kFunction,
                            report.over_threshold, report.written, report.killed, report.ended);
}

std::string BusyScripts::EncodeOwn() const {
  const std::lock_guard lock(mutex_);
  std::string out;
  for (const auto& [id, entry] : entries_) {
    if (id.first == raft::kNobody && !entry.report.ended) out += Encode(entry.report);
  }
  return out;
}

void BusyScripts::Decode(raft::NodeId node, std::string_view bytes, uint64_t now_ms) {
  for (base::Reader in(bytes); !in.AtEnd();) {
    const Report report{
        .serial = in.Take<uint64_t>(),
        .kind = in.TakeBool() ? scripting::Kind::kFunction : scripting::Kind::kScript,
        .over_threshold = in.TakeBool(),
        .written = in.TakeBool(),
        .killed = in.TakeBool(),
        .ended = in.TakeBool()};
    if (!in.ok()) return;
    Update(node, report, now_ms);
  }
}

std::optional<BusyScripts::Id> BusyScripts::PickRemote(scripting::Kind kind,
                                                       uint64_t now_ms) const {
  const std::lock_guard lock(mutex_);
  std::optional<Id> picked;
  for (const auto& [id, entry] : entries_) {
    if (id.first == raft::kNobody || !entry.runs(now_ms)) continue;
    if (entry.report.kind == kind && !entry.report.written) return id;
    picked = id;
  }
  return picked;
}

std::optional<BusyScripts::Report> BusyScripts::Find(const Id& id, uint64_t now_ms) const {
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find(id);
  if (found == entries_.end()) return std::nullopt;
  Report report = found->second.report;
  report.ended = !found->second.runs(now_ms);
  return report;
}

void BusyScripts::RequestKill(const Id& id) {
  const std::lock_guard lock(mutex_);
  if (const auto found = entries_.find(id); found != entries_.end())
    found->second.kill_requested = true;
}

std::vector<uint64_t> BusyScripts::KillsFor(raft::NodeId node) const {
  const std::lock_guard lock(mutex_);
  std::vector<uint64_t> serials;
  for (const auto& [id, entry] : entries_) {
    if (id.first == node && entry.kill_requested && !entry.report.ended)
      serials.push_back(id.second);
  }
  return serials;
}

}  // namespace server
