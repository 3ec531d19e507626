// MIGRATE: moves keys to another server, Redis or LoomCache.
//
// Other clients are served meanwhile, but their writes to these keys wait (MigrationHold). A write
// that was on its way already can still change a key in transit. So each key is watched before it
// is read, and is sent again instead of deleted if it has changed.
#include <algorithm>
#include <charconv>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/system_random.h"
#include "discovery/slots.h"
#include "server/api/rerouting.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/commands/keys/dump.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/partition_call.h"

namespace server::commands {
namespace {

constexpr size_t kOptionsAt = 6;
constexpr int kTriesMax = 10;  // Limits the attempts for keys that keep changing.

struct MigrateOptions {
  std::string host;
  uint16_t port = 0;
  int64_t database = 0;
  int64_t timeout_ms = 0;
  bool copy = false;
  bool replace = false;
  std::vector<std::string> auth;  // The whole AUTH command, or empty.
  std::vector<std::string> keys;
};

// Returns the argument count of an option that precedes KEYS, or nullopt for an unknown option.
std::optional<size_t> ArgumentsOf(std::string_view option) {
  if (EqualsIgnoreCase(option, "copy") || EqualsIgnoreCase(option, "replace")) return 0;
  if (EqualsIgnoreCase(option, "auth")) return 1;
  if (EqualsIgnoreCase(option, "auth2")) return 2;
  return std::nullopt;
}

std::optional<MigrateOptions> ParseMigrateOptions(SessionCall& call) {
  const auto& args = call.args;
  MigrateOptions options;
  options.keys.emplace_back(args[3]);
  for (size_t i = kOptionsAt; i < args.size(); ++i) {
    if (EqualsIgnoreCase(args[i], "keys")) {
      if (!args[3].empty()) {
        return call.reply.Fail(
            "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string");
      }
      options.keys.assign(args.begin() + static_cast<ptrdiff_t>(i) + 1, args.end());
      break;
    }
    const std::optional<size_t> count = ArgumentsOf(args[i]);
    if (!count || *count >= args.size() - i) return call.reply.Fail(kSyntaxError);
    options.copy = options.copy || EqualsIgnoreCase(args[i], "copy");
    options.replace = options.replace || EqualsIgnoreCase(args[i], "replace");
    if (*count == 0) continue;
    options.auth = {"AUTH"};
    for (size_t left = *count; left > 0; --left) options.auth.emplace_back(args[++i]);
  }

  const std::optional<int64_t> timeout_ms = ParseInteger(args[5]);
  const std::optional<int64_t> database = timeout_ms ? ParseInteger(args[4]) : std::nullopt;
  if (!database) return call.reply.Fail(kNotAnInteger);
  options.database = *database;
  options.timeout_ms = *timeout_ms > 0 ? *timeout_ms : 1000;
  options.host = args[1];
  // An invalid port stays 0, so connecting fails.
  std::from_chars(args[2].data(), args[2].data() + args[2].size(), options.port);
  return options;
}

std::string Encoded(const std::vector<std::string>& words) {
  std::string command;
  resp::Writer writer(command, 2);
  writer.Array(words.size());
  for (const std::string& word : words) writer.Bulk(word);
  return command;
}

// Turns the replies to PTTL and DUMP into a RESTORE in the same buffer, or into nothing if there is
// no such key. Returns false if it has turned them into an error reply.
bool RewriteAsRestore(std::string& replies, std::string_view key, bool replace) {
  const size_t ttl_at = replies.find('\n') + 1;
  const size_t payload_at = replies.find('\n', ttl_at) + 1;
  const std::string_view payload = std::string_view(replies).substr(payload_at);
  if (resp::IsError(payload)) {
    replies.erase(0, payload_at);
    return false;
  }
  if (payload_at == 0 || resp::IsNull(payload)) {
    replies.clear();
    return true;
  }
  int64_t left_ms = -1;  // It does not expire.
  std::from_chars(replies.data() + ttl_at + 1, replies.data() + payload_at, left_ms);
  std::string head;
  resp::Writer writer(head, 2);
  writer.Array(replace ? 5 : 4);
  writer.Bulk("RESTORE");
  writer.Bulk(key);
  writer.Bulk(left_ms < 0 ? 0 : std::max<int64_t>(left_ms, 1));
  replies.replace(0, payload_at, head);
  if (replace) replies += "$7\r\nREPLACE\r\n";
  return true;
}

// One MIGRATE in progress. Its pending callbacks keep it alive.
class Migration : public std::enable_shared_from_this<Migration> {
 public:
  Migration(SessionCall& call, MigrateOptions options)
      : node_(call.node),
        options_(std::move(options)),
        database_(call.session.database),
        encrypted_(call.session.origin.encrypted),
        redirects_(call.session.origin.redis_cluster),
        answer_(call.session.DeferOutcome()) {
    for (std::string& name : options_.keys) keys_.push_back({.name = std::move(name)});
  }

  void Start() {
    if (keys_.empty()) return End(Outcome::Replied("+NOKEY\r\n"));
    if (options_.copy) return ReadKeys();
    std::set<uint16_t> slots;
    for (const Key& key : keys_) slots.insert(discovery::SlotOf(key.name));
    hold_ = {base::RandomBits(), database_, {slots.begin(), slots.end()}};
    KeepHold();
    if (node_.relay == nullptr) return WatchKeys();
    // The answers prove that the other nodes have the hold.
    node_.relay->Ask(node_.state.index, {{"ping"}},
                     [self = shared_from_this()](const auto&) { self->WatchKeys(); });
  }

 private:
  struct Key {
    std::string name;
    std::string watch = {};    // The reply to WATCH.
    std::string restore = {};  // The command for the target.
    bool changed = false;      // Modified in transit.
  };

  void AnnounceHold() {
    node_.clients.HoldWrites(hold_);
    if (node_.relay != nullptr) node_.relay->ShareHold(hold_);
  }

  void KeepHold() {
    if (hold_.slots.empty()) return;
    AnnounceHold();
    node_.scheduler.After(MigrationHold::kLifetimeMs / 4, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->KeepHold();
    });
  }

  void End(Outcome outcome) {
    if (!hold_.slots.empty()) {
      hold_.slots.clear();
      AnnounceHold();
    }
    answer_(std::move(outcome));
  }

  void WatchKeys() {
    ForEachKey(
        [this](Key& key, OnOutcome done) {
          PartitionCall call;
          call.steps.push_back(WatchStep(database_, key.name, {}));
          Ask(std::move(call), [&key, done = std::move(done)](Outcome outcome) {
            key.watch = outcome.reply;
            done(std::move(outcome));
          });
        },
        &Migration::ReadKeys);
  }

  void Ask(PartitionCall call, OnOutcome answer) {
    const std::string key(call.steps.front().args[1]);
    Deferred deferred = DeferredOf(std::move(call), /*slot=*/0);
    deferred.caller.encrypted = encrypted_;
    deferred.caller.redirects = redirects_;
    deferred.answer = std::move(answer);
    server::SubmitToKey(node_, key, deferred);
  }

  // Sends the requests for all keys concurrently, and calls `next` once all have succeeded.
  template <typename AskOne>
  void ForEachKey(AskOne ask_one, void (Migration::*next)()) {
    struct Round {
      size_t missing;
      std::optional<Outcome> error;
    };
    // This function holds one count, because a reply may arrive at once and `next` changes keys_.
    const auto round = std::make_shared<Round>(Round{keys_.size() + 1, {}});
    const auto arrived = [self = shared_from_this(), round, next] {
      if (--round->missing > 0) return;
      round->error ? self->End(*round->error) : ((*self).*next)();
    };
    const auto done = [round, arrived](const Outcome& outcome) {
      if (outcome.is_error() && !round->error) round->error = outcome;
      arrived();
    };
    for (Key& key : keys_) ask_one(key, done);
    arrived();
  }

  // Reads each key in a transaction, so that its value and TTL are consistent.
  void ReadKeys() {
    held_bytes_ = 0;
    memory_.ShrinkTo(0);
    ForEachKey(
        [this](Key& key, OnOutcome done) {
          if (lacks_memory_) return done(Outcome::Replied(ErrorReply(kNoMemoryForCommand)));
          PartitionCall call;
          call.transaction = true;
          for (const char* command : {"pttl", "dump"})
            call.steps.push_back({FindCommand(command), {command, key.name}, database_, {}});
          Ask(std::move(call), [this, &key, done = std::move(done)](Outcome outcome) {
            done(outcome.is_error() ? std::move(outcome) : Keep(key, std::move(outcome.reply)));
          });
        },
        &Migration::Send);
  }

  // The reservation also covers the copy that a command needs when it grows or is sent.
  Outcome Keep(Key& key, std::string replies) {
    held_bytes_ += replies.size();
    lacks_memory_ = lacks_memory_ || !memory_.Cover(held_bytes_);
    if (lacks_memory_) return Outcome::Replied(ErrorReply(kNoMemoryForCommand));
    // The target already has an older value of a key that changed in transit.
    if (!RewriteAsRestore(replies, key.name, options_.replace || key.changed))
      return Outcome::Replied(std::move(replies));
    key.restore = std::move(replies);
    return Outcome::Replied(OkReply());
  }

  void Send() {
    ForeignCall call;
    call.host = options_.host;
    call.port = options_.port;
    call.timeout_ms = options_.timeout_ms;
    if (!options_.auth.empty()) call.greeting.push_back(Encoded(options_.auth));
    call.greeting.push_back(Encoded({"SELECT", std::to_string(options_.database)}));
    std::erase_if(keys_, [](const Key& key) { return key.restore.empty(); });
    for (Key& key : keys_) call.commands.push_back(std::exchange(key.restore, {}));
    if (keys_.empty()) return End(Outcome::Replied(tries_ == 0 ? "+NOKEY\r\n" : "+OK\r\n"));
    node_.maintenance.CallForeign(
        std::move(call),
        [self = shared_from_this()](ForeignOutcome outcome) { self->OnSent(std::move(outcome)); });
  }

  void OnSent(ForeignOutcome outcome) {
    outcome_ = Outcome::Replied(ErrorOf(outcome));
    // Delete only the keys that the target has confirmed.
    size_t at = 0;
    std::erase_if(keys_, [&](const Key&) {
      const bool confirmed = at < outcome.errors.size() && outcome.errors[at].empty();
      ++at;
      return !confirmed;
    });
    if (options_.copy || keys_.empty()) return End(outcome_);
    ForEachKey(
        [this](Key& key, OnOutcome done) {
          PartitionCall call;
          call.transaction = true;
          call.steps.push_back(WatchStep(database_, key.name, {WatchTokenIn(key.watch)}));
          call.steps.push_back({FindCommand("del"), {"del", key.name}, database_, {}});
          Ask(std::move(call), [&key, done = std::move(done)](Outcome deleted) {
            key.changed = resp::IsNull(deleted.reply);
            done(std::move(deleted));
          });
        },
        &Migration::OnDeleted);
  }

  void OnDeleted() {
    std::erase_if(keys_, [](const Key& key) { return !key.changed; });
    if (keys_.empty() || outcome_.is_error()) return End(outcome_);
    if (++tries_ < kTriesMax) return WatchKeys();
    End(Outcome::Replied(
        ErrorReply("ERR A key changed each time it was sent, and is on both servers now")));
  }

  static std::string ErrorOf(const ForeignOutcome& outcome) {
    constexpr std::string_view kRefused = "ERR Target instance replied with error: ";
    if (!outcome.refused.empty()) return ErrorReply(std::string(kRefused) + outcome.refused);
    const auto error =
        std::ranges::find_if(outcome.errors, [](const std::string& one) { return !one.empty(); });
    if (error != outcome.errors.end()) return ErrorReply(std::string(kRefused) + *error);
    switch (outcome.failure) {
      case ForeignOutcome::Failure::kNone:
        return OkReply();
      case ForeignOutcome::Failure::kConnecting:
        return ErrorReply("IOERR error or timeout connecting to the client");
      case ForeignOutcome::Failure::kWriting:
        return ErrorReply("IOERR error or timeout writing to target instance");
      case ForeignOutcome::Failure::kReading:
        return ErrorReply("IOERR error or timeout reading to target instance");
    }
    return OkReply();
  }

  Services& node_;
  MigrateOptions options_;
  const int database_;
  const bool encrypted_;
  const bool redirects_;
  const OnOutcome answer_;
  std::vector<Key> keys_;
  Outcome outcome_;  // The reply to send after the deletions.
  int tries_ = 0;
  MigrationHold hold_;
  base::Reservation memory_{node_.state.memory, base::MemoryUse::kWork};
  size_t held_bytes_ = 0;
  bool lacks_memory_ = false;
};

}  // namespace

bool FindMigrateKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes) {
  if (args.size() <= 3) return false;
  if (!args[3].empty()) {
    indexes.push_back(3);
    return true;
  }
  for (size_t i = kOptionsAt; i < args.size(); ++i) {
    if (EqualsIgnoreCase(args[i], "keys")) {
      while (++i < args.size()) indexes.push_back(i);
      return true;
    }
    i += ArgumentsOf(args[i]).value_or(0);
  }
  return true;
}

void Migrate(SessionCall& call) {
  std::optional<MigrateOptions> options = ParseMigrateOptions(call);
  if (!options) return;
  const Topology& topology = *call.node.topology();
  if (topology.cluster_enabled && !options->keys.empty()) {
    if (!topology.formed) return call.reply.Error("CLUSTERDOWN Hash slot not served");
    const uint16_t slot = discovery::SlotOf(options->keys.front());
    const bool together = std::ranges::all_of(
        options->keys, [slot](const std::string& key) { return discovery::SlotOf(key) == slot; });
    if (!together && !call.covers_cluster()) return call.reply.Error(kCrossSlotError);
  }
  std::make_shared<Migration>(call, std::move(*options))->Start();
}

}  // namespace server::commands
