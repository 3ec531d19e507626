// WAIT: how many replicas hold what a client has written.
#include <algorithm>
#include <charconv>
#include <memory>
#include <utility>

#include "server/call/replies.h"
#include "server/partition/errors.h"
#include "server/partition/partition_call.h"
#include "server/shard/shard.h"

namespace server {
namespace {

struct ReplicaCount {
  int64_t replicas = 0;
  raft::Index index = 0;
};

// "*2", ":replicas", ":index"
ReplicaCount ParseAnswer(std::string_view reply) {
  ReplicaCount answer;
  const size_t first = reply.find(':');
  const size_t second = reply.find(':', first + 1);
  if (!reply.starts_with('*') || second == std::string::npos) return answer;
  const char* const end = reply.data() + reply.size();
  std::from_chars(reply.data() + first + 1, end, answer.replicas);
  std::from_chars(reply.data() + second + 1, end, answer.index);
  return answer;
}

}  // namespace

struct Shard::ReplicaWait {
  std::vector<ClientWrites::Write> writes;  // Fewer than `wanted` replicas had each last time.
  std::vector<int64_t> replicas;            // How many have each, by this round's answers.
  int64_t wanted = 0;
  int64_t deadline_ms = 0;  // Unix time; 0: none.
  int64_t pause_ms = 2;     // Until leaders are asked again.
  std::function<bool()> gone;
  std::function<void(int64_t)> answer;  // Null once it was called.
  size_t missing = 0;                   // Leaders that have not answered yet.
  int64_t satisfied = INT64_MAX;        // The fewest replicas that have one of the other writes.
  int64_t reached = 0;                  // The fewest that have any write, after the last round.

  // Leaders that have answered with enough replicas are not asked again.
  void EndRound() {
    reached = std::min(satisfied, *std::ranges::min_element(replicas));
    size_t kept = 0;
    for (size_t i = 0; i < writes.size(); ++i) {
      if (replicas[i] < wanted) {
        writes[kept++] = writes[i];
      } else {
        satisfied = std::min(satisfied, replicas[i]);
      }
    }
    writes.resize(kept);
    if (writes.empty() && answer) std::exchange(answer, nullptr)(reached);
  }
};

void Shard::WaitForReplicas(std::vector<ClientWrites::Write> writes, int64_t replicas,
                            int64_t timeout_ms, std::function<bool()> gone,
                            std::function<void(int64_t)> answer) {
  auto wait = std::make_shared<ReplicaWait>();
  wait->writes = std::move(writes);
  // A client that has written nothing is told how many replicas there are.
  if (wait->writes.empty()) wait->writes.push_back({OwnPartition(), 1});
  wait->wanted = replicas;
  wait->deadline_ms = timeout_ms == 0 ? 0 : time_.wall_ms + timeout_ms;
  wait->gone = std::move(gone);
  wait->answer = std::move(answer);
  AskForReplicas(wait);
  if (wait->answer) ContinueWait(wait);
}

void Shard::AskForReplicas(const std::shared_ptr<ReplicaWait>& wait) {
  const size_t count = wait->missing = wait->writes.size();
  wait->replicas.resize(count);
  for (size_t i = 0; i < count; ++i) {
    const ClientWrites::Write write = wait->writes[i];
    Deferred question =
        DeferredOf(ReplicasCall(write.index), partition_map_.FirstSlot(write.partition));
    question.forwards = true;  // The partition may have another leader since.
    question.answer = [this, wait, i](const std::string& reply) {
      ReplicaCount found = ParseAnswer(reply);
      // An older node cannot tell. What it has acknowledged is on a majority.
      if (reply.starts_with("-ERR ")) {
        const PartitionPlacement* place = PlaceOf(wait->writes[i].partition);
        found.replicas = place == nullptr ? 0 : static_cast<int64_t>(place->replicas.size() / 2);
      }
      // From now on it waits for what was written before, not for what others write meanwhile.
      if (found.index != 0) wait->writes[i].index = found.index;
      wait->replicas[i] = found.replicas;
      if (--wait->missing == 0) wait->EndRound();
    };
    OnPartition(write.partition, std::move(question));
  }
}

// A leader that does not answer, or is missing, does not make the client wait any longer.
void Shard::ContinueWait(const std::shared_ptr<ReplicaWait>& wait) {
  constexpr int64_t kPauseMsMax = 16;
  const int64_t pause_ms = std::exchange(wait->pause_ms, std::min(2 * wait->pause_ms, kPauseMsMax));
  After(pause_ms, [this, wait] {
    if (!wait->answer) return;
    if (wait->gone() || (wait->deadline_ms != 0 && time_.wall_ms >= wait->deadline_ms)) {
      return std::exchange(wait->answer, nullptr)(wait->reached);
    }
    if (wait->missing == 0) AskForReplicas(wait);
    if (wait->answer) ContinueWait(wait);
  });
}

void Connection::Wait(SessionCall&, int64_t replicas, int64_t timeout_ms) {
  if (captured_) replicas = 0;  // In a transaction nothing is waited for.
  auto wait = std::make_shared<KeyWait>();
  wait->waits.store(true);
  key_wait = wait;
  shard_.WaitForReplicas(
      writes_.all(), replicas, timeout_ms,
      [wait] { return wait->end.load() != KeyWait::End::kNone; },
      [wait, self = self_, answer = Defer()](int64_t reached) {
        if (*self != nullptr) (*self)->key_wait.reset();
        answer(wait->end.load() == KeyWait::End::kError
                   ? commands::ErrorReply(kClientUnblockedError)
                   : ":" + std::to_string(reached) + "\r\n");
      });
}

// It runs on another thread or node, or later.
void Connection::NoteWriteElsewhere(const Command& command, uint32_t partition) {
  if ((command.flags & (kWrite | kMayWrite)) != 0) writes_.Note(partition, 0);
}

}  // namespace server
