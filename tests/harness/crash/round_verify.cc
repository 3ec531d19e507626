// Round's verification: reads all data back and compares it with the clients' replies.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <thread>
#include <utility>

#include "discovery/slots.h"
#include "tests/harness/crash/round.h"

namespace crash {
namespace {

using std::chrono::milliseconds;

constexpr size_t kVerifiers = 8;
constexpr size_t kRegistersOfARead = 200;
constexpr int kReadMs = 3000;
constexpr uint64_t kVerifier = 1'000'000'000;  // A client id in the history.

Fate FateOf(linearizability::Outcome outcome) {
  if (outcome == linearizability::Outcome::kDone) return Fate::kAcknowledged;
  return outcome == linearizability::Outcome::kUnknown ? Fate::kUnknown : Fate::kRefused;
}

// Runs each job once, on a few threads with a client each.
void RunAll(const std::vector<std::function<void(ClusterClient&)>>& jobs,
            const std::vector<std::string>& nodes, uint64_t seed) {
  std::atomic<size_t> next = 0;
  std::vector<std::thread> threads;
  for (size_t v = 0; v < kVerifiers; ++v) {
    threads.emplace_back([&, v] {
      ClusterClient client({.nodes = nodes, .timeout_ms = kReadMs}, seed + v);
      for (size_t i = next++; i < jobs.size(); i = next++) jobs[i](client);
    });
  }
  for (std::thread& thread : threads) thread.join();
}

}  // namespace

Verdict Round::VerifyRegisters(ClusterClient& client, uint32_t partition, size_t first,
                               milliseconds limit, uint64_t& unreadable) const {
  const std::vector<Register>& registers = registers_[partition];
  const size_t end = std::min(first + kRegistersOfARead, registers.size());
  Command mget = {"MGET"};
  for (size_t i = first; i < end; ++i) mget.push_back(RegisterName(partition, i));
  const Result read = client.RunUntilDone(discovery::SlotOf(tags_[partition]), mget, limit);

  Verdict verdict;
  if (read.fate != Fate::kAcknowledged) {
    unreadable += end - first;
    verdict.Note(mget[1] + " and others: " + read.error);
    return verdict;
  }
  for (size_t i = first; i < end; ++i) {
    const redisReply& element = *read.reply->element[i - first];
    std::optional<std::string> stored;
    if (element.str != nullptr) stored = std::string(element.str, element.len);
    verdict.Add(CheckRegister(mget[i - first + 1], registers[i].value, registers[i].fate, stored));
  }
  return verdict;
}

bool Round::ReadObject(ClusterClient& client, const std::string& object, Final& final,
                       milliseconds limit) const {
  const uint16_t slot = discovery::SlotOf(object);
  final.step = FinalRead(final.kind, object);
  final.read = client.RunUntilDone(slot, final.step.wire[0], limit);
  if (final.read.fate != Fate::kAcknowledged) return false;
  if (final.kind != Kind::kBank) return true;
  const Result journal = client.RunUntilDone(slot, ReadJournal(object), limit);
  if (journal.fate != Fate::kAcknowledged) return false;
  final.journal = StringsOf(*journal.reply);
  return true;
}

Verdict Round::CheckOnce(const std::string& object, const Final& final,
                         const std::vector<const Recorded*>& operations) {
  CounterHistory counter;
  ListHistory ids;
  for (const Recorded* recorded : operations) {
    const linearizability::Operation& operation = recorded->operation;
    const Fate fate = FateOf(operation.outcome);
    if (operation.command[0] == "INCR" && fate == Fate::kAcknowledged) {
      counter.returned.push_back(std::stoll(operation.reply));
    }
    if (operation.command[0] == "INCR" && fate == Fate::kUnknown) ++counter.unknown;
    if (operation.command[0] == "RPUSH" || operation.command[0] == "SADD") {
      ids.emplace(operation.command[1], fate);
    }
    if (!recorded->journal_id.empty()) ids.emplace(recorded->journal_id, fate);
  }
  const redisReply& stored = *final.read.reply;
  switch (final.kind) {
    case Kind::kRegister:
      return {};  // The linearizability checker verifies that the last write wins.
    case Kind::kCounter:
      return CheckCounter(object, counter, stored.str == nullptr ? 0 : std::stoll(stored.str));
    case Kind::kList:
    case Kind::kSet:
      return CheckList(object, ids, StringsOf(stored));
    case Kind::kBank:
      break;
  }
  std::map<std::string, int64_t> balances;
  for (size_t i = 0; i < kAccounts.size(); ++i) {
    const char* text = stored.element[i]->str;
    balances[kAccounts[i]] = text == nullptr ? 0 : std::stoll(text);
  }
  return CheckTransfers(object, ids, balances, final.journal);
}

Verdict Round::VerifyObjects(milliseconds limit, uint64_t& unreadable) {
  std::map<std::string, std::vector<const Recorded*>> operations;
  std::map<std::string, Final> finals;
  for (const Recorded& recorded : recorded_) {
    operations[recorded.operation.object].push_back(&recorded);
    finals[recorded.operation.object].kind = recorded.kind;
  }
  std::mutex mutex;
  Verdict verdict;
  std::vector<Recorded> reads;
  std::vector<std::function<void(ClusterClient&)>> jobs;
  for (auto& row : finals) {
    jobs.emplace_back([&, &object = row.first, &final = row.second, this](ClusterClient& client) {
      const bool is_read = ReadObject(client, object, final, limit);
      const std::lock_guard lock(mutex);
      if (!is_read) {
        ++unreadable;
        verdict.Note(object + ": " + final.read.error);
        return;
      }
      verdict.Add(CheckOnce(object, final, operations.at(object)));
      reads.push_back(Record(final.kind, object, final.step, final.read, kVerifier + reads.size()));
    });
  }
  RunAll(jobs, options_.nodes, options_.seed);
  std::ranges::move(reads, std::back_inserter(recorded_));
  return verdict;
}

Verdict Round::Verify(milliseconds limit, uint64_t& unreadable) {
  Verdict verdict = VerifyObjects(limit, unreadable);
  verdict.Add(transactions_.Verify(limit, unreadable));
  std::mutex mutex;
  std::vector<std::function<void(ClusterClient&)>> jobs;
  for (uint32_t p = 0; p < options_.partitions; ++p) {
    for (size_t first = 0; first < registers_[p].size(); first += kRegistersOfARead) {
      jobs.emplace_back([&, p, first](ClusterClient& client) {
        uint64_t missed = 0;
        const Verdict one = VerifyRegisters(client, p, first, limit, missed);
        const std::lock_guard lock(mutex);
        verdict.Add(one);
        unreadable += missed;
      });
    }
  }
  RunAll(jobs, options_.nodes, options_.seed);
  return verdict;
}

}  // namespace crash
