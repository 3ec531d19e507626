#include "server/transaction/workspace/key_fetcher.h"

#include <algorithm>
#include <optional>

#include "server/transaction/coordinator/joined_keys.h"

namespace server {
namespace {

// Trials may return as much as has arrived so far, so that large replies take few runs.
constexpr size_t kTrialReplyBytesMax = 256 << 20;
constexpr int kFreeRestarts = 4;

// On a node that is short of memory, a smaller value counts too.
bool IsHugeCopy(const KeyCopy& copy, const CoordinatorEnvironment& env) {
  constexpr size_t kCopiesWithoutStaging = 10;
  constexpr size_t kRedisArgumentBytesMax = 512 << 20;
  const WorkspaceOptions& options = env.workspace;
  if (!copy.value.empty() || copy.memory_bytes < options.staged_bytes_min / 8) return false;
  // Staging would cost Redis replicas a full sync.
  const size_t bytes_min = env.services.FindRedisReplicas() == RedisReplicas::kSome
                               ? kRedisArgumentBytesMax
                               : options.staged_bytes_min;
  return copy.memory_bytes >= bytes_min ||
         !base::MayAllocate(options.memory, base::MemoryUse::kWork,
                            kCopiesWithoutStaging * copy.memory_bytes);
}

}  // namespace

KeyFetcher::KeyFetcher(const CoordinatorEnvironment& env, CopyNeeds& needs)
    : env_(env), needs_(needs) {
  Request(needs);
}

// A later attempt may read other pages, so `needs_` keeps none.
void KeyFetcher::Want(CopyNeeds more) {
  pages_.Extend(more);
  for (const auto& [name, whole] : more.keys) needs_.keys[name] = whole;
  needs_.listed.insert(more.listed.begin(), more.listed.end());
  needs_.locks_all = needs_.locks_all || more.locks_all;
  Request(more);
}

void KeyFetcher::Request(const CopyNeeds& needs) {
  for (const auto& [name, whole] : needs.keys) RequestCopy(name, whole);
  pages_.Request(needs, requests_);
  if (!needs.locks_all && needs.listed.empty()) return;
  copies_.locks_all = true;
  copies_.listed.insert(needs.listed.begin(), needs.listed.end());
  for (uint32_t partition = 0; partition < env_.map.partitions(); ++partition) {
    requests_[partition].claim.all = true;
    requests_[partition].listed.assign(needs.listed.begin(), needs.listed.end());
  }
}

// The key counts as absent until Accept gets its copy.
void KeyFetcher::RequestCopy(const KeyName& name, bool whole) {
  if (env_.joined != nullptr) env_.joined->Add(name.second);  // A script need not declare it.
  LockRequest& lock = requests_[env_.PartitionOf(name.second)];
  lock.claim.keys.push_back(name.second);
  lock.copies.push_back({name.first, name.second, whole});
  const auto [copy, is_new] = copies_.keys.try_emplace(name);
  if (copy->second) replaced_bytes_ = std::max(replaced_bytes_, copy->second->memory_bytes);
  copy->second.reset();
  replaced_ = replaced_ || !is_new;
  if (whole) cursors_[name] = 0;
}

void KeyFetcher::Replace(const KeyName& name) {
  needs_.keys[name] = true;
  RequestCopy(name, /*whole=*/true);
}

// Replacing a stub restarts the script, which takes quadratic time if it happens for key after key.
// So all values up to twice that size are then copied, including those that are found later.
void KeyFetcher::ReplaceSimilar() {
  if (!replaced_ || ++restarts_ <= kFreeRestarts) return;
  small_bytes_max_ = std::max(small_bytes_max_, 2 * replaced_bytes_);
  const uint64_t wanted_bytes = replaced_bytes_;
  for (const auto& [name, whole] : needs_.keys) {
    const std::optional<KeyCopy>& copy = copies_.keys.at(name);
    if (copy && copy->value.empty() && copy->memory_bytes <= small_bytes_max_) Replace(name);
  }
  replaced_bytes_ = wanted_bytes;  // Otherwise the limit would double with each restart.
}

void KeyFetcher::WantResults(int64_t now_ms, bool copies) {
  for (const KeyName& name : operations_.pending_keys()) {
    const std::optional<KeyCopy>& copy = copies_.keys.at(name);
    if (copy && (copies || operations_.PrefersCopy(name, copy->memory_bytes))) Replace(name);
  }
  ReplaceSimilar();
  for (const KeyName& name : operations_.pending_keys()) {
    const std::optional<KeyCopy>& copy = copies_.keys.at(name);
    if (!copy) continue;  // Its value has been asked for.
    LockRequest& lock = requests_[env_.PartitionOf(name.second)];
    lock.trials.push_back(operations_.TrialFor(name, copy->size));
    lock.now_ms = now_ms;
  }
}

ByPartition<LockRequest> KeyFetcher::TakeRequests() {
  if (requests_.empty()) {
    if (CopyNeeds due = pages_.TakeDueKeys(env_.time.wall_ms); due.size() > 0) Want(std::move(due));
  }
  if (requests_.empty()) {
    std::erase_if(cursors_, [this](const auto& each) { return !copies_.keys.at(each.first); });
    for (const auto& [name, cursor] : cursors_) {
      requests_[env_.PartitionOf(name.second)].pieces.push_back(
          {{name.first, name.second, copies_.keys.at(name)->size}, cursor});
    }
  }
  for (auto& [partition, lock] : requests_) {
    lock.small_bytes_max = small_bytes_max_;
    lock.reply_bytes_max =
        std::max(env_.workspace.piece_bytes,
                 lock.trials.empty() ? 0 : std::min(received_bytes_, kTrialReplyBytesMax));
  }
  return std::exchange(requests_, {});
}

void KeyFetcher::Accept(uint32_t partition, StepReply reply) {
  memory_bytes_ += pages_.Accept(partition, reply.replies);
  received_bytes_ += reply.value_bytes();
  if (reply.pieces.empty()) memory_bytes_ += 2 * reply.value_bytes();
  for (KeyCopy& copy : reply.copies) {
    const KeyName name{copy.database, copy.key};
    if (!copy.value.empty()) cursors_.erase(name);
    // A huge value is fetched only once a run has found that its stub is not enough.
    if (IsHugeCopy(copy, env_) && copies_.huge.insert(name).second) cursors_.erase(name);
    // The pieces join in a string that doubles, and each run decodes it.
    const size_t times = cursors_.contains(name) ? 3 : (copy.value.empty() ? 0 : 1);
    memory_bytes_ += sizeof copy + times * copy.memory_bytes;
    std::optional<KeyCopy>& known = copies_.keys[name];
    if (!known || known->value.empty()) known = std::move(copy);
  }
  for (const ValuePiece& piece : reply.pieces) Accept(piece);
  for (TrialResult& trial : reply.trials) {
    if (trial.needs_copy) Replace({trial.of.database, trial.of.key});
    operations_.Accept(std::move(trial));
  }
}

void KeyFetcher::Accept(const ValuePiece& piece) {
  const auto cursor = cursors_.find({piece.of.database, piece.of.key});
  if (cursor == cursors_.end()) return;
  if (std::optional<KeyCopy>& copy = copies_.keys.at(cursor->first)) copy->value += piece.bytes;
  cursor->second = piece.cursor;
  if (piece.cursor == 0) cursors_.erase(cursor);
}

}  // namespace server
