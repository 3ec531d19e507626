// A handler's view of a command: its arguments, the keys, the reply and the log. Dispatch checks
// name, arity and slot, and gates the reply. A handler only parses, acts and replies.
//
// Handlers run in two modes. On the leader they execute a client's command and report changes
// through LogAsIs or LogEffect. While `applying` a log entry they run canonical commands: no key
// expires by the clock, replies are discarded, and nothing is logged. The commands of a Redis
// master are applied too, but with a log and the other services.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/memory_budget.h"
#include "discovery/partition_map.h"
#include "resp/writer.h"
#include "server/call/command_runner.h"
#include "server/call/key_event.h"
#include "server/call/key_tap.h"
#include "storage/keyspace/keyspace.h"
#include "storage/types/collections.h"

namespace server {

// Which keys one command, transaction or script may combine.
enum class KeyScope : uint8_t {
  kSlot,       // The rule of Redis Cluster.
  kPartition,  // The node forwards, so its clients need not know slots.
  kAll,        // One partition holds every key, as on a single server.
};

constexpr KeyScope ScopeInCluster(bool forwards, uint32_t partitions) {
  if (!forwards) return KeyScope::kSlot;
  return partitions == 1 ? KeyScope::kAll : KeyScope::kPartition;
}

inline bool MayCombine(KeyScope scope, const discovery::PartitionMap& map, uint16_t slot,
                       uint16_t other) {
  if (slot == other) return true;
  return scope != KeyScope::kSlot && map.PartitionOf(slot) == map.PartitionOf(other);
}

// The wait that a blocking command (BLPOP, XREAD BLOCK ...) requests when it finds no data.
struct BlockRequest {
  // Waits until one changes. Empty: does not block.
  std::vector<std::string> keys = {};
  int64_t timeout_ms = 0;                // 0: no timeout.
  std::vector<std::string> args = {};    // For the retry. Empty: the original arguments.
  const std::string* changed = nullptr;  // Set on a retry: the key that changed.
  bool polls = false;                    // Time alone may end the wait, so retry it regularly.
};

namespace acl {
class User;
}

// Returns an upper bound for the size of an effect's argument in the log.
constexpr size_t LoggedBytes(std::string_view arg) { return arg.size() + 24; }

// An entry doubles as it grows, beside its old copies. A follower also holds its frame.
inline constexpr size_t kEffectCopiesAlone = 3;
inline constexpr size_t kEffectCopiesInCluster = 4;

// Collects the effects of the running command.
class EffectLog {
 public:
  virtual ~EffectLog() = default;
  virtual void LogAsIs(int database) = 0;  // Logs the running command as received.
  virtual void Log(int database, std::span<const std::string_view> command) = 0;
  // Returns the remaining capacity of the running command's log entry.
  virtual size_t BytesLeft() const { return SIZE_MAX; }
  virtual void KeepWatches() {}  // See Call::KeepWatches.
  // Estimates the memory that logging that many more bytes takes.
  virtual size_t MemoryToLog(size_t bytes) const { return kEffectCopiesInCluster * bytes; }
  virtual bool ReplicasMayHold(size_t /*more_bytes*/) { return true; }
  virtual bool IsDecided() const { return false; }  // The running command must not be refused.
  virtual void OnMemoryLack(size_t /*bytes*/) {}    // The handler fails, and needs about that much.
};

// Remembers the log index of each key's last write, so that no read reveals an uncommitted one.
class ReadGate {
 public:
  virtual ~ReadGate() = default;
  virtual void OnRead(int database, const storage::HashedKey& key) = 0;
  virtual void OnReadAll() = 0;  // DBSIZE, KEYS, SCAN: gate on the newest write.
};

// Counters for INFO: expired_keys, evicted_keys, keyspace_hits and keyspace_misses.
struct KeyCounts {
  uint64_t expired = 0;
  uint64_t evicted = 0;
  uint64_t hits = 0;
  uint64_t misses = 0;
  uint64_t expired_fields = 0;

  // Call it before and after commands whose hits and misses are to be counted in `other`.
  void SwapLookups(KeyCounts& other) {
    std::swap(hits, other.hits);
    std::swap(misses, other.misses);
  }
};

class Call {
 public:
  // The part that is the same for all commands of a partition. It must outlive the call.
  struct Environment {
    bool applying = false;            // Commands come from the log, not from clients.
    EffectLog* log = nullptr;         // Null while applying.
    ReadGate* gate = nullptr;         // Null while applying.
    uint64_t* random = nullptr;       // The generator's state; see Random().
    KeyCounts* counts = nullptr;      // Null while applying.
    CommandRunner* runner = nullptr;  // For scripts; null while applying.
    // Thresholds are local to a node and select encodings. Commands whose result depends on the
    // encoding (XTRIM ~) must log that result.
    const storage::Thresholds* thresholds = &storage::kDefaultThresholds;
    int databases = storage::kDatabases;  // The number of databases that commands may name.
    KeyTap* tap = nullptr;                // Null: nothing is sampled.
    base::BudgetRef memory;               // See memory().
    // Set while applying the log. If an effect would kill the process, it fails and leaves its need
    // here. The keyspace is useless after that.
    size_t* lacking_bytes = nullptr;
    size_t* asked_bytes = nullptr;  // Set with it. It sums up what the effects have asked for.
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
  // Whether a read may update and log internal data, such as PFCOUNT's cache. False on a follower.
  bool may_tidy() const { return context_.may_expire; }
  storage::Keyspace& keyspace() { return context_.keyspace; }
  const storage::Thresholds& thresholds() const { return *environment_.thresholds; }
  storage::Database& db() { return context_.keyspace.database(context_.database); }
  storage::Database& db(int index) { return context_.keyspace.database(index); }
  uint64_t Random();  // Leader only. The command must log its result in absolute terms.

  // Hashes a key. Dispatch has already hashed the first one.
  storage::HashedKey Hash(std::string_view key) const {
    // Comparing addresses is enough, because dispatch hashed this very argument.
    if (key.data() == first_key_.key.data() && key.size() == first_key_.key.size() &&
        key.data() != nullptr) {
      return first_key_;
    }
    return context_.keyspace.Hash(key);
  }
  void set_first_key(const storage::HashedKey& key) { first_key_ = key; }

  // Returns the key's item, or null if it is absent or expired. With Context::may_expire, an
  // expired item is deleted and the deletion is logged. The handler's caller has loaded the values
  // of its
  // keys; see ForEachValueToLoad.
  storage::Item* Find(std::string_view key) { return Find(Hash(key)); }
  storage::Item* Find(const storage::HashedKey& key) { return FindIn(context_.database, key); }
  // The same in another database (COPY).
  storage::Item* FindIn(int database, const storage::HashedKey& key) {
    if (environment_.gate != nullptr) environment_.gate->OnRead(database, key);
    storage::Item* item = db(database).LookUp(key).item;
    if (item != nullptr && item->may_expire()) item = ExpireIfDue(database, item, key);
    if (item != nullptr && context_.touches) context_.keyspace.Touch(*item, database);
    if (environment_.tap != nullptr)
      environment_.tap->OnFind(database, key, item, reads_, context_.may_expire);
    if (reads_) {
      ++(item != nullptr ? environment_.counts->hits : environment_.counts->misses);
      if (item == nullptr) Notify(KeyEvent::kKeyMiss, "keymiss", key.key, database);
    }
    return item;
  }
  // Like Find, but returns a hidden item too. Other lookups of a write delete that.
  storage::Item* FindEvenHidden(const storage::HashedKey& key);
  // Sets whether later lookups count as hits or misses for INFO and notifications. It is initially
  // on for read-only commands.
  void set_reads(bool reads) { reads_ = reads && environment_.counts != nullptr; }
  // Scans use this to skip expired and foreign items. While applying, only hidden ones count.
  bool IsExpired(const storage::ItemHead& item) const;

  // The result of a lookup for one type. If the key holds another type, the lookup replies
  // WRONGTYPE and clears `ok`, and the handler must return.
  template <typename T>
  struct Found {
    bool ok = true;
    storage::Item* item = nullptr;  // Null: absent.
    T* value = nullptr;             // The item's collection.
  };
  struct FoundString {
    bool ok = true;
    storage::Item* item = nullptr;
    std::string_view value;  // Empty when absent.
  };
  FoundString FindString(const storage::HashedKey& key);
  // A hash may have more expired fields than can be deleted at once. On the leader, none of those
  // is among the arguments afterwards. Commands on all fields must skip them.
  Found<storage::Hash> FindHash(const storage::HashedKey& key);
  Found<storage::List> FindList(const storage::HashedKey& key);
  Found<storage::Set> FindSet(const storage::HashedKey& key);
  Found<storage::SortedSet> FindSortedSet(const storage::HashedKey& key);
  Found<storage::Stream> FindStream(const storage::HashedKey& key);

  // A command that changed data must log it. LogAsIs suits commands that depend on no clock,
  // randomness or iteration order. Others log their result with one or more calls of LogEffect. A
  // command that calls neither is gated like a read. Both do nothing while applying.
  void LogAsIs() {
    if (environment_.log != nullptr) environment_.log->LogAsIs(context_.database);
  }
  // Returns how many bytes may still be logged. The arguments are known to fit. A command whose
  // effect may be larger, such as SPOP, must check before it changes data, because an oversized
  // entry cannot be replicated.
  size_t LogBytesLeft() const {
    return environment_.log != nullptr ? environment_.log->BytesLeft() : SIZE_MAX;
  }
  void LogEffect(std::initializer_list<std::string_view> command);
  void LogEffect(std::span<const std::string_view> command) { LogEffectIn(database(), command); }
  void LogEffectIn(int database, std::span<const std::string_view> command);

  // For a base::Reservation. It is unlimited if the command must not be refused.
  base::BudgetRef memory() const;
  // A handler calls these before it replies or changes data, if it needs much more memory than its
  // arguments have. MayUse is for memory that the handler frees, and MayStore for memory that the
  // keys keep, on all replicas. If they return false, they have replied with an OOM error.
  bool MayUse(size_t bytes);
  bool MayStore(size_t bytes);

  // Gives the rest of this call the flag kKeepsWatches, where that depends on the data.
  void KeepWatches() {
    if (environment_.log != nullptr) environment_.log->KeepWatches();
  }

  // Emits a keyspace event with Redis's name ("lpush", "del"). Call it after the change, as Redis
  // does.
  void Notify(KeyEvent kind, std::string_view event, std::string_view key,
              std::optional<int> database = std::nullopt) {
    if (context_.events != nullptr) [[unlikely]]
      context_.events->OnKeyEvent(kind, event, database.value_or(context_.database), key);
  }

  // False inside a transaction or script.
  bool may_block() const { return context_.block != nullptr; }
  // The key whose change makes a blocked command run again, or null.
  const std::string* changed_key() const { return may_block() ? context_.block->changed : nullptr; }
  // Blocks a command that has not replied. It runs again when one of `keys` changes, with `as_args`
  // if given. It gets a null array after `timeout_ms` (0: never).
  BlockRequest& Block(std::span<const std::string_view> keys, int64_t timeout_ms,
                      std::span<const std::string_view> as_args = {});

  // Returns null where scripts may not run.
  CommandRunner* runner() const { return environment_.runner; }
  const KeyTap* tap() const { return environment_.tap; }
  // Returns the user for CheckAccess on a script's commands. Null means unrestricted.
  const acl::User* user() const { return context_.user; }

  void ReadsWholeKeyspace();  // Gates the reply on the newest write.

 private:
  friend class CommandMemory;

  // Returns the item, or null if it has expired. It may delete expired fields of a hash.
  storage::Item* ExpireIfDue(int database, storage::Item* item, const storage::HashedKey& key);

  const Environment& environment_;
  Context context_;
  storage::HashedKey first_key_;
  bool reads_ = false;
};

// Brackets an in-place change to a collection. As in Redis, a collection that becomes empty is
// deleted, which invalidates the item pointer.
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

// Deletes a key that exists, with the effect and the event of DEL.
inline void DeleteKey(Call& call, const storage::HashedKey& key) {
  call.db().Delete(key);
  call.LogEffect({"del", key.key});
  call.Notify(KeyEvent::kGeneric, "del", key.key);
}

}  // namespace server
