#include "server/transaction/coordinator/call_groups.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <utility>

#include "server/call/key_positions.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/transaction/coordinator/group_plan.h"

namespace server {
namespace {

constexpr size_t kGroupSizeMax = 128;
constexpr size_t kGroupBytesMax = 512 << 10;
// Calls wait behind a slow transaction for this long, or twice as long. Then they wait at the
// locks, where each wait has its deadline.
constexpr uint64_t kSlowTransactionMs = 100;
// The number of a transaction for which its queue does not wait.
constexpr uint64_t kNotAwaited = 0;

// The participants know one caller and one set of watches for each transaction.
bool MayJoinGroup(const PartitionCall& call, const Plan& plan) {
  const auto is_watch = [](const auto& step) { return WatchTokenOf(step).has_value(); };
  return plan.may_join_group() && call.may_write() && call.caller.touches && !call.caller.tracks &&
         !call.caller.tracker && call.bytes() <= kGroupBytesMax &&
         std::ranges::none_of(call.steps, is_watch);
}

}  // namespace

struct CallGroups::Member {
  SpanningCall client;
  std::shared_ptr<Plan> plan;
  uint64_t map_version;
  std::vector<KeyUses::iterator> keys = {};  // Its declared keys, until it is answered.
  size_t group_size_max = kGroupSizeMax;
};

struct CallGroups::Queue {
  // A group that ends early or fails has locked and run the rest in vain. So the size follows what
  // has succeeded lately.
  void OnCommitted(size_t calls, bool is_whole) {
    group_size_max = std::min(2 * (is_whole ? group_size_max : calls), kGroupSizeMax);
  }

  std::deque<Member> waiting;
  size_t group_size_max = kGroupSizeMax;
  uint64_t started = 0;  // Counts its transactions.
  bool is_busy = false;  // The last one has not ended.
  bool has_timer = false;
};

struct CallGroups::Group {
  Members members;
  QueuePtr queue;
  uint64_t number;
  GroupResult result = {};

  // Moves the members from that index on to the front of the queue.
  void Requeue(size_t from = 0) {
    const auto first = members.begin() + static_cast<ptrdiff_t>(from);
    queue->waiting.insert(queue->waiting.begin(), std::make_move_iterator(first),
                          std::make_move_iterator(members.end()));
    members.erase(first, members.end());
  }
};

void CallGroups::Run(SpanningCall call, std::shared_ptr<Plan> plan, uint64_t map_version) {
  if (!MayJoinGroup(*call.call, *plan)) {
    return std::make_shared<SpanningTransaction>(context_, std::move(call), std::move(plan),
                                                 map_version)
        ->Attempt();
  }
  Member member{std::move(call), std::move(plan), map_version};
  const QueuePtr queue = Register(member);
  queue->waiting.push_back(std::move(member));
  queue->is_busy ? SetTimer(queue) : StartNext(queue);
}

// Returns the queue of the first key that another call has declared too, or else a new one.
CallGroups::QueuePtr CallGroups::Register(Member& member) {
  QueuePtr queue;
  for (const PartitionCall::Step& step : member.client.call->steps) {
    if (step.command == nullptr || step.command->Has(kPubSub)) continue;
    (void)ForEachKey(*step.command, step.views(), [&](std::string_view key) {
      KeyUse& use = member.keys.emplace_back(keys_.try_emplace(std::string(key)).first)->second;
      ++use.count;
      if (!queue) queue = use.queue;
    });
  }
  if (!queue) queue = std::make_shared<Queue>();
  for (const KeyUses::iterator key : member.keys) {
    if (!key->second.queue) key->second.queue = queue;
  }
  return queue;
}

CallGroups::Members CallGroups::TakeNext(Queue& queue) {
  std::deque<Member>& waiting = queue.waiting;
  Members members;
  size_t size_max = queue.group_size_max;
  for (size_t bytes = 0; !waiting.empty() && bytes < kGroupBytesMax; waiting.pop_front()) {
    size_max = std::min(size_max, waiting.front().group_size_max);
    if (members.size() >= size_max) break;
    if (!waiting.front().client.has_lost_client()) {
      bytes += members.emplace_back(std::move(waiting.front())).client.call->bytes();
      continue;
    }
    // It would make the group fail, so it finds nothing.
    context_.sender.Post([this, member = std::move(waiting.front())] {
      const std::string null = commands::NullArrayReply(member.client.call->caller.resp_version);
      Answer(member, Outcome::Replied(member.plan->AdoptReply(null).value_or(null)));
    });
  }
  return members;
}

void CallGroups::StartNext(const QueuePtr& queue) {
  Members members = TakeNext(*queue);
  queue->is_busy = !members.empty();
  if (members.empty()) return;
  Start(std::move(members), queue, ++queue->started);
  SetTimer(queue);
}

void CallGroups::SetTimer(const QueuePtr& queue) {
  if (queue->waiting.empty() || std::exchange(queue->has_timer, true)) return;
  context_.sender.After(kSlowTransactionMs, [this, queue, number = queue->started] {
    queue->has_timer = false;
    queue->started == number ? StartNext(queue) : SetTimer(queue);
  });
}

void CallGroups::StartAlone(Member member, const QueuePtr& queue, uint64_t number) {
  SpanningCall call = member.client;
  const std::shared_ptr<Plan> plan = member.plan;
  const uint64_t map_version = member.map_version;
  call.answer = [this, member = std::move(member), queue, number](Outcome outcome) {
    if (outcome.status == Outcome::Status::kReplied) queue->OnCommitted(1, /*is_whole=*/true);
    OnEnded(queue, number);
    Answer(member, std::move(outcome));
  };
  std::make_shared<SpanningTransaction>(context_, std::move(call), plan, map_version)->Attempt();
}

void CallGroups::Start(Members members, const QueuePtr& queue, uint64_t number) {
  if (members.size() == 1) return StartAlone(std::move(members[0]), queue, number);
  std::vector<SpanningCall> calls;
  calls.reserve(members.size());
  for (const Member& member : members)
    calls.push_back({.call = member.client.call, .answer = nullptr, .wait = member.client.wait});
  const auto group = std::make_shared<Group>(Group{std::move(members), queue, number});
  const auto steps = std::make_shared<double>(0);
  const auto answer = [this, group, steps](const Outcome& outcome) {
    for (const Member& member : group->members) {
      if (member.client.steps)
        *member.client.steps += *steps / static_cast<double>(group->members.size());
    }
    outcome.status == Outcome::Status::kReplied ? OnCommitted(*group) : OnFailed(*group, outcome);
    OnEnded(group->queue, group->number);
  };
  const auto on_write = [group](uint32_t partition) {
    for (const Member& member : group->members) {
      if (member.client.on_write) member.client.on_write(partition);
    }
  };
  // The plan keeps the group alive, and with it the result.
  const auto regroup = [this, group](auto silent) { return Regroup(*group, silent); };
  const auto plan = std::make_shared<GroupPlan>(std::move(calls), context_.env, context_.NextSeed(),
                                                group->result, regroup);
  // No refusal applies to this row. The plan decides for each call instead.
  const auto described =
      std::make_shared<const PartitionCall>(PeerCallOf(commands::kTransactionWrite, {}));
  std::make_shared<SpanningTransaction>(context_,
                                        SpanningCall{described, answer, nullptr, on_write, steps},
                                        plan, context_.env.map.version())
      ->Attempt();
}

// A transaction may end as it starts, so the next one is posted.
void CallGroups::OnEnded(const QueuePtr& queue, uint64_t number) {
  if (queue->waiting.empty() && queue->started == number) queue->is_busy = false;
  if (queue->waiting.empty()) return;
  context_.sender.Post([this, queue, number] {
    // The queue may wait for another transaction by now.
    queue->started == number || !queue->is_busy ? StartNext(queue) : SetTimer(queue);
  });
}

void CallGroups::OnCommitted(Group& group) {
  std::vector<std::string>& replies = group.result.replies;
  context_.counts.grouped_calls += replies.size();
  group.queue->OnCommitted(replies.size(), replies.size() == group.members.size());
  group.Requeue(replies.size());
  for (size_t i = 0; i < replies.size(); ++i) {
    Member& member = group.members[i];
    std::optional<std::string> reply = member.plan->AdoptReply(std::move(replies[i]));
    reply ? Answer(member, Outcome::Replied(std::move(*reply)))
          : StartAlone(std::move(member), group.queue, kNotAwaited);
  }
}

void CallGroups::OnFailed(Group& group, const Outcome& error) {
  using enum Outcome::Status;
  const GroupResult& result = group.result;
  Members& members = group.members;
  Members failed;
  if (result.has_lost_client) {
    group.queue->group_size_max = std::max<size_t>(members.size() / 4, 1);
  } else if (result.killed_call) {
    const auto killed = members.begin() + static_cast<ptrdiff_t>(*result.killed_call);
    failed.push_back(std::move(*killed));
    members.erase(killed);
  } else if (error.status == kRefused && result.failed_call) {
    members[0].group_size_max = std::max<size_t>(*result.failed_call, 1);
  } else if (error.status == kRefused) {
    for (Member& member : members) member.group_size_max = 1;
  } else if (error.status == kUnknown || error.status == kMisrouted ||
             result.failed_partitions.empty()) {
    failed = std::exchange(members, {});
  } else {
    failed = TakeUsersOf(result.failed_partitions, members);
    if (failed.empty()) {  // Some script uses these partitions without declaring it.
      for (Member& member : std::exchange(members, {}))
        StartAlone(std::move(member), group.queue, kNotAwaited);
    }
  }
  group.Requeue();
  for (const Member& member : failed) Answer(member, error);
}

// The calls that do not need the silent partitions start first, so that they win the locks.
bool CallGroups::Regroup(Group& group, std::span<const uint32_t> silent) {
  Members stuck = TakeUsersOf(silent, group.members);
  if (group.members.empty()) {
    group.members = std::move(stuck);
    return false;
  }
  if (stuck.empty()) {  // Some script uses these partitions without declaring it.
    for (Member& member : std::exchange(group.members, {}))
      StartAlone(std::move(member), group.queue, kNotAwaited);
    OnEnded(group.queue, group.number);
  } else {
    Start(std::exchange(group.members, {}), group.queue, group.number);
    Start(std::move(stuck), group.queue, kNotAwaited);
  }
  return true;
}

// Takes the members that have declared a key of these partitions, which are in ascending order.
CallGroups::Members CallGroups::TakeUsersOf(std::span<const uint32_t> partitions,
                                            Members& members) const {
  const auto is_there = [&](KeyUses::iterator key) {
    return std::ranges::binary_search(partitions, context_.env.PartitionOf(key->first));
  };
  Members users;
  for (Member& member : std::exchange(members, {}))
    (std::ranges::any_of(member.keys, is_there) ? users : members).push_back(std::move(member));
  return users;
}

void CallGroups::Answer(const Member& member, Outcome outcome) {
  for (const KeyUses::iterator key : member.keys) {
    if (--key->second.count == 0) keys_.erase(key);
  }
  member.client.answer(std::move(outcome));
}

}  // namespace server
