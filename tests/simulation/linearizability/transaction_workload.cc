#include "tests/simulation/linearizability/transaction_workload.h"

#include <utility>

#include "base/parse_number.h"
#include "base/random.h"

namespace linearizability {
namespace {

using Form = Exchange::Form;

// Fresh lists replace the old ones after so many transactions a group, which keeps reads short.
constexpr uint64_t kTransactionsOfAListGroup = 50;

// Unlike INCRBY, it loses money if it runs on stale values.
constexpr const char* kTransferScript =
    "local from, to = redis.call([[get]], KEYS[1]) or 0, redis.call([[get]], ARGV[1]) or 0 "
    "redis.call([[set]], KEYS[1], from - ARGV[2]) redis.call([[set]], ARGV[1], to + ARGV[2])";

std::vector<std::string> CommandOn(std::string name, std::vector<std::string> keys) {
  keys.insert(keys.begin(), std::move(name));
  return keys;
}

void AddListRead(const std::string& key, Commands& commands, Exchange::Options& plan) {
  commands.push_back({"LRANGE", key, "0", "-1"});
  plan.accesses.push_back({.key = key});
}

Exchange::Options AuditOfAccounts(const std::vector<std::string>& keys) {
  return {.keys = keys, .body = {CommandOn("MGET", keys)}, .summed = 1};
}

// The first key counts the tokens downwards, and the others are lists that hold them.
Exchange::Options AuditOfTokens(const std::vector<std::string>& keys) {
  Exchange::Options plan{.form = Form::kMulti, .keys = keys, .summed = keys.size()};
  for (const std::string& key : keys) plan.body.push_back({key == keys[0] ? "GET" : "LLEN", key});
  return plan;
}

// The reads run one by one, and an empty EXEC vouches that they saw one state.
Exchange::Options Watched(Exchange::Options audit) {
  audit.form = Form::kWatch;
  audit.named_keys = audit.keys.size();
  audit.reads = std::exchange(audit.body, {});
  return audit;
}

}  // namespace

TransactionWorkload::TransactionWorkload(Options options)
    : options_(std::move(options)), random_(options_.seed) {}

uint64_t TransactionWorkload::Below(uint64_t bound) { return base::NextRandom(random_) % bound; }

Exchange TransactionWorkload::Draw() {
  const uint64_t kind = Below(10);
  return Exchange(kind < 6 ? OnLists() : kind < 9 ? OnAccounts() : OnTokens());
}

TransactionWorkload::Keys TransactionWorkload::KeysOf(const std::string& kind, size_t group) const {
  Keys keys;
  for (size_t i = 0; i < options_.keys; ++i)
    keys.push_back(options_.prefix + kind + std::to_string(group) + "." + std::to_string(i));
  return keys;
}

// std::shuffle differs between standard libraries.
TransactionWorkload::Keys TransactionWorkload::DrawKeys(const std::string& kind, size_t group) {
  Keys keys = KeysOf(kind, group);
  for (size_t i = 1; i < keys.size(); ++i) std::swap(keys[i], keys[Below(i + 1)]);
  return keys;
}

TransactionWorkload::Plan TransactionWorkload::InAnyForm(Plan plan) {
  if (plan.body.size() == 1 && Below(4) != 0) {
    plan.form = Form::kCommand;
    return plan;
  }
  plan.form = Below(2) == 0 ? Form::kMulti : Form::kScript;
  plan.named_keys = Below(2) == 0 ? plan.keys.size() : Below(plan.keys.size());
  if (Below(40) == 0) plan.body.push_back({"DBSIZE"});  // It locks all partitions.
  return plan;
}

TransactionWorkload::Plan TransactionWorkload::OnLists() {
  const uint64_t generation = list_transactions_++ / (kTransactionsOfAListGroup * options_.groups);
  const Keys keys = DrawKeys("list", generation * options_.groups + Below(options_.groups));
  Plan plan;
  const bool watches = Below(6) == 0;
  for (size_t i = watches ? 1 + Below(2) : 0; i > 0; --i) {
    plan.keys.push_back(keys[i - 1]);
    AddListRead(keys[i - 1], plan.reads, plan);
  }
  const uint64_t reads_percent = Below(4) == 0 ? 100 : 35;
  for (uint64_t count = 1 + Below(4); count > 0; --count) {
    const std::string& key = plan.keys.emplace_back(keys[Below(keys.size())]);
    if (Below(100) < reads_percent) {
      AddListRead(key, plan.body, plan);
    } else {
      plan.body.push_back({"RPUSH", key, std::to_string(++last_element_)});
      plan.accesses.push_back({.key = key, .appended = last_element_});
    }
  }
  if (!watches) return InAnyForm(std::move(plan));
  plan.form = Form::kWatch;
  plan.named_keys = plan.reads.size();
  return plan;
}

TransactionWorkload::Plan TransactionWorkload::OnAccounts() {
  const Keys keys = DrawKeys("account", Below(options_.groups));
  const uint64_t kind = Below(20);
  if (kind < 9) return Transfer({keys[0], keys[1]});
  if (kind < 11) return {.keys = {keys[0]}, .body = {{"INCRBY", keys[0], "0"}}};
  if (kind < 15) return InAnyForm(AuditOfAccounts(keys));
  Plan plan{.keys = keys};
  if (kind < 18) {
    plan.summed = keys.size();
    for (const std::string& key : keys) plan.body.push_back({"GET", key});
    return kind == 17 ? Watched(std::move(plan)) : InAnyForm(std::move(plan));
  }
  if (kind == 18) return InAnyForm({.keys = keys, .body = {CommandOn("DEL", keys)}});
  const uint64_t share = 1 + Below(100);
  plan.body = {{"MSET", keys[0], "-" + std::to_string(share * (keys.size() - 1))}};
  for (size_t i = 1; i < keys.size(); ++i)
    plan.body[0].insert(plan.body[0].end(), {keys[i], std::to_string(share)});
  return InAnyForm(std::move(plan));
}

TransactionWorkload::Plan TransactionWorkload::Transfer(const Keys& keys) {
  const auto amount = static_cast<int64_t>(1 + Below(100));
  const std::string digits = std::to_string(amount);
  const uint64_t kind = Below(4);
  if (kind == 0)
    return {.keys = keys, .body = {{"EVAL", kTransferScript, "1", keys[0], keys[1], digits}}};
  if (kind > 1)
    return InAnyForm(
        {.keys = keys, .body = {{"DECRBY", keys[0], digits}, {"INCRBY", keys[1], digits}}});
  const auto make_body = [keys, amount](const RespValues& read) -> Commands {
    const auto plus = [&](size_t i, int64_t change) {
      return std::to_string(base::ParseNumber<int64_t>(read[i].text).value_or(0) + change);
    };
    return {{"SET", keys[0], plus(0, -amount)}, {"SET", keys[1], plus(1, amount)}};
  };
  return {.form = Form::kWatch,
          .keys = keys,
          .named_keys = 2,
          .reads = {{"GET", keys[0]}, {"GET", keys[1]}},
          .make_body = make_body};
}

TransactionWorkload::Plan TransactionWorkload::OnTokens() {
  const Keys keys = KeysOf("tokens", Below(options_.groups));
  const std::string& from = keys[1 + Below(keys.size() - 1)];
  const std::string& to = keys[1 + Below(keys.size() - 1)];
  const uint64_t kind = Below(10);
  if (kind < 2)
    return InAnyForm({.keys = {keys[0], to}, .body = {{"DECR", keys[0]}, {"RPUSH", to, "token"}}});
  if (kind < 3) {  // A list leaves its key, and comes back.
    const std::string spare = from + ".spare";
    return InAnyForm(
        {.keys = {from, spare},
         .body = {{"COPY", from, spare}, {"DEL", from}, {"COPY", spare, from}, {"DEL", spare}}});
  }
  if (kind < 7)
    return InAnyForm({.keys = {from, to}, .body = {{"LMOVE", from, to, "LEFT", "RIGHT"}}});
  return InAnyForm(AuditOfTokens(keys));
}

std::vector<Exchange> TransactionWorkload::FinalReads() const {
  std::vector<Exchange> reads;
  for (size_t group = 0; group < options_.groups; ++group) {
    reads.emplace_back(AuditOfAccounts(KeysOf("account", group)));
    reads.emplace_back(AuditOfTokens(KeysOf("tokens", group)));
  }
  const size_t groups = list_transactions_ / kTransactionsOfAListGroup + options_.groups;
  for (size_t group = 0; group < groups; ++group) {
    Plan plan{.form = Form::kMulti, .keys = KeysOf("list", group)};
    for (const std::string& key : plan.keys) AddListRead(key, plan.body, plan);
    reads.emplace_back(std::move(plan));
  }
  return reads;
}

}  // namespace linearizability
