// The commands of many clients for one partition, and their results, as flat bytes. The same bytes
// pass between threads and, in a forwarded call of format 3, between nodes.
//
// A batch never waits for a lock. The leader skips a command on a locked key, and with it the later
// commands of the same client.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/little_endian.h"
#include "raft/core/types.h"
#include "server/call/command.h"

namespace server {

// Whether the command needs nothing but its arguments, and always replies at once.
constexpr bool MayBatch(const Command& command) {
  constexpr auto kExcluded = kBlocking | kAllKeys | kPubSub | kMayWrite | kInternal | kNeedsLoop;
  return command.handler != nullptr && command.session == nullptr &&
         (command.flags & kExcluded) == 0;
}

// Precedes the consecutive commands of one client.
struct BatchCaller {
  enum class Wants : uint8_t {
    kReplies,
    kRepliesAndAges,
    kAges,  // The commands do not run.
  };

  uint64_t client = 0;  // For the slow log of the client's own node.
  uint8_t resp_version = 2;
  bool touches = true;
  Wants wants = Wants::kReplies;
};

struct BatchResult {
  enum class Status : uint8_t {
    kRan,
    kLocked,   // A transaction holds one of its keys.
    kSkipped,  // It follows a command that did not run, or the replies are too large already.
  };

  Status status = Status::kRan;
  raft::Index written = 0;  // None of its keys has changed after this entry,
  uint32_t age_ms = 0;      // nor for at least this long.
  std::string_view reply = {};
};

// A batch, little-endian:  (caller | command)*
//   caller:   255 u8 | client u64 | RESP version u8 | touches u8 | wants u8
//   command:  database u8 | size u32 | a RESP array of bulk strings
void PutBatchCaller(const BatchCaller& caller, std::string& batch);
void PutBatchCommand(int database, std::string_view resp_command, std::string& batch);

// Reads a batch. The bytes are untrusted.
class BatchCommandReader {
 public:
  explicit BatchCommandReader(std::string_view batch) : in_(batch) {}

  // False at the end, or if the batch is malformed. `caller` is set for a client's first command.
  bool Next(std::optional<BatchCaller>& caller, int& database, std::string_view& resp_command);
  bool ended_well() const { return in_.AtEnd(); }

 private:
  base::Reader in_;
};

// The results:  '+' | the leader's term u64 | for each command:
//   status u8 | written u64 | age_ms u32 | size u32 | reply
// The first byte distinguishes them from an error reply.
void BeginBatchResults(raft::Term term, std::string& out);
// Leaves space for a result and returns its offset. Append the reply, and call EndBatchResult.
size_t BeginBatchResult(std::string& out);
void EndBatchResult(const BatchResult& result, size_t offset, std::string& out);

class BatchResultReader {
 public:
  explicit BatchResultReader(std::string_view results);

  raft::Term term() const { return term_; }
  std::optional<BatchResult> Next();  // nullopt if the bytes hold no further result.

 private:
  base::Reader in_;
  raft::Term term_ = 0;
};

}  // namespace server
