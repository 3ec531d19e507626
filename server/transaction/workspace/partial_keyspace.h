// A keyspace that is filled from copies as commands need them. It records the keys that it lacks,
// and treats them as absent, so that one run finds as many as possible.
//
// A large value stays at its partition. Its key has a stub here: an empty value with the right type
// and deadline.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "server/partition/execution/transaction_messages.h"
#include "server/transaction/coordinator/environment.h"

namespace server {

using KeyName = std::pair<int, std::string>;  // With its database.

// The arguments of a SCAN, or one partition's part of KEYS or DBSIZE.
struct PageName {
  enum class Kind : uint8_t { kScan, kKeys, kSize };

  int database = 0;
  uint64_t cursor = 0;  // For KEYS and DBSIZE, the partition.
  size_t count = 0;
  std::string pattern = {};
  std::string type = {};  // In lower case. Empty: any.
  Kind kind = Kind::kScan;

  auto operator<=>(const PageName&) const = default;
};

// What a partition has replied to it.
struct ScanPage {
  std::vector<std::string> keys;
  uint64_t next_cursor = 0;
  bool ends_range = false;    // It is the last page of a range of slots.
  bool is_unbounded = false;  // It comes from KEYS.
  uint64_t size = 0;          // For DBSIZE.
};

struct CopyNeeds {
  std::map<KeyName, bool> keys;  // See WantedCopy::whole.
  std::set<int> listed;
  bool locks_all = false;
  std::set<PageName> pages;
  std::set<int> counted;  // Databases.

  size_t size() const {
    return keys.size() + listed.size() + (locks_all ? 1 : 0) + pages.size() + counted.size();
  }
};

struct Copies {
  std::map<KeyName, std::optional<KeyCopy>> keys = {};  // Nullopt: the key is absent.
  std::set<int> listed = {};
  bool locks_all = false;
  std::set<KeyName> huge = {};  // RENAME and COPY should stage these values.
  std::map<PageName, ScanPage> pages = {};
  std::map<int, uint64_t> key_counts = {};  // Estimates, by database.
};

// A RENAME or COPY that runs on a stub.
struct Carry {
  KeyName from;
  KeyName origin;  // The key that has the value at its partition.
  storage::Type type;
};

// How a command can run if a value that it uses is large.
enum class Way : uint8_t {
  kHere,       // On copies.
  kOperation,  // At the partition of its only key.
  kRewritten,  // As commands on one key each; see rewrites.h.
};
Way WayOf(const Command& command, std::span<const std::string_view> args);

// Visits the keys whose values the command uses. It may only test or overwrite the others.
void ForEachSource(const Command& command, std::span<const std::string_view> args,
                   base::FunctionRef<void(std::string_view key)> visit);

// Whether it is a SCAN that may ask for a type of a family.
bool ScansForFamily(const Command& command, std::span<const std::string_view> args);

class PartialKeyspace {
 public:
  static constexpr int kFlushed = -1;

  // `observer` sees the changes of commands, but not the loading of copies.
  PartialKeyspace(const Copies& copies, const WorkspaceOptions& options, int64_t now_ms,
                  storage::ChangeObserver& observer);

  storage::Keyspace& keyspace() { return keyspace_; }
  const CopyNeeds& missing() const { return missing_; }
  // Call it when the missing keys have been fetched, if no command has run without them.
  void ForgetMissing();

  // Call it before a command runs. Returns kHere unless the command uses a stub's value.
  Way Provide(const Command& command, std::span<const std::string_view> args, int database);
  // Afterwards the command can run here.
  void ProvideValues(const Command& command, std::span<const std::string_view> args, int database);
  // Call it for each key that a command looks up.
  void Provide(int database, std::string_view key, bool needs_value);

  // These three take a database's original index. What the first two do not find is missing.
  const ScanPage* FindPage(const PageName& name);
  std::optional<uint64_t> FindKeyCount(int origin);
  bool HasNames(int origin) const {  // Or is going to have all of them.
    return copies_.listed.contains(origin) || listed_.contains(origin);
  }

  void LockAll() { missing_.locks_all = !copies_.locks_all; }
  // The number of visible keys that were loaded from a database, whatever became of them.
  size_t CountCopied(int origin) const {
    return copied_.contains(origin) ? copied_.at(origin).size() : 0;
  }

  // Call it instead of Provide. It succeeds if the command renames or copies an unchanged huge
  // value.
  std::optional<Carry> FindCarry(const Command& command, std::span<const std::string_view> args,
                                 int database);
  // These surround its handler, which sees an empty string. The second follows OnOverwritten.
  void BeginCarry(const Carry& carry) { SetStubType(carry.from, storage::Type::kString); }
  void EndCarry(const Carry& carry, const std::set<KeyName>& changed);

  int OriginOf(int database) const;  // The index that it had at the start, or kFlushed.
  // The key's name at its partition. SWAPDB may have changed its database since.
  KeyName OriginalName(int database, std::string_view key) const {
    return {OriginOf(database), std::string(key)};
  }
  // Call these after a command has overwritten a key, after an operation, and after a FLUSHDB,
  // FLUSHALL or SWAPDB.
  void OnOverwritten(const KeyName& name);
  void OnOperated(int database, std::string_view key, const OperationResult& result);
  void OnDatabasesChanged(const StoredCommand& effect);

 private:
  enum class State : uint8_t { kHere, kStub, kMissing };

  State Load(int database, std::string_view key);
  void LoadNames(int database);
  State Insert(int database, const KeyCopy& copy);
  bool SetStubType(const KeyName& name, storage::Type type);
  const KeyName& HolderOf(const KeyName& name) const;

  const Copies& copies_;
  const int64_t now_ms_;
  storage::ChangeObserver& observer_;
  storage::Keyspace keyspace_;
  std::map<int, int> origins_;  // Of the databases that were swapped or flushed.
  bool flushed_all_ = false;
  std::map<KeyName, State> loaded_;     // By their original names.
  std::map<KeyName, KeyName> carried_;  // Stubs that RENAME or COPY have made; see Carry::origin.
  std::set<KeyName> operated_;          // Operations have changed their values.
  std::map<int, std::set<std::string_view>> copied_;  // They point to the names in `copies_`.
  std::set<int> listed_;
  CopyNeeds missing_;
};

}  // namespace server
