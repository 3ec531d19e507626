#include "tests/harness/crash/transaction_load.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <memory>
#include <random>
#include <set>
#include <utility>

#include "discovery/partition_map.h"
#include "discovery/slots.h"
#include "tests/harness/crash/cluster_client.h"
#include "tests/simulation/linearizability/transaction_checker.h"

namespace crash {
namespace {

using linearizability::ChainWorkload;
using linearizability::Exchange;
using linearizability::Outcome;
using linearizability::RespValue;
using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr uint32_t kChainWriters = 2;
constexpr uint32_t kChainReaders = 2;

int64_t NowNs() { return steady_clock::now().time_since_epoch().count(); }

RespValue RespValueOf(const redisReply& reply) {
  if (reply.type == REDIS_REPLY_NIL) return {};
  if (reply.type == REDIS_REPLY_INTEGER)
    return {RespValue::Kind::kText, std::to_string(reply.integer)};
  if (reply.type != REDIS_REPLY_ARRAY)
    return {reply.type == REDIS_REPLY_ERROR ? RespValue::Kind::kError : RespValue::Kind::kText,
            std::string(reply.str, reply.len)};
  RespValue array{RespValue::Kind::kArray};
  for (size_t i = 0; i < reply.elements; ++i)
    array.elements.push_back(RespValueOf(*reply.element[i]));
  return array;
}

}  // namespace

// Unlike ClusterClient, it never reconnects within a transaction, which would drop its watches.
class NodeConnection {
 public:
  NodeConnection(const std::vector<std::string>& nodes, uint64_t seed)
      : nodes_(nodes), random_(seed) {}

  // Now and then it moves to another node. Returns false if it has no connection.
  bool Connect() {
    constexpr milliseconds kConnectTimeout(500);
    constexpr milliseconds kReplyTimeout(2000);
    if (connection_.connected() && random_() % 50 != 0) return true;
    connection_ =
        harness::Connection(nodes_[random_() % nodes_.size()], kConnectTimeout, kReplyTimeout);
    return connection_.connected();
  }

  void Close() { connection_.Close(); }

  void Run(Exchange& exchange) {
    linearizability::Transaction& transaction = exchange.transaction();
    transaction.invoked = NowNs();
    for (bool more = true; more;) {
      if (!Send(exchange.commands())) break;
      const linearizability::RespValues replies = Read(exchange.commands().size());
      more = !replies.empty() && exchange.OnReplies(replies);
    }
    transaction.returned = NowNs();
    if (transaction.outcome != Outcome::kDone) Close();
  }

  bool Send(const linearizability::Commands& commands) {
    for (const Command& command : commands) connection_.Append(command);
    return connection_.Flush();
  }

  // Returns no replies if one is missing.
  linearizability::RespValues Read(size_t count) {
    linearizability::RespValues replies;
    while (replies.size() < count) {
      const Reply reply = connection_.Receive();
      if (reply == nullptr) return {};
      replies.push_back(RespValueOf(*reply));
    }
    return replies;
  }
  bool closed_by_node() const { return connection_.closed_by_server(); }  // After Read has failed.

 private:
  const std::vector<std::string>& nodes_;
  std::mt19937_64 random_;
  harness::Connection connection_;
};

TransactionLoad::TransactionLoad(Options options)
    : options_(std::move(options)),
      workload_({.seed = options_.seed, .prefix = options_.prefix, .groups = 2, .keys = 5}),
      chains_({.seed = options_.seed,
               .prefix = options_.prefix,
               .writers = kChainWriters,
               .pipelines = options_.checks_order}) {}

void TransactionLoad::Start() {
  for (uint32_t client = 0; client < options_.clients; ++client)
    threads_.emplace_back([this, client] { Work(client); });
  if (options_.clients == 0) return;
  for (uint32_t client = 0; client < kChainWriters + kChainReaders; ++client)
    threads_.emplace_back([this, client] { WorkOnChains(client); });
}

void TransactionLoad::Stop() {
  stopping_ = true;
  for (std::thread& thread : std::exchange(threads_, {})) thread.join();
}

void TransactionLoad::Work(uint32_t client) {
  std::mt19937_64 random(options_.seed * 43 + client);
  NodeConnection connection(options_.nodes, random());
  while (!stopping_) {
    std::this_thread::sleep_for(milliseconds(random() % (2 * options_.pace_ms + 1)));
    if (!connection.Connect()) continue;
    std::unique_lock lock(mutex_);
    Exchange exchange = workload_.Draw();
    lock.unlock();
    connection.Run(exchange);
    lock.lock();
    Record(exchange);
  }
}

void TransactionLoad::WorkOnChains(uint32_t client) {
  std::mt19937_64 random(options_.seed * 47 + client);
  NodeConnection connection(options_.nodes, random());
  const bool writes = client < kChainWriters;
  while (!stopping_) {
    std::this_thread::sleep_for(milliseconds(random() % (2 * options_.pace_ms + 1)));
    if (!connection.Connect()) continue;
    std::unique_lock lock(mutex_);
    ChainWorkload::Pipeline pipeline =
        writes ? chains_.DrawWrites(client, NowNs()) : chains_.DrawReads(NowNs());
    lock.unlock();
    Run(pipeline, connection, /*leaves=*/writes && random() % 100 == 0);
  }
}

bool TransactionLoad::Run(ChainWorkload::Pipeline& pipeline, NodeConnection& connection,
                          bool leaves) {
  linearizability::Commands commands;
  for (const ChainWorkload::Step& step : pipeline)
    std::ranges::copy(step.exchange.commands(), std::back_inserter(commands));
  const bool listens = connection.Send(commands) && !leaves;
  bool succeeded = true;
  auto step = pipeline.begin();
  for (; listens && step != pipeline.end(); ++step) {
    const linearizability::RespValues replies = connection.Read(step->exchange.commands().size());
    if (replies.empty()) break;
    const std::lock_guard lock(mutex_);
    succeeded = chains_.OnReplies(*step, replies, NowNs());
    counts_.on_chains += succeeded;
  }
  if (step == pipeline.end()) return succeeded;
  // A node that has died has sent all its errors. Otherwise the client may have missed one.
  const bool cut_off = listens && connection.closed_by_node();
  connection.Close();
  const std::lock_guard lock(mutex_);
  for (; !cut_off && step != pipeline.end(); ++step)
    chains_.Abandon(*step, linearizability::ChainOperation::End::kUnknown);
  return false;
}

void TransactionLoad::Record(Exchange& exchange) {
  const discovery::PartitionMap map(options_.partitions);
  std::set<uint32_t> partitions;
  for (const std::string& key : exchange.keys())
    partitions.insert(map.PartitionOf(discovery::SlotOf(key)));
  const Outcome outcome = history_.emplace_back(exchange.transaction()).outcome;
  counts_.done += outcome == Outcome::kDone;
  counts_.across += outcome == Outcome::kDone && partitions.size() > 1;
  counts_.not_executed += outcome == Outcome::kNotExecuted;
  counts_.unknown += outcome == Outcome::kUnknown;
}

Verdict TransactionLoad::Verify(milliseconds limit, uint64_t& unreadable) {
  Verdict verdict;
  if (options_.clients == 0) return verdict;
  NodeConnection connection(options_.nodes, options_.seed);
  const auto succeeds = [&](const std::function<bool()>& read) {
    const auto deadline = steady_clock::now() + limit;
    while (!connection.Connect() || !read()) {
      if (steady_clock::now() > deadline) return false;
      std::this_thread::sleep_for(milliseconds(20));
    }
    return true;
  };
  const auto give_up = [&](const std::string& what) {
    ++unreadable;
    verdict.Note("no answer to " + what);
    return verdict;
  };
  for (Exchange& read : workload_.FinalReads()) {
    const auto run = [&] {
      Exchange attempt = read;
      connection.Run(attempt);
      return history_.emplace_back(attempt.transaction()).outcome == Outcome::kDone;
    };
    if (!succeeds(run)) return give_up(read.transaction().text);
  }
  for (size_t chain = 0; chain < chains_.chains(); ++chain) {
    const auto run = [&] {
      ChainWorkload::Pipeline read = chains_.ReadWholeChain(chain, NowNs());
      return Run(read, connection, /*leaves=*/false);
    };
    if (!succeeds(run)) return give_up("a read of chain " + std::to_string(chain));
  }
  for (const std::string& report : linearizability::CheckChains(chains_.history())) {
    ++verdict.anomalies;
    verdict.Note(report);
  }
  for (const linearizability::Anomaly& anomaly : linearizability::CheckTransactions(history_)) {
    ++verdict.anomalies;
    verdict.Note(anomaly.report);
  }
  return verdict;
}

}  // namespace crash
