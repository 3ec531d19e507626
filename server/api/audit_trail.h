// The cluster's destructive and administrative commands, and its refused logins, as far as this
// node knows them (docs/internals/observability.md). Any thread may use it. NodeAudit logs, stores
// and shares the entries.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/hybrid_clock.h"

namespace server {

// It is stored and sent in lists, so it cannot gain members.
struct AuditEntry {
  enum Kind : uint64_t { kCommand, kFlush, kRefusal };
  static constexpr std::string_view kOk = "ok";
  static constexpr std::string_view kUnknown = "unknown";

  uint64_t time_ms = 0;   // Unix time of the command's start.
  std::string node = {};  // The name of the client's node. Empty on a single server.
  uint64_t number = 0;    // With the two above, it identifies the entry.
  uint64_t kind = kCommand;
  std::string user = {};
  std::string client = {};  // Its address.
  std::string client_name = {};
  uint64_t database = 0;
  std::string command = {};       // As one line, without secrets and values.
  std::string outcome{kUnknown};  // Or kOk, or the code of an error.
  uint64_t count = 1;             // With the repetitions.
  uint64_t last_ms = 0;           // The time of the last of them.
  base::Stamp moment = 0;         // The command's changes have later stamps.

  bool operator==(const AuditEntry&) const = default;
  static auto Fields(auto& self) {
    return std::tie(self.time_ms, self.node, self.number, self.kind, self.user, self.client,
                    self.client_name, self.database, self.command, self.outcome, self.count,
                    self.last_ms, self.moment);
  }
};

// The outcome of a command with this reply. The text of an error may quote a secret.
std::string AuditOutcomeOf(std::string_view reply);

class AuditTrail {
 public:
  // Refusals have as many again, so that a client without rights cannot displace a command.
  static constexpr size_t kCommandsMax = 1000;
  static constexpr uint64_t kRepeatsWithinMs = 60'000;

  void Add(AuditEntry entry);  // A repetition only raises the count of the earlier entry.
  // For a command that replies later. Pass the result to End, with its outcome.
  AuditEntry Begin(AuditEntry entry);
  void End(AuditEntry entry);
  // Lists the commands that have begun before that time and still run, with an unknown outcome.
  void ListRunning(uint64_t before_ms);

  // Takes entries from another node or from disk. Of two states of an entry, the later one stays.
  void Merge(std::span<const AuditEntry> entries);
  std::vector<AuditEntry> NewestFirst() const;

  enum class Change { kNone, kMinor, kNewCommand };
  Change change() const;  // The most urgent one since TakeChanged.
  // Returns this node's own entries that are new or have changed, oldest first.
  std::vector<AuditEntry> TakeChanged();

 private:
  using Key = std::tuple<uint64_t, std::string, uint64_t>;
  using Entries = std::map<Key, AuditEntry>;

  Entries& EntriesLike(const AuditEntry& entry);
  AuditEntry* FindRepeated(const AuditEntry& entry);
  void AddOwn(AuditEntry entry);
  void PutOwn(const AuditEntry& entry, Change change);
  bool Put(const AuditEntry& entry);

  mutable std::mutex mutex_;
  Entries commands_;
  Entries refusals_;
  std::map<uint64_t, AuditEntry> running_;  // By number. They are not listed yet.
  std::set<Key> changed_;
  Change change_ = Change::kNone;
  uint64_t numbers_ = 0;
};

}  // namespace server
