#include "server/partition/participant/trial_runner.h"

#include <string>
#include <utility>
#include <vector>

#include "storage/keyspace/note.h"

namespace server {

TrialResult TrialRunner::Run(const Trial& trial) {
  trial_ = &trial;
  key_ = partition_.keyspace().Hash(trial.of.key);
  const uint32_t access = FindItem()->access();
  TrialResult outcome{trial.of};
  partition_.Try(*this, [&] {
    for (const StoredCommand& effect : trial.effects) Apply(effect);
    if (storage::Item* item = FindItem()) item->set_access(trial.access);
    RunOperations(outcome);
  });
  FindItem()->set_access(access);
  return outcome;
}

void TrialRunner::Apply(const StoredCommand& effect) {
  const Call::Environment applying{.applying = true,
                                   .thresholds = &partition_.state().thresholds(),
                                   .memory = base::kUnlimitedMemory};
  const std::vector<std::string_view> args = effect.views();
  std::string unused;
  resp::Writer nowhere(unused, 2);
  Call call(args, nowhere, applying,
            {.keyspace = partition_.keyspace(), .now_ms = now_ms_, .database = effect.database});
  effect.row()->handler(call);
}

void TrialRunner::RunOperations(TrialResult& outcome) {
  storage::Database& database = partition_.keyspace().database(trial_->of.database);
  for (const Operation& operation : trial_->operations) {
    storage::Item* item = FindItem();
    if (item == nullptr || is_full()) return;
    if (item->expire_at_ms() != operation.expire_at_ms)
      database.SetExpiry(item, key_, operation.expire_at_ms);
    Operate(operation);
    outcome.needs_copy = left_key_;
    if (left_key_) return;
    bytes_ += result_.bytes();
    outcome.results.push_back(std::move(result_));
  }
}

void TrialRunner::Operate(const Operation& operation) {
  result_ = {};
  left_key_ = false;
  PartitionState& state = partition_.state();
  KeyCounts counts;
  const Call::Environment environment{
      .applying = holder_.replays,
      .log = holder_.replays ? nullptr : this,
      .gate = this,
      .random = &state.random_state(),
      .counts = &counts,
      .thresholds = &state.thresholds(),
      .databases = holder_.replays ? storage::kDatabases : state.options().databases,
      .memory = state.options().memory};
  const Command& command = *operation.command.row();
  const std::vector<std::string_view> args = operation.command.views();
  args_ = args;
  resp::Writer reply(result_.reply, operation.resp_version);
  Call call(args, reply, environment,
            {.keyspace = state.keyspace(),
             .now_ms = now_ms_,
             .database = trial_->of.database,
             .may_expire = holder_.claim.writes && !holder_.replays,
             .reads = command.Has(kRead),
             .events = this});
  reply.set_is_copied(true);
  reply.BeginReply(environment.memory);
  command.handler(call);
  if (holder_.replays && command.Has(kWrite)) LogAsIs(trial_->of.database);
  if (holder_.replays && result_.reply.empty()) reply.Ok();  // Internal effects have no reply.
  lacks_memory_ = lacks_memory_ || reply.overflowed();
  args_ = {};
  result_.hits = static_cast<uint32_t>(counts.hits);
  result_.misses = static_cast<uint32_t>(counts.misses);
  const storage::Item* item = FindItem();
  if (item == nullptr) return;
  result_.exists = true;
  result_.type = item->type();
  result_.expire_at_ms = item->expire_at_ms();
  result_.access = item->access();
  if (item->has_note()) result_.note = item->note().Encode();
}

storage::Item* TrialRunner::FindItem() {
  return partition_.keyspace().database(trial_->of.database).FindLoaded(key_);
}

void TrialRunner::Log(int database, std::span<const std::string_view> command) {
  if (holder_.claim.writes) result_.effects.push_back({database, {command.begin(), command.end()}});
}

void TrialRunner::OnRead(int database, const storage::HashedKey& key) {
  left_key_ = left_key_ || database != trial_->of.database || key.key != key_.key;
}

void TrialRunner::OnKeyEvent(KeyEvent kind, std::string_view event, int database,
                             std::string_view key) {
  if (partition_.notifier().Wants(kind))
    result_.events.push_back({kind, std::string(event), database, std::string(key)});
}

void TrialRunner::OnChange(int database, const storage::HashedKey& key) {
  OnRead(database, key);
  if (partition_.keyspace().database(database).Find(key) == nullptr)
    OnKeyEvent(KeyEvent::kNew, "new", database, key.key);
  // Undoing restores the elements, but not the order in which a digest would find them.
  if (DigestTask* task = partition_.digests().task()) task->walk().BeforeChange(database, key);
}

}  // namespace server
