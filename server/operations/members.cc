#include "server/operations/members.h"

#include <algorithm>
#include <ranges>

namespace server::operations {
namespace {

std::vector<std::string> NamesOf(const Member& member) {
  std::vector<std::string> names = {member.id, member.name};
  for (const std::string& host :
       {member.host, member.hostname, member.hostname.substr(0, member.hostname.find('.'))}) {
    if (host.empty()) continue;
    names.push_back(host);
    const std::string prefix = host.contains(':') ? "[" + host + "]:" : host + ":";
    for (const uint64_t port : {member.port, member.tls_port}) {
      if (port != 0) names.push_back(prefix + std::to_string(port));
    }
  }
  return names;
}

std::string Joined(std::ranges::range auto&& words, std::string_view separator) {
  return {std::from_range, words | std::views::join_with(separator)};
}

}  // namespace

std::vector<size_t> MembersNamed(std::span<const Member> members, std::string_view name) {
  constexpr size_t kIdPrefixSizeMin = 4;
  std::vector<size_t> found;
  for (size_t i = 0; i < members.size(); ++i) {
    const bool is_prefix = name.size() >= kIdPrefixSizeMin && members[i].id.starts_with(name);
    if (is_prefix || std::ranges::contains(NamesOf(members[i]), name)) found.push_back(i);
  }
  return found;
}

std::expected<size_t, std::string> FindMember(std::span<const Member> members,
                                              std::string_view name) {
  const std::vector<size_t> found = MembersNamed(members, name);
  if (found.size() == 1) return found.front();
  const auto shown = std::views::transform([members](size_t index) {
    return members[index].name + " (" + members[index].id.substr(0, 8) + ")";
  });
  if (found.empty()) {
    return std::unexpected("No node is called " + std::string(name) + ". The nodes are " +
                           Joined(std::views::iota(0UZ, members.size()) | shown, ", ") + ".");
  }
  return std::unexpected(std::string(name) + " could mean " + Joined(found | shown, " or ") + ".");
}

// The cluster checks one node at a time, so it would empty all but the last one before it refuses.
std::expected<Question, std::string> QuestionBefore(const Departure& departure) {
  std::vector<std::string> names;
  uint64_t staying = 0;
  for (const Member& member : departure.members) {
    if (std::ranges::contains(departure.ids, member.id)) {
      names.push_back(member.name);
    } else if (member.is_active) {
      ++staying;
    }
  }
  if (staying == 0)
    return std::unexpected("No node would be left to hold the data. Nothing was changed.");
  std::string cost;
  if (staying < departure.replication_factor) {
    cost = "Each partition will have only " + std::to_string(staying) + " of its " +
           std::to_string(departure.replication_factor) + " replicas. ";
  }
  const bool removes = departure.kind == Departure::Kind::kRemoval;
  if (removes) cost += "A removed node can rejoin only with an empty dir. ";
  return Question{cost + (removes ? "Remove " : "Drain ") + Joined(names, ", ") + "?",
                  !cost.empty()};
}

}  // namespace server::operations
