#include "raft/core/configuration.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/little_endian.h"

namespace raft {
namespace {

constexpr size_t kShortCountMax = 127;

void PutList(const std::vector<NodeId>& ids, size_t ids_max, std::string& out) {
  assert(ids.size() <= ids_max);
  if (ids.size() <= kShortCountMax) {
    out.push_back(static_cast<char>(ids.size()));
  } else {
    out.push_back(static_cast<char>(0x80 | (ids.size() >> 8)));
    out.push_back(static_cast<char>(ids.size() & 0xFF));
  }
  for (const NodeId id : ids) base::PutInteger(id, out);
}

std::optional<size_t> TakeCount(std::string_view& bytes) {
  if (bytes.empty()) return std::nullopt;
  const size_t first = static_cast<uint8_t>(bytes[0]);
  bytes.remove_prefix(1);
  if (first <= kShortCountMax) return first;
  if (bytes.empty()) return std::nullopt;
  const size_t count = ((first & 0x7F) << 8) | static_cast<uint8_t>(bytes[0]);
  bytes.remove_prefix(1);
  // The encoding is canonical, so that equal configurations have equal bytes.
  if (count <= kShortCountMax) return std::nullopt;
  return count;
}

std::optional<std::vector<NodeId>> TakeList(size_t ids_max, std::string_view& bytes) {
  const std::optional<size_t> announced = TakeCount(bytes);
  if (!announced || *announced > ids_max || bytes.size() < *announced * 8) return std::nullopt;
  const size_t count = *announced;

  std::vector<NodeId> ids(count);
  for (NodeId& id : ids) {
    id = base::GetInteger<NodeId>(bytes.data());
    bytes.remove_prefix(8);
  }
  return ids;
}

bool HasDistinctIds(std::vector<NodeId> ids) {
  std::sort(ids.begin(), ids.end());
  return std::adjacent_find(ids.begin(), ids.end()) == ids.end() &&
         (ids.empty() || ids.front() != kNobody);
}

}  // namespace

// A configuration as bytes, little-endian; voters, outgoing, learners one after the other, each:
//   count | count times id u64
// A count up to 127 takes one byte. A larger one takes two, high byte first, with the top bit set.
std::string EncodeConfiguration(const Configuration& configuration) {
  std::string out;
  PutList(configuration.voters, kVotersMax, out);
  PutList(configuration.outgoing, kVotersMax, out);
  PutList(configuration.learners, kLearnersMax, out);
  return out;
}

std::optional<Configuration> DecodeConfiguration(std::string_view bytes) {
  auto voters = TakeList(kVotersMax, bytes);
  if (!voters) return std::nullopt;
  auto outgoing = TakeList(kVotersMax, bytes);
  if (!outgoing) return std::nullopt;
  auto learners = TakeList(kLearnersMax, bytes);
  if (!learners || !bytes.empty()) return std::nullopt;
  return Configuration{std::move(*voters), std::move(*outgoing), std::move(*learners)};
}

bool IsSound(const Configuration& configuration) {
  if (configuration.voters.empty()) return false;
  if (configuration.voters.size() > kVotersMax || configuration.outgoing.size() > kVotersMax) {
    return false;
  }
  if (configuration.learners.size() > kLearnersMax) return false;
  for (const auto* list :
       {&configuration.voters, &configuration.outgoing, &configuration.learners}) {
    if (!HasDistinctIds(*list)) return false;
  }
  // A member cannot be both an incoming voter and a learner. A voter that is being demoted is in
  // `outgoing` and `learners`.
  for (const NodeId id : configuration.learners) {
    if (std::find(configuration.voters.begin(), configuration.voters.end(), id) !=
        configuration.voters.end()) {
      return false;
    }
  }
  return true;
}

Configuration StepTowards(const Configuration& from, const Configuration& target) {
  assert(!from.joint());
  if (std::ranges::is_permutation(from.voters, target.voters))
    return {from.voters, {}, target.learners};
  return {target.voters, from.voters, target.learners};
}

Configuration LeaveJoint(const Configuration& joint) {
  assert(joint.joint());
  return {joint.voters, {}, joint.learners};
}

ConfigurationHistory::ConfigurationHistory(Index index, Configuration configuration) {
  steps_.push_back({index, std::move(configuration)});
}

const Configuration& ConfigurationHistory::At(Index index) const {
  for (size_t i = steps_.size(); i-- > 1;) {
    if (steps_[i].index <= index) return steps_[i].configuration;
  }
  return steps_.front().configuration;
}

void ConfigurationHistory::Append(Index index, Configuration configuration) {
  assert(index > steps_.back().index);
  steps_.push_back({index, std::move(configuration)});
}

bool ConfigurationHistory::TruncateTo(Index last_kept) {
  const size_t before = steps_.size();
  while (steps_.size() > 1 && steps_.back().index > last_kept) steps_.pop_back();
  return steps_.size() != before;
}

void ConfigurationHistory::CommitTo(Index commit) {
  size_t committed = 0;
  while (committed + 1 < steps_.size() && steps_[committed + 1].index <= commit) ++committed;
  if (committed > 0) steps_.erase(steps_.begin(), steps_.begin() + static_cast<long>(committed));
}

}  // namespace raft
