#include "server/api/user_usages.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace server {

UserUsages::Row& UserUsages::Join(std::string_view user) {
  const std::lock_guard lock(mutex_);
  user = user.substr(0, kNameBytesMax);
  auto found = rows_.find(user);
  if (found == rows_.end()) found = rows_.try_emplace(std::string(MakeRoom() ? user : "")).first;
  ++found->second.now_.connections;
  return found->second;
}

bool UserUsages::MakeRoom() {
  if (rows_.size() - rows_.count("") < kUsersMax) return true;
  const auto need = [](const auto& each) {
    return std::pair(each.second.now_.connections != 0 || each.first.empty(), each.second.left_);
  };
  const auto least = std::ranges::min_element(rows_, {}, need);
  if (need(*least).first) return false;
  rows_.erase(least);
  return true;
}

void UserUsages::Add(Row& row, const Usage& usage) {
  const std::lock_guard lock(mutex_);
  row.now_.total = row.now_.total + usage;
}

void UserUsages::Leave(Row& row, bool closes) {
  const std::lock_guard lock(mutex_);
  assert(row.now_.connections > 0);
  --row.now_.connections;
  if (closes) ++row.now_.closed_connections;
  row.left_ = ++leaves_;
}

void UserUsages::Sample(uint64_t now_ms) {
  const std::lock_guard lock(mutex_);
  const uint64_t interval_ms = now_ms - std::exchange(sampled_ms_, now_ms);
  for (auto& [user, row] : rows_)
    row.now_.recent = {row.now_.total - std::exchange(row.at_sample_, row.now_.total), interval_ms};
}

void UserUsages::Reset() {
  const std::lock_guard lock(mutex_);
  for (auto& [user, row] : rows_) row.at_reset_ = row.now_;
}

std::vector<UserUsage> UserUsages::Read(Since since) const {
  const std::lock_guard lock(mutex_);
  std::vector<UserUsage> all;
  for (const auto& [user, row] : rows_) {
    UserUsage& usage = all.emplace_back(row.now_);
    usage.user = user;
    if (since == Since::kStart) continue;
    usage.total = usage.total - row.at_reset_.total;
    usage.closed_connections -= row.at_reset_.closed_connections;
  }
  return all;
}

}  // namespace server
