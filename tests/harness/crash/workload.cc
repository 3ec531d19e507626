#include "tests/harness/crash/workload.h"

#include <algorithm>

namespace crash {

// NOLINTNEXTLINE(bugprone-throwing-static-initialization): three short strings.
const std::vector<std::string> kAccounts = {"a", "b", "c"};

namespace {

std::string Join(const std::vector<std::string>& texts) {
  std::string joined;
  for (size_t i = 0; i < texts.size(); ++i) joined += (i == 0 ? "" : ",") + texts[i];
  return joined;
}

std::string AccountKey(const std::string& object, const std::string& account) {
  return object + ":" + account;
}

Step Balances(const std::string& object, bool in_transaction) {
  Step step = {.operation = {"BALANCES"}, .wire = {}, .is_write = false};
  step.operation.insert(step.operation.end(), kAccounts.begin(), kAccounts.end());
  Command mget = {"MGET"};
  if (in_transaction) step.wire.push_back({"MULTI"});
  for (const std::string& account : kAccounts) {
    mget.push_back(AccountKey(object, account));
    if (in_transaction) step.wire.push_back({"GET", mget.back()});
  }
  step.wire.push_back(in_transaction ? Command{"EXEC"} : mget);
  return step;
}

Step Transfer(const std::string& object, const std::string& unique, std::mt19937_64& random) {
  std::vector<std::string> two = kAccounts;
  std::ranges::shuffle(two, random);
  const std::string amount = std::to_string(1 + random() % 100);
  const std::string id = unique + ":" + two[0] + ":" + two[1] + ":" + amount;
  return {.operation = {"TRANSFER", two[0], two[1], amount},
          .wire = {{"MULTI"},
                   {"DECRBY", AccountKey(object, two[0]), amount},
                   {"INCRBY", AccountKey(object, two[1]), amount},
                   {"RPUSH", AccountKey(object, "journal"), id},
                   {"EXEC"}},
          .is_write = true};
}

std::string CopyText(const redisReply& reply) {
  if (reply.type == REDIS_REPLY_INTEGER) return std::to_string(reply.integer);
  if (reply.type == REDIS_REPLY_NIL) return "(nil)";
  return reply.str == nullptr ? "" : std::string(reply.str, reply.len);
}

}  // namespace

const char* NameOf(Kind kind) {
  switch (kind) {
    case Kind::kRegister:
      return "register";
    case Kind::kCounter:
      return "counter";
    case Kind::kList:
      return "list";
    case Kind::kSet:
      return "set";
    case Kind::kBank:
      return "bank";
  }
  return "";
}

Step FinalRead(Kind kind, const std::string& object) {
  switch (kind) {
    case Kind::kRegister:
    case Kind::kCounter:
      return {.operation = {"GET"}, .wire = {{"GET", object}}};
    case Kind::kList:
      return {.operation = {"LRANGE"}, .wire = {{"LRANGE", object, "0", "-1"}}};
    case Kind::kSet:
      return {.operation = {"SMEMBERS"}, .wire = {{"SMEMBERS", object}}};
    case Kind::kBank:
      return Balances(object, false);
  }
  return {};
}

Step RandomStep(Kind kind, const std::string& object, const std::string& unique,
                std::mt19937_64& random) {
  const uint64_t percent = random() % 100;
  switch (kind) {
    case Kind::kRegister:
      if (percent < 50) break;
      return {.operation = {"SET", unique}, .wire = {{"SET", object, unique}}, .is_write = true};
    case Kind::kCounter:
      if (percent < 25) break;
      return {.operation = {"INCR"}, .wire = {{"INCR", object}}, .is_write = true};
    case Kind::kList:
      if (percent < 30) break;
      return {
          .operation = {"RPUSH", unique}, .wire = {{"RPUSH", object, unique}}, .is_write = true};
    case Kind::kSet:
      if (percent < 30) break;
      return {.operation = {"SADD", unique}, .wire = {{"SADD", object, unique}}, .is_write = true};
    case Kind::kBank:
      if (percent < 30) return Balances(object, percent < 15);
      return Transfer(object, unique, random);
  }
  return FinalRead(kind, object);
}

Command ReadJournal(const std::string& object) {
  return {"LRANGE", AccountKey(object, "journal"), "0", "-1"};
}

std::string JournalId(const Step& transfer) { return transfer.wire[3][2]; }

std::vector<std::string> StringsOf(const redisReply& reply) {
  std::vector<std::string> strings;
  for (size_t i = 0; i < reply.elements; ++i) strings.push_back(CopyText(*reply.element[i]));
  return strings;
}

std::string Canonical(const Step& step, const redisReply& reply) {
  if (reply.type != REDIS_REPLY_ARRAY) return CopyText(reply);
  std::vector<std::string> elements = StringsOf(reply);
  if (step.operation[0] == "SMEMBERS") std::ranges::sort(elements);
  if (step.operation[0] == "TRANSFER") elements.resize(2);  // Not the length of the journal.
  return Join(elements);
}

}  // namespace crash
