#include "server/cluster/definitions.h"

#include <algorithm>
#include <array>
#include <cassert>
#include <utility>

#include "resp/reply_type.h"
#include "server/api/definition_keys.h"
#include "server/call/command.h"
#include "server/partition/execution/errors.h"

namespace server {
namespace {

constexpr std::string_view kKey = "documents";  // In the control group.
constexpr std::string_view kNothingNewer = "$-1\r\n";
constexpr uint64_t kReadEveryMs = 250;
constexpr uint64_t kFirstReadEveryMs = 20;  // Clients wait for the first read.
constexpr uint64_t kReadTimeoutMs = 500;    // Doubles on each retry, as the reply may be large.
constexpr uint64_t kCopyAfterMs = 2000;     // Longer than an election takes.
constexpr int kTriesMax = 100;
// Exceeds Forwarder::kReplyTimeoutMs, whose error is more precise.
constexpr uint64_t kChangeTimeoutMs = 12'000;

PartitionCall CallFor(std::span<const std::string_view> args) {
  return CallOf(*FindCommand(args[0]), args, /*database=*/0, /*resp_version=*/2);
}

commands::DefinitionRows RowsOf(const DefinitionSet& definitions) {
  commands::DefinitionRows rows{.revision = definitions.revision, .rows = {}};
  for (const auto& [name, definition] : definitions.all) {
    rows.rows.push_back({name, definition.revision, definition.bytes});
  }
  return rows;
}

// Takes the contents that `rows` omits from `present`. Returns nullopt if one is missing there.
std::optional<DefinitionSet> Join(commands::DefinitionRows rows, const DefinitionSet& present) {
  DefinitionSet next{.revision = rows.revision, .all = {}};
  for (commands::DefinitionRow& row : rows.rows) {
    const Definition* known = present.Find(row.name);
    if (!row.bytes && (known == nullptr || known->revision != row.revision)) return std::nullopt;
    if (!row.bytes) row.bytes = known->bytes;
    next.all.emplace(std::move(row.name), Definition{std::move(*row.bytes), row.revision});
  }
  return next;
}

bool IsSame(const DefinitionSet& before, const DefinitionSet& after, std::string_view prefix) {
  const auto next = [&](auto at, const DefinitionSet& in) {
    return at != in.all.end() && at->first.starts_with(prefix) ? &*at : nullptr;
  };
  auto old_at = before.all.lower_bound(prefix);
  auto new_at = after.all.lower_bound(prefix);
  for (;; ++old_at, ++new_at) {
    const auto* old_one = next(old_at, before);
    const auto* new_one = next(new_at, after);
    if (old_one == nullptr || new_one == nullptr) return old_one == new_one;
    if (old_one->first != new_one->first) return false;
    if (old_one->second.revision != new_one->second.revision) return false;
  }
}

}  // namespace

Definitions::Definitions(Events events, std::string_view copy)
    : events_(std::move(events)),
      all_(std::make_shared<const DefinitionSet>()),
      read_timeout_ms_(kReadTimeoutMs) {
  auto rows = copy.empty() ? std::nullopt : commands::DecodeDefinitions(copy);
  auto saved = rows ? Join(std::move(*rows), {}) : std::nullopt;
  if (!saved) return;
  has_copy_ = true;
  all_ = std::make_shared<const DefinitionSet>(std::move(*saved));
}

void Definitions::Listen(std::string prefix, OnChange on_change) {
  if (known_) on_change(all_);
  listeners_.push_back({std::move(prefix), std::move(on_change)});
}

void Definitions::OnAnnounced(uint64_t revision) {
  announced_ = std::max(announced_, revision);
  if (announced_ > all_->revision && known_) Read();
}

void Definitions::OnRecovery(uint64_t announced) {
  announced_ = announced;
  confirmed_ = false;
}

void Definitions::Tick(uint64_t monotonic_ms, bool leads, raft::Index control_index) {
  control_index_ = control_index;
  now_ms_ = monotonic_ms;
  if (began_ms_ == 0) began_ms_ = now_ms_;
  if (!known_ && has_copy_ && now_ms_ - began_ms_ >= kCopyAfterMs) MarkKnown();
  // The leader's node polls the group, so that a change spreads even if its author dies before it
  // has announced the new revision.
  const bool polls = leads && (control_index == 0 || control_index != current_at_index_);
  const bool wants = !known_ || !confirmed_ || polls || announced_ > all_->revision;
  if (reading_ && now_ms_ - asked_ms_ >= read_timeout_ms_) {
    reading_ = false;
    read_timeout_ms_ *= 2;
  }
  if (wants && now_ms_ >= next_read_ms_) Read();
  if (awaits_ == Awaits::kRead && now_ms_ - first_asked_ms_ >= first_timeout_ms_) {
    first_timeout_ms_ *= 2;
    ReadForFirst();
  }
}

void Definitions::EndLateChanges(uint64_t monotonic_ms) {
  if (now_ms_ == 0) {  // Changes queued before the first call have no timestamp.
    for (Waiting& each : waiting_) each.since_ms = monotonic_ms;
  }
  now_ms_ = monotonic_ms;
  std::vector<Done> late;
  while (!waiting_.empty() && now_ms_ - waiting_.front().since_ms >= kChangeTimeoutMs) {
    late.push_back(std::move(waiting_.front().done));
    waiting_.pop_front();
  }
  if (late.empty()) return;
  ++request_id_;
  changing_ = false;
  const bool is_unknown = std::exchange(awaits_, Awaits::kNothing) == Awaits::kChange;
  std::string_view error = is_unknown ? kUncertainError : kClusterDownError;
  for (const Done& done : late) done(std::string(std::exchange(error, kClusterDownError)));
  if (is_unknown) Read();  // The change may have been committed anyway.
  RunNext();
}

void Definitions::Read() {
  if (reading_) return;
  reading_ = true;
  asked_ms_ = now_ms_;
  next_read_ms_ = now_ms_ + (known_ ? kReadEveryMs : kFirstReadEveryMs);
  const std::string since = std::to_string(all_->revision);
  const std::array<std::string_view, 3> args = {"documents.read", kKey, since};
  events_.run(CallFor(args),
              [this, alive = lifetime_.token(), index = control_index_](const std::string& reply) {
                if (!alive) return;
                reading_ = false;
                read_timeout_ms_ = kReadTimeoutMs;
                if (reply == kNothingNewer) current_at_index_ = index;
                OnRead(reply);
              });
}

void Definitions::OnRead(const std::string& reply) {
  if (const auto bulk = resp::BulkOf(reply)) {
    auto rows = commands::DecodeDefinitions(*bulk);
    if (!rows || rows->revision <= all_->revision) return;
    const uint64_t newest = rows->revision;
    auto next = Join(std::move(*rows), *all_);
    if (!next) {  // The local copy does not match, so read everything again.
      all_ = std::make_shared<const DefinitionSet>();
      announced_ = std::max(announced_, newest);
      return;
    }
    Take(std::move(*next));
  } else if (reply.starts_with(':')) {
    return Restore();
  } else if (reply != kNothingNewer) {
    return;  // The control group is unavailable.
  }
  confirmed_ = true;
  // After a recovery, the group may still lack the users that another node is about to restore.
  if (announced_ > all_->revision) return;
  MarkKnown();
  RunNext();
}

// Every copy was committed once, so the newest one includes all others.
void Definitions::Restore() {
  confirmed_ = false;
  const std::string copy = commands::EncodeDefinitions(RowsOf(*all_));
  const std::array<std::string_view, 3> args = {"documents.restore", kKey, copy};
  events_.run(CallFor(args), [](const std::string&) {});  // The next read shows the outcome.
}

void Definitions::MarkKnown() {
  if (std::exchange(known_, true)) return;
  // Save an empty set too. Otherwise every restart would have to wait for the control group.
  if (!has_copy_ && events_.save) events_.save(commands::EncodeDefinitions(RowsOf(*all_)));
  has_copy_ = true;
  for (const Listener& listener : listeners_) listener.on_change(all_);
  if (events_.known) events_.known();
  RunNext();
}

void Definitions::Take(DefinitionSet next) {
  const DefinitionsPtr before =
      std::exchange(all_, std::make_shared<const DefinitionSet>(std::move(next)));
  if (events_.save) events_.save(commands::EncodeDefinitions(RowsOf(*all_)));
  if (!known_) return;
  for (const Listener& listener : listeners_) {
    if (!IsSame(*before, *all_, listener.prefix)) listener.on_change(all_);
  }
}

void Definitions::Change(DefinitionEdit edit, Done done) {
  waiting_.push_back({std::move(edit), std::move(done), now_ms_});
  RunNext();
}

void Definitions::RunNext() {
  if (changing_ || !known_ || waiting_.empty()) return;
  // After a recovery, a change could take a revision that another node has yet to restore.
  if (announced_ > all_->revision) return;
  changing_ = true;
  RunFirst(/*is_newest=*/false);
}

void Definitions::RunFirst(bool is_newest) {
  assert(known_);  // An edit of unknown definitions would overwrite them.
  DefinitionChanges edited = waiting_.front().edit(*all_);
  const bool changes = edited && !edited->empty();
  if (!changes && !is_newest) return ReadAndRunFirst();
  if (!changes) return Finish(edited ? "" : edited.error());
  const uint64_t expected = all_->revision;
  const std::string revision = std::to_string(expected);
  std::vector<std::string_view> args = {"documents.change", kKey, revision};
  for (const DefinitionChange& wanted : *edited) {
    args.insert(args.end(), {wanted.bytes ? "put" : "delete", wanted.name});
    if (wanted.bytes) args.push_back(*wanted.bytes);
  }
  PartitionCall call = CallFor(args);
  awaits_ = Awaits::kChange;
  events_.run(std::move(call), [this, alive = lifetime_.token(), changes = std::move(*edited),
                                expected, request_id = ++request_id_](const std::string& reply) {
    if (alive && request_id == request_id_) OnChanged(changes, expected, reply);
  });
}

void Definitions::ReadAndRunFirst() {
  first_timeout_ms_ = kReadTimeoutMs;
  ReadForFirst();
}

void Definitions::ReadForFirst() {
  awaits_ = Awaits::kRead;
  first_asked_ms_ = now_ms_;
  const std::string since = std::to_string(all_->revision);
  const std::array<std::string_view, 3> args = {"documents.read", kKey, since};
  events_.run(CallFor(args), [this, alive = lifetime_.token(),
                              request_id = ++request_id_](const std::string& newer) {
    if (!alive || request_id != request_id_) return;
    // The own copy may be outdated, so it cannot tell that the change is unnecessary.
    if (resp::IsError(newer)) return Finish(std::string(kClusterDownError));
    OnRead(newer);
    RunFirst(/*is_newest=*/true);
  });
}

void Definitions::OnChanged(const std::vector<DefinitionChange>& changes, uint64_t expected,
                            const std::string& reply) {
  if (!reply.starts_with(':')) {
    const std::string error = reply.substr(1, reply.find("\r\n") - 1);
    Read();  // The change may have been committed anyway.
    return Finish(error);
  }
  if (reply == ":0\r\n") {
    if (++waiting_.front().tries >= kTriesMax) return Finish(std::string(kClusterDownError));
    return ReadAndRunFirst();  // A concurrent change won. Retry on top of it.
  }
  if (all_->revision == expected) {  // Otherwise a read has already fetched this change.
    DefinitionSet next = *all_;
    next.revision = expected + 1;
    for (const DefinitionChange& wanted : changes) {
      next.all.erase(wanted.name);
      if (wanted.bytes) next.all[wanted.name] = {*wanted.bytes, next.revision};
    }
    Take(std::move(next));
  }
  Finish("");
}

void Definitions::Finish(const std::string& error) {
  assert(!waiting_.empty());  // Each change is answered once.
  awaits_ = Awaits::kNothing;
  const Done done = std::move(waiting_.front().done);
  waiting_.pop_front();
  done(error);
  changing_ = false;
  RunNext();
}

}  // namespace server
