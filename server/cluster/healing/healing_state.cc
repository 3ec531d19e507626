#include "server/cluster/healing/healing_state.h"

#include <algorithm>

#include "server/cluster/membership/text_lines.h"

namespace server {
namespace {

using NumberList = std::vector<uint64_t>;

constexpr size_t kNumbersPerLineMax = 2000;
constexpr raft::Term kRestartTermMax = uint64_t{1} << 62;  // Later terms must not overflow.

std::string NumberLine(std::string_view key, const NumberList& numbers) {
  std::string line = std::string(key) + "=";
  for (const uint64_t number : numbers) line += std::to_string(number) + ",";
  return line + "\n";
}

std::optional<NumberList> ParseNumberList(std::string_view text) {
  NumberList numbers;
  bool valid = true;
  ForEachPart(text, ',', [&](std::string_view part) {
    const auto number = base::ParseNumber<uint64_t>(part);
    valid = valid && number && numbers.size() < kNumbersPerLineMax;
    if (valid) numbers.push_back(*number);
  });
  if (!valid) return std::nullopt;
  return numbers;
}

std::string MaintenanceLine(const MaintenanceWindow& window) {
  if (window == MaintenanceWindow()) return "";
  return NumberLine("heal-maintenance", {window.stamp, window.until_ms});
}

}  // namespace

bool GroupRestart::Discards(raft::NodeId replica) const {
  return std::ranges::any_of(discarded, [replica](raft::NodeId newest) {
    return NodeOf(newest) == NodeOf(replica) && replica <= newest;
  });
}

const GroupRestart* HealingRecord::RestartOf(uint32_t partition) const {
  const auto found = restarts.find(partition);
  return found == restarts.end() ? nullptr : &found->second;
}

bool HealingRecord::Overrules(raft::NodeId node, uint32_t partition, raft::Term term) const {
  const GroupRestart* restart = RestartOf(partition);
  if (restart != nullptr && term < restart->term) return true;
  return partition != kControlGroup && fenced.contains(node);
}

std::optional<raft::Position> HealingReport::LogEndOf(uint32_t partition,
                                                      raft::NodeId replica) const {
  const auto found = log_ends.find(partition);
  if (found == log_ends.end() || found->second.generation != GenerationOf(replica))
    return std::nullopt;
  return found->second.last;
}

// Lists of decimal numbers. A line with default values is left out.
//   heal-maintenance=<stamp>,<until>
//   heal-leases=<since>,<known>,<floor>,<restart count>
//   heal-fenced=<node>,<revision>                                     one a node
//   heal-restart=<partition>,<revision>,<term>,<heir>,<discarded>...  one a partition
//   heal-loss=<partition>,<recovered>,<emptied>,<tolerated>           one a partition
std::string Encode(const HealingRecord& record) {
  std::string text = MaintenanceLine(record.maintenance);
  const NumberList leases = {record.leases_since, record.leases_known ? 1U : 0U, record.lease_floor,
                             record.restart_count};
  if (leases != NumberList(leases.size())) text += NumberLine("heal-leases", leases);
  for (const auto& [node, since] : record.fenced) text += NumberLine("heal-fenced", {node, since});
  for (const auto& [partition, restart] : record.restarts) {
    NumberList numbers = {partition, restart.revision, restart.term, restart.heir};
    for (const raft::NodeId replica : restart.discarded) numbers.push_back(replica);
    text += NumberLine("heal-restart", numbers);
  }
  for (const auto& [partition, loss] : record.losses)
    text += NumberLine("heal-loss", {partition, loss.recovered, loss.emptied, loss.tolerated});
  return text;
}

bool ReadLine(std::string_view key, std::string_view value, HealingRecord& record) {
  if (!key.starts_with("heal-")) return true;
  const NumberList all = ParseNumberList(value).value_or(NumberList());
  if (key == "heal-maintenance") {
    if (all.size() != 2) return false;
    record.maintenance = {all[0], all[1]};
  } else if (key == "heal-leases") {
    if (all.size() != 4) return false;
    record.leases_since = all[0];
    record.leases_known = all[1] != 0;
    record.lease_floor = all[2];
    record.restart_count = all[3];
  } else if (key == "heal-fenced") {
    if (all.size() != 2) return false;
    record.fenced[all[0]] = all[1];
  } else if (key == "heal-loss") {
    if (all.size() != 4 || all[0] >= kControlGroup) return false;
    record.losses[static_cast<uint32_t>(all[0])] = {all[1], all[2], all[3]};
  } else if (key == "heal-restart") {
    if (all.size() < 4 || all[0] >= kControlGroup || all[2] > kRestartTermMax) return false;
    record.restarts[static_cast<uint32_t>(all[0])] = {
        all[1], all[2], all[3], {all.begin() + 4, all.end()}};
  }
  return true;
}

//   heal-overdue=<node>,...  heal-lapsed=<node>,...  heal-room=<stored>,<spare>
//   heal-maintenance=<stamp>,<until>  heal-restarts=
//   heal-log-end=<partition>,<generation>,<term>,<index>  one a partition
std::string Encode(const HealingReport& report) {
  std::string text = MaintenanceLine(report.maintenance);
  if (!report.overdue.empty()) text += NumberLine("heal-overdue", report.overdue);
  if (report.lapsed) text += NumberLine("heal-lapsed", *report.lapsed);
  if (report.room != NodeRoom())
    text += NumberLine("heal-room", {report.room.stored_bytes, report.room.spare_bytes});
  if (report.restarts_with_data) text += NumberLine("heal-restarts", {});
  for (const auto& [partition, end] : report.log_ends)
    text += NumberLine("heal-log-end", {partition, end.generation, end.last.term, end.last.index});
  return text;
}

bool ReadLine(std::string_view key, std::string_view value, HealingReport& report) {
  if (!key.starts_with("heal-")) return true;
  std::optional<NumberList> all = ParseNumberList(value);
  if (!all) return false;
  if (key == "heal-restarts") report.restarts_with_data = true;
  if (key == "heal-maintenance" || key == "heal-room") {
    if (all->size() != 2) return false;
    if (key == "heal-room") report.room = {all->front(), all->back()};
    if (key == "heal-maintenance") report.maintenance = {all->front(), all->back()};
  }
  if (key == "heal-log-end") {
    const NumberList& row = *all;
    if (row.size() != 4 || row[0] > kControlGroup || row[1] > kGenerationMask) return false;
    report.log_ends[static_cast<uint32_t>(row[0])] = {static_cast<Generation>(row[1]),
                                                      {row[2], row[3]}};
  }
  std::ranges::sort(*all);
  if (key == "heal-overdue") report.overdue = *all;
  if (key == "heal-lapsed") report.lapsed = *all;
  return true;
}

}  // namespace server
