// Starts the transactions of a coordinator's calls. Scripts and pops that name the same key wait
// for each other here instead of at that key's lock, and then run as one transaction. A hot key is
// thus locked and committed once for all of them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "server/transaction/coordinator/spanning_transaction.h"

namespace server {

class CallGroups {
 public:
  explicit CallGroups(TransactionContext& context) : context_(context) {}

  // `plan` serves the call if it runs alone, and was made under `map_version`.
  void Run(SpanningCall call, std::shared_ptr<Plan> plan, uint64_t map_version);

 private:
  struct Queue;
  using QueuePtr = std::shared_ptr<Queue>;
  struct KeyUse {
    QueuePtr queue;
    size_t count = 0;
  };
  using KeyUses = std::map<std::string, KeyUse>;

  struct Member;
  using Members = std::vector<Member>;
  struct Group;

  QueuePtr Register(Member& member);
  Members TakeNext(Queue& queue);
  void StartNext(const QueuePtr& queue);
  void SetTimer(const QueuePtr& queue);
  void Start(Members members, const QueuePtr& queue, uint64_t number);
  void StartAlone(Member member, const QueuePtr& queue, uint64_t number);
  void OnEnded(const QueuePtr& queue, uint64_t number);
  void OnCommitted(Group& group);
  void OnFailed(Group& group, const Outcome& error);
  bool Regroup(Group& group, std::span<const uint32_t> silent);
  Members TakeUsersOf(std::span<const uint32_t> partitions, Members& members) const;
  void Answer(const Member& member, Outcome outcome);

  TransactionContext& context_;
  KeyUses keys_;
};

}  // namespace server
