#include "server/families/search/step.h"

#include <algorithm>
#include <cassert>
#include <deque>
#include <utility>

#include "base/field_codec.h"
#include "server/call/call.h"
#include "server/call/cold_values.h"
#include "server/call/errors.h"
#include "server/families/search/family.h"
#include "server/families/search/indexes/key_filter.h"
#include "server/families/search/indexes/source.h"
#include "server/families/search/queries/query_memory.h"
#include "server/families/search/replica_indexes.h"
#include "server/families/search/step_040.h"
#include "server/platform/acl/user.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server::search {
namespace {

// Indexes outlast the step, and a query repeats a refused step itself.
base::BudgetRef BudgetOfQueries(const Call& call) { return call.memory().lasting(); }

constexpr uint32_t kStepWorkMax = 10'000'000;

class StepRun {
 public:
  StepRun(Call& call, const StepRequest& request, const Command* command, LiveIndex& index)
      : call_(call),
        request_(request),
        command_(command),
        index_(index),
        user_(command != nullptr && call.user() != nullptr && !call.user()->all_keys() ? call.user()
                                                                                       : nullptr) {}

  queries::Result<StepReply> Run();

 private:
  bool Admits(std::string_view key) const;
  int64_t CatchUp();
  void Describe();
  const storage::Item& DocumentOf(const storage::ItemHead& item);
  queries::Result<void> Find(const queries::Query& query, int64_t work);
  queries::Result<bool> IsDocument(const storage::Item& item, indexes::KeyFilter& filter) const;
  queries::Result<void> FindWithoutIndex(int64_t work);
  void DeleteHits();

  Call& call_;
  const StepRequest& request_;
  const Command* const command_;
  LiveIndex& index_;
  const acl::User* const user_;  // Null: it may use all keys.
  StepReply reply_;
  std::deque<storage::ItemPtr> copies_;
  std::string cold_error_;
};

bool StepRun::Admits(std::string_view key) const {
  if (call_.keyspace().IsForeign(key)) return false;
  if (user_ == nullptr) return true;
  const std::string_view args[] = {command_->name, request_.index.name, key};
  const acl::KeyUse use{.index = 2,
                        .access = request_.task == Task::kDelete ? acl::kWrites : acl::kReads};
  return user_
             ->Check(
                 {.command = user_->commands().IdOf(*command_), .args = args, .keys = {&use, 1}})
             .denied == acl::Denied::kNo;
}

// Each step leaves fewer changed keys than the one before, so that writers cannot starve a query.
// Returns the work that is left.
int64_t StepRun::CatchUp() {
  constexpr int kRoundsMax = 16;
  const int64_t work = std::clamp(request_.work, 1U, kStepWorkMax);
  // A large document that changes between all steps would never be finished in parts.
  const bool is_overtaken =
      request_.cursor.backlog != UINT64_MAX && index_.is_built() && index_.backlog() != 0;
  const auto pace = is_overtaken ? LiveIndex::Pace::kWholeKeys : LiveIndex::Pace::kQuery;
  int64_t left = index_.ApplyChanges(call_.now_ms, work, pace);
  for (int round = 1; round < kRoundsMax && left <= 0; ++round) {
    if (index_.backlog() < request_.cursor.backlog) break;
    left = index_.ApplyChanges(call_.now_ms, work, pace);
  }
  reply_.next.backlog = index_.backlog();
  return std::max(index_.Build(call_.now_ms, left), work / 4);
}

void StepRun::Describe() {
  const indexes::KeyTable& table = index_.table();
  reply_.status = {.keys = call_.db().size(),
                   .unscanned = index_.CountUnscanned(),
                   .unlinked = table.unlinked(),
                   .memory_bytes = index_.memory_bytes(),
                   .idle_ms = call_.now_ms - index_.used_ms,
                   .failures = table.failures()};
  if (index_.is_stopped()) {
    reply_.status.last_failure = kIndexStopped;
    reply_.status.memory_bytes = 0;
    reply_.status.idle_ms = 0;  // It does not see the writes.
  }
  if (table.failures() == 0 || !Admits(table.last_failed_key())) return;
  reply_.status.last_failure = table.last_failure();
  reply_.status.last_failed_key = table.last_failed_key();
}

// A query must not displace hot values, so it reads copies. An empty document stands in for one
// that is not at hand, and the result is discarded then. The last few copies stay valid.
const storage::Item& StepRun::DocumentOf(const storage::ItemHead& item) {
  constexpr size_t kCopiesMax = 4;
  if (!item.needs_load()) return item.loaded();
  storage::ValueTier& tier = call_.keyspace().tier();
  storage::Result<storage::ReadItem> read;
  const storage::LoadBudget memory{BudgetOfQueries(call_), base::MemoryUse::kReplica};
  if (cold_error_.empty() && !tier.Misses(item)) {
    // A copy would use up the read of a value in blocks, and the step may run again.
    if (item.location().has_blocks &&
        tier.Load(call_.database(), *call_.db().Find(call_.Hash(item.key())), memory,
                  storage::Urgency::kScan))
      return item.loaded();
    read = tier.Read(item, memory);
  }
  if (!read) cold_error_ = LoadError(read.error());
  if (copies_.size() == kCopiesMax) copies_.pop_front();
  return *copies_.emplace_back(read && read->copy ? std::move(read->copy)
                                                  : indexes::EmptyDocument(item));
}

queries::Result<void> StepRun::Find(const queries::Query& query, int64_t work) {
  const auto find = [this](std::string_view key) -> const storage::Item& {
    const storage::ItemHead* item = call_.db().Find(call_.Hash(key));
    assert(item != nullptr);  // The index is current.
    return DocumentOf(*item);
  };
  const auto admits_key = [this](std::string_view key) { return Admits(key); };
  const base::FunctionRef<bool(std::string_view)> admits = admits_key;
  const bool restricts = user_ != nullptr || call_.keyspace().may_have_foreign();
  queries::Result<indexes::Found> found =
      index_.table().Find({.selection = request_.selection,
                           .query = query,
                           .counts = request_.counts.empty() ? nullptr : request_.counts.data(),
                           .bound = request_.bound.empty() ? nullptr : request_.bound.data(),
                           .position = request_.cursor.position,
                           .now_ms = call_.now_ms,
                           .work = static_cast<uint64_t>(work),
                           .find = find,
                           .admits = restricts ? &admits : nullptr,
                           .memory = BudgetOfQueries(call_)});
  if (!found) return std::unexpected(found.error());
  reply_.total = found->total;
  reply_.hits = std::move(found->hits);
  reply_.next.position = found->next;
  if (found->next.next != 0) reply_.state = StepReply::State::kMore;
  return {};
}

// Whether the index would hold this key of its type.
queries::Result<bool> StepRun::IsDocument(const storage::Item& item,
                                          indexes::KeyFilter& filter) const {
  base::Reservation memory(BudgetOfQueries(call_), base::MemoryUse::kWork);
  size_t read_bytes = 0;
  const auto may_read = [&](size_t bytes) { return memory.Cover(read_bytes += bytes); };
  const indexes::Source source(item, call_.now_ms, may_read);
  uint64_t work = 0;
  const queries::Result<bool> is_accepted = filter.Accepts(item.key(), source, work);
  if (!is_accepted && is_accepted.error() == queries::NoMemory().error())
    return std::unexpected<std::string>(queries::kNoMemoryForStep);
  if (!is_accepted.value_or(false)) return false;
  for (const queries::Field& field : index_.schema().fields) {
    const bool takes_any_bytes =
        field.type == queries::FieldType::kText || field.type == queries::FieldType::kTag;
    if (takes_any_bytes && !index_.schema().on_json) continue;
    const queries::Result<indexes::FieldValues> read = source.Read(field);
    if (!read && read.error() == queries::NoMemory().error())
      return std::unexpected<std::string>(queries::kNoMemoryForStep);
    if (!read) return false;
  }
  return true;
}

// Finds the next keys of a stopped index. The position is a cursor of the database.
queries::Result<void> StepRun::FindWithoutIndex(int64_t work) {
  constexpr int64_t kScannedKeyWork = 1000;
  const queries::Schema& schema = index_.schema();
  std::vector<const storage::ItemHead*> items;
  const auto visit = [&](const storage::ItemHead& item) {
    work -= kScannedKeyWork;
    if (!schema.Covers(item.key()) || !indexes::Source::Fits(schema, item, call_.now_ms)) return;
    work -= static_cast<int64_t>(item.full_bytes() / 4);
    if (Admits(item.key())) items.push_back(&item);
  };
  uint64_t& cursor = reply_.next.position.next;
  do {
    cursor = call_.db().Scan(cursor, 1, visit);
  } while (cursor != 0 && --work > 0);
  indexes::KeyFilter filter = indexes::KeyFilter::Compile(schema).value();
  for (const storage::ItemHead* item : items) {
    const queries::Result<bool> is_document = IsDocument(DocumentOf(*item), filter);
    if (!is_document) return std::unexpected(is_document.error());
    if (*is_document) reply_.hits.emplace_back().key = item->key();
  }
  reply_.total = reply_.hits.size();
  if (cursor != 0) reply_.state = StepReply::State::kMore;
  return {};
}

void StepRun::DeleteHits() {
  for (const queries::Hit& hit : std::exchange(reply_.hits, {}))
    DeleteKey(call_, call_.Hash(hit.key));
}

queries::Result<StepReply> StepRun::Run() {
  if (index_.table_id == 0) index_.table_id = call_.Random() | 1;
  const StepCursor& cursor = request_.cursor;
  if (cursor.position.next != 0 && cursor.table_id != index_.table_id)
    return StepReply{.state = StepReply::State::kLost};
  reply_.next = {.table_id = index_.table_id, .position = cursor.position};
  const bool describes = request_.task == Task::kDescribe;
  if (!describes) index_.used_ms = call_.now_ms;

  const int64_t work = CatchUp();
  if (index_.is_stopped() && !describes) {
    if (request_.task != Task::kDelete) return std::unexpected(std::string(kIndexStopped));
    if (index_.table_id == 0) return StepReply{.state = StepReply::State::kLost};  // Just now.
    if (const auto found = FindWithoutIndex(work); !found) return std::unexpected(found.error());
  } else if (!index_.is_built() && describes) {
    reply_.total = user_ == nullptr ? index_.table().size() : 0;
  } else if (!index_.IsCurrent(call_.now_ms)) {
    if (index_.awaits_memory()) return std::unexpected<std::string>(queries::kNoMemoryForStep);
    reply_.state = index_.is_built() ? StepReply::State::kMore : StepReply::State::kBuilding;
  } else if (const auto query = ParseQuery(index_.schema(), request_.selection.query); !query) {
    return std::unexpected(query.error());
  } else if (request_.task == Task::kCountText) {
    reply_.counts = index_.table().CountText(*query);
  } else if (const queries::Result<void> found = Find(*query, work); !found) {
    return std::unexpected(found.error());
  }
  if (!cold_error_.empty()) return std::unexpected(cold_error_);
  if (call_.keyspace().tier().has_missed()) return std::unexpected(std::string(kMissedValuesError));
  if (request_.task == Task::kDelete) DeleteHits();
  if (describes) Describe();
  return std::move(reply_);
}

void RunRequest(Call& call, bool deletes) {
  if (!call.MayUse(4 * call.args[1].size())) return;
  const bool is_of_040 = !call.args[1].starts_with(char{kStepFormat});
  const std::optional<StepRequest> request =
      is_of_040 ? DecodeStepOf040(call.args[1]) : base::DecodeFields<StepRequest>(call.args[1]);
  if (!request || request->task > Task::kDelete || (request->task == Task::kDelete) != deletes ||
      call.database() != 0 || call.runner() == nullptr)
    return call.reply.Error(commands::kSyntaxError);
  call.ReadsWholeKeyspace();
  ReplicaIndexes& indexes = ReplicaIndexes::Of(call.keyspace());
  indexes.memory.budget = BudgetOfQueries(call);
  const queries::Result<LiveIndex*> index = indexes.Open(request->index, call.now_ms);
  if (!index) return call.reply.Error(index.error());
  if (indexes.HasMoved(request->alias, request->index.name))
    return call.reply.Error("TRYAGAIN The alias was changed during the query");
  (*index)->used_ms = std::max((*index)->used_ms, indexes.followed_ms);
  queries::Result<StepReply> reply =
      StepRun(call, *request, FindCommand(request->command), **index).Run();
  indexes.Close(**index);
  if (!reply) return call.reply.Error(reply.error());
  if (is_of_040) ConvertCountsFor040(reply->counts);
  const std::string bytes = base::EncodeFields(std::exchange(*reply, {}));  // Frees the hits.
  call.reply.Bulk(bytes);
}

}  // namespace

void RunStep(Call& call) { RunRequest(call, /*deletes=*/false); }
void RunDeletionStep(Call& call) { RunRequest(call, /*deletes=*/true); }

}  // namespace server::search
