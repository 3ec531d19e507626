// What a handler may see and do: its arguments, the keys, the reply, the log. Dispatch has already
// checked name, arity and slot, and gates the reply; a handler parses, acts, replies, and no more.
//
// The same handlers run in two modes. On the leader they execute a client's command, and report
// what changed through LogAsIs or LogEffect. Applying a log entry (`applying`) they run canonical
// commands: nothing expires by the clock then, replies go nowhere, and nothing is logged.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string_view>

#include "resp/writer.h"
#include "server/call/block_request.h"
#include "server/call/command_runner.h"
#include "server/call/key_event.h"
#include "server/call/key_scope.h"
#include "storage/keyspace/keyspace.h"
#include "storage/types/collections.h"

namespace server {

namespace acl {
class User;
}

// What an argument of an effect takes in the log, at most.
constexpr size_t LoggedBytes(std::string_view arg) { return arg.size() + 24; }

// Collects the effects of the running command. Implemented by the partition's open batch.
class EffectLog {
 public:
  virtual ~EffectLog() = default;
  virtual void LogAsIs(int database) = 0;  // The running command, as it came.
  virtual void Log(int database, std::span<const std::string_view> command) = 0;
  // How much the entry that the running command belongs to can still take, in bytes.
  virtual size_t BytesLeft() const { return SIZE_MAX; }
};

// Remembers the log index of each key's last write, so that no read reveals an uncommitted one.
class ReadGate {
 public:
  virtual ~ReadGate() = default;
  virtual void OnRead(uint64_t key_hash) = 0;
  virtual void OnReadAll() = 0;  // DBSIZE, KEYS, SCAN: gate on the newest write.
};

// Hears from long commands that they go on, so that the node can tell its peers that it is alive.
class ProgressWatch {
 public:
  virtual ~ProgressWatch() = default;
  virtual void OnProgress() = 0;
};

// How often keys were there when a read looked for them, and how many died by the clock: INFO's
// keyspace_hits, keyspace_misses and expired_keys; and how many were evicted.
struct KeyCounts {
  uint64_t expired = 0;
  uint64_t evicted = 0;
  uint64_t hits = 0;
  uint64_t misses = 0;
};

class Call {
 public:
  // The part that is the same for all commands of a partition. It must outlive the call.
  struct Environment {
    bool applying = false;              // Commands come from the log, not from clients.
    EffectLog* log = nullptr;           // Null while applying.
    ReadGate* gate = nullptr;           // Null while applying.
    uint64_t* random = nullptr;         // The generator's state; see Random().
    KeyCounts* counts = nullptr;        // Null while applying.
    ProgressWatch* progress = nullptr;  // May be null; see Progress().
    CommandRunner* runner = nullptr;    // For scripts; null while applying.
    // Thresholds are local to a node and select encodings. Commands whose result depends on the
    // encoding (XTRIM ~) must log that result.
    const storage::Thresholds* thresholds = &storage::kDefaultThresholds;
    int databases = storage::kDatabases;  // The number of databases that commands may name.
  };

  // The part that may differ between commands.
  struct Context {
    storage::Keyspace& keyspace;
    int64_t now_ms;  // The leader's wall clock, read once per iteration.
    int database;
    bool may_expire = false;  // This replica deletes expired keys (leader, not applying).
    bool reads = false;       // See set_reads().
    bool touches = false;     // A lookup counts as an access for eviction.
    KeyScope scope = KeyScope::kAll;
    KeyEvents* events = nullptr;      // Null: there are no subscribers.
    BlockRequest* block = nullptr;    // Null: the command must not block.
    const acl::User* user = nullptr;  // See user().
  };

  Call(std::span<const std::string_view> arguments, resp::Writer& writer,
       const Environment& environment, const Context& context)
      : args(arguments),
        reply(writer),
        now_ms(context.now_ms),
        environment_(environment),
        context_(context) {
    set_reads(context.reads);
  }
  Call(std::span<const std::string_view>, resp::Writer&, Environment&&, const Context&) = delete;

  const std::span<const std::string_view> args;  // args[0] is the command's name.
  resp::Writer& reply;
  const int64_t now_ms;

  int database() const { return context_.database; }
  bool has_database(int64_t index) const { return index >= 0 && index < environment_.databases; }
  KeyScope scope() const { return context_.scope; }
  bool applying() const { return environment_.applying; }
  // Whether a command that only reads may tidy up, and log it (PFCOUNT's cache): not on a follower.
  bool may_tidy() const { return context_.may_expire; }
  storage::Keyspace& keyspace() { return context_.keyspace; }
  const storage::Thresholds& thresholds() const { return *environment_.thresholds; }
  storage::Database& db() { return context_.keyspace.database(context_.database); }
  storage::Database& db(int index) { return context_.keyspace.database(index); }
  uint64_t Random();  // Leader only: what comes of it must be logged in absolute terms.

  // The key with its hash; dispatch has computed the first key's already.
  storage::HashedKey Hash(std::string_view key) const {
    // The same bytes, not equal ones: dispatch hashed this very argument.
    if (key.data() == first_key_.key.data() && key.size() == first_key_.key.size() &&
        key.data() != nullptr) {
      return first_key_;
    }
    return context_.keyspace.Hash(key);
  }
  void set_first_key(const storage::HashedKey& key) { first_key_ = key; }

  // The live item under a key, or null. An item past its deadline counts as absent; where this
  // replica decides about expiry it is deleted and the deletion logged.
  storage::Item* Find(std::string_view key) { return Find(Hash(key)); }
  storage::Item* Find(const storage::HashedKey& key) { return FindIn(context_.database, key); }
  // The same in another database (COPY).
  storage::Item* FindIn(int database, const storage::HashedKey& key) {
    if (environment_.gate != nullptr) environment_.gate->OnRead(key.hash);
    storage::Item* item = db(database).Find(key);
    if (item != nullptr && item->may_expire()) item = ExpireIfDue(database, item, key);
    if (item != nullptr && context_.touches) context_.keyspace.Touch(*item);
    if (reads_) {
      ++(item != nullptr ? environment_.counts->hits : environment_.counts->misses);
      if (item == nullptr) Notify(KeyEvent::kKeyMiss, "keymiss", key.key, database);
    }
    return item;
  }
  // Whether the keys that are looked for from now on are read: that is a hit or a miss for INFO and
  // for those who listen. At first so for commands that only read.
  void set_reads(bool reads) { reads_ = reads && environment_.counts != nullptr; }
  // Past its deadline, so that a scan passes over it. Never while applying.
  bool IsExpired(const storage::Item& item) const;

  // The same for one type. When the key holds another type, WRONGTYPE has been replied and `ok` is
  // false: the handler returns.
  template <typename T>
  struct Found {
    bool ok = true;
    storage::Item* item = nullptr;  // Null: absent.
    T* value = nullptr;             // The collection in it.
  };
  struct FoundString {
    bool ok = true;
    storage::Item* item = nullptr;
    std::string_view value;  // Empty when absent.
  };
  FoundString FindString(const storage::HashedKey& key);
  Found<storage::Hash> FindHash(const storage::HashedKey& key);
  Found<storage::List> FindList(const storage::HashedKey& key);
  Found<storage::Set> FindSet(const storage::HashedKey& key);
  Found<storage::SortedSet> FindSortedSet(const storage::HashedKey& key);
  Found<storage::Stream> FindStream(const storage::HashedKey& key);

  // A command that changed data calls one of these: LogAsIs when its own bytes say everything (no
  // clock, no chance, no order of iteration), or LogEffect, once or more, with what came of it. A
  // command that calls neither has changed nothing, and is gated like a read. Both may be called
  // while applying, and do nothing then.
  void LogAsIs() {
    if (environment_.log != nullptr) environment_.log->LogAsIs(context_.database);
  }
  // How many bytes may still be logged. The arguments were found to fit. A command whose effect
  // may be larger (SPOP names what it took) looks before it changes anything: an entry that is too
  // large for the log cannot be replicated.
  size_t LogBytesLeft() const {
    return environment_.log != nullptr ? environment_.log->BytesLeft() : SIZE_MAX;
  }
  void LogEffect(std::initializer_list<std::string_view> command);
  void LogEffect(std::span<const std::string_view> command);

  // Tells those who listen what happened to a key, in Redis's words ("lpush", "del") and at the
  // place where Redis does: after the change.
  void Notify(KeyEvent kind, std::string_view event, std::string_view key) {
    Notify(kind, event, key, context_.database);
  }
  void Notify(KeyEvent kind, std::string_view event, std::string_view key, int database) {
    if (context_.events != nullptr) [[unlikely]]
      context_.events->OnKeyEvent(kind, event, database, key);
  }

  // Whether a command that finds nothing to do may wait: not in a transaction or a script.
  bool may_block() const { return context_.block != nullptr; }
  // It has waited, and runs because a key has changed: a key of another type is not its business.
  bool runs_again() const {
    return context_.block != nullptr && context_.block->changed != nullptr;
  }
  // As in Redis, whoever has waited is served from the key that changed, and from no other.
  bool may_serve(std::string_view key) const {
    return !runs_again() || *context_.block->changed == key;
  }
  // The command has done nothing and replied nothing. It runs again when one of `keys` has changed,
  // as `as_args` if these are given, or gets a null array after `timeout_ms` (0: never).
  void Block(std::span<const std::string_view> keys, int64_t timeout_ms,
             std::span<const std::string_view> as_args = {});

  // For scripts; null where none may run.
  CommandRunner* runner() const { return environment_.runner; }
  // Whose rights the commands in a script need: CheckAccess (access.h). Null: he may do everything.
  const acl::User* user() const { return context_.user; }

  void ReadsWholeKeyspace();  // Gates the reply on the newest write.

  // Called once for each element by whatever walks over any number of them. A node that is busy
  // with one command for long would be taken for dead otherwise.
  void Progress() {
    constexpr uint32_t kStepsPerSign = 1024;  // About 0.1 to 1 ms.
    if (++steps_ % kStepsPerSign == 0 && environment_.progress != nullptr) [[unlikely]] {
      environment_.progress->OnProgress();
    }
  }

 private:
  // The item, or null when its time has come. Fields of a hash may be gone.
  storage::Item* ExpireIfDue(int database, storage::Item* item, const storage::HashedKey& key);
  storage::Item* ExpireFieldsIfDue(int database, storage::Item* item,
                                   const storage::HashedKey& key);
  // Null also when the key holds another type: wrong_type_ tells which it was.
  storage::Item* FindTyped(const storage::HashedKey& key, storage::Type type);

  const Environment& environment_;
  Context context_;
  storage::HashedKey first_key_;
  uint32_t steps_ = 0;
  bool reads_ = false;
  bool wrong_type_ = false;
};

// Brackets a change in place to a collection. The item pointer is dead afterwards if the collection
// became empty: the key is deleted then, as Redis does.
class Change {
 public:
  Change(Call& call, storage::Item* item, const storage::HashedKey& key)
      : database_(call.db()), item_(item), key_(key) {
    database_.BeginChange(item_, key_);
  }
  ~Change() { database_.EndChange(item_, key_); }
  Change(const Change&) = delete;
  Change& operator=(const Change&) = delete;

 private:
  storage::Database& database_;
  storage::Item* item_;
  storage::HashedKey key_;
};

}  // namespace server
