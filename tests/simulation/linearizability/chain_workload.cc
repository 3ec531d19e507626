#include "tests/simulation/linearizability/chain_workload.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "base/random.h"

namespace linearizability {
namespace {

bool IsAnyKey(size_t) { return true; }
bool IsString(size_t key) { return key % 4 != 3; }

// Collects the numbers in a reply, where nil counts as 0. It skips the OK of SET and MSET.
void CollectNumbers(const RespValue& reply, std::vector<uint64_t>& numbers) {
  for (const RespValue& element : reply.elements) CollectNumbers(element, numbers);
  if (reply.kind == RespValue::Kind::kNil) numbers.push_back(0);
  if (reply.kind == RespValue::Kind::kText && reply.text != "OK")
    numbers.push_back(base::ParseNumber<uint64_t>(reply.text).value_or(UINT64_MAX));
}

}  // namespace

ChainWorkload::ChainWorkload(Options options)
    : options_(std::move(options)), random_(options_.seed) {
  for (; chains_ < options_.writers; ++chains_) writers_.push_back({chains_, chains_});
}

uint64_t ChainWorkload::Below(uint64_t bound) { return base::NextRandom(random_) % bound; }

std::string ChainWorkload::KeyName(size_t chain, size_t key) const {
  return options_.prefix + "chain" + std::to_string(chain) + "." + std::to_string(key);
}

ChainWorkload::Indexes ChainWorkload::KeysWith(bool (*wanted)(size_t key)) const {
  Indexes keys;
  for (size_t key = 0; key < options_.keys; ++key) {
    if (wanted(key)) keys.push_back(key);
  }
  return keys;
}

// At least two, in random order.
ChainWorkload::Indexes ChainWorkload::SomeOf(Indexes keys) {
  for (size_t i = 1; i < keys.size(); ++i) std::swap(keys[i], keys[Below(i + 1)]);
  if (Below(2) == 0) keys.resize(2 + Below(keys.size() - 1));
  return keys;
}

ChainWorkload::Draft ChainWorkload::Begin(size_t chain, int64_t now, Writer* writer) {
  ++last_pipeline_;
  return {.chain = chain, .now = now, .writer = writer};
}

ChainWorkload::Draft ChainWorkload::BeginWrites(size_t writer, int64_t now) {
  Writer& own = writers_[writer];
  if (own.unsettled > 0) own = {.chain = chains_++, .previous_chain = own.chain};
  return Begin(own.chain, now, &own);
}

ChainWorkload::Pipeline ChainWorkload::DrawOvertakingWrites(size_t writer, int64_t now) {
  Draft draft = BeginWrites(writer, now);
  const Indexes keys = KeysWith(IsRegister);
  if (options_.pipelines && Below(3) == 0) {
    for (const size_t key : SomeOf(keys)) AddWrite(draft, {key}, /*as_mset=*/false);
  } else {
    AddWrite(draft, keys, /*as_mset=*/true);
  }
  return std::move(draft.steps);
}

ChainWorkload::Pipeline ChainWorkload::DrawWrites(size_t writer, int64_t now) {
  Draft draft = BeginWrites(writer, now);
  const uint64_t kind = options_.pipelines ? Below(8) : 0;
  if (kind < 2) {
    AddAnyWrite(draft);
  } else if (kind < 5) {
    const Indexes keys = KeysWith(kind == 2 ? IsRegister : IsAnyKey);
    for (const size_t key : keys) AddWrite(draft, {key}, /*as_mset=*/false);
    if (kind == 4) AddAnyRead(draft);
  } else {
    for (uint64_t count = 2 + Below(8); count > 0; --count)
      Below(3) == 0 ? AddAnyRead(draft) : AddAnyWrite(draft);
  }
  return std::move(draft.steps);
}

ChainWorkload::Pipeline ChainWorkload::DrawReads(int64_t now) {
  const Writer& writer = writers_[Below(writers_.size())];
  Draft draft = Begin(Below(8) == 0 ? writer.previous_chain : writer.chain, now);
  const uint64_t kind = options_.pipelines ? Below(4) : 0;
  if (kind < 2) {
    AddAnyRead(draft);
  } else if (kind == 2) {
    for (size_t key = options_.keys; key > 0; --key) AddRead(draft, {key - 1}, /*as_mget=*/false);
  } else {
    for (uint64_t count = 2 + Below(5); count > 0; --count) AddAnyRead(draft);
  }
  return std::move(draft.steps);
}

ChainWorkload::Pipeline ChainWorkload::ReadStrings(size_t writer, int64_t now) {
  Draft draft = Begin(writers_[writer].chain, now);
  AddRead(draft, KeysWith(IsString), /*as_mget=*/true);
  return std::move(draft.steps);
}

ChainWorkload::Pipeline ChainWorkload::ReadWholeChain(size_t chain, int64_t now) {
  Draft draft = Begin(chain, now);
  AddRead(draft, KeysWith(IsAnyKey), /*as_mget=*/false);
  return std::move(draft.steps);
}

void ChainWorkload::AddAnyWrite(Draft& draft) {
  const uint64_t kind = Below(8);
  if (kind < 4) return AddWrite(draft, {Below(options_.keys)}, /*as_mset=*/false);
  AddWrite(draft, SomeOf(KeysWith(kind < 6 ? IsRegister : IsAnyKey)), /*as_mset=*/kind < 6);
}

void ChainWorkload::AddAnyRead(Draft& draft) {
  const uint64_t kind = Below(8);
  if (kind < 2) return AddRead(draft, {Below(options_.keys)}, /*as_mget=*/false);
  AddRead(draft, SomeOf(KeysWith(kind < 7 ? IsString : IsAnyKey)), /*as_mget=*/kind < 7);
}

void ChainWorkload::AddWrite(Draft& draft, const Indexes& keys, bool as_mset) {
  ++draft.writer->unsettled;
  ChainOperation operation{.number = ++draft.writer->number, .written = keys};
  const std::string number = std::to_string(operation.number);
  Commands body;
  if (as_mset) body.push_back({"MSET"});
  for (const size_t key : keys) {
    const std::string name = KeyName(draft.chain, key);
    if (as_mset) {
      body[0].insert(body[0].end(), {name, number});
    } else if (IsRegister(key)) {
      body.push_back({"SET", name, number});
    } else {
      body.push_back({IsString(key) ? "INCR" : "RPUSH", name});
      if (!IsString(key)) body.back().push_back(number);
      operation.seen.push_back({key, 0});
    }
  }
  Add(draft, keys, std::move(body), std::move(operation));
}

void ChainWorkload::AddRead(Draft& draft, const Indexes& keys, bool as_mget) {
  ChainOperation operation;
  Commands body;
  if (as_mget) body.push_back({"MGET"});
  for (const size_t key : keys) {
    if (!as_mget) body.push_back({IsString(key) ? "GET" : "LLEN"});
    body.back().push_back(KeyName(draft.chain, key));
    operation.seen.push_back({key, 0});
  }
  Add(draft, keys, std::move(body), std::move(operation));
}

void ChainWorkload::Add(Draft& draft, const Indexes& keys, Commands body,
                        ChainOperation operation) {
  Exchange::Options plan{.body = std::move(body)};
  for (const size_t key : keys) plan.keys.push_back(KeyName(draft.chain, key));
  if (plan.body.size() > 1 || Below(12) == 0) {
    plan.form = Below(2) == 0 ? Exchange::Form::kMulti : Exchange::Form::kScript;
    plan.named_keys = Below(keys.size() + 1);
  }
  Step& step = draft.steps.emplace_back(Step{Exchange(std::move(plan)), history_.size()});
  operation.chain = draft.chain;
  operation.pipeline = last_pipeline_;
  operation.invoked = draft.now;
  operation.text = std::move(step.exchange.transaction().text);
  history_.push_back(std::move(operation));
}

bool ChainWorkload::OnReplies(Step& step, const RespValues& replies, int64_t now) {
  using End = ChainOperation::End;
  ChainOperation& operation = history_[step.operation];
  step.exchange.OnReplies(replies);
  const Transaction& result = step.exchange.transaction();
  operation.returned = now;
  operation.unexpected = result.unexpected;
  operation.end = result.outcome == Outcome::kNotExecuted ? End::kRefused : End::kUnknown;
  if (result.outcome == Outcome::kDone) {
    std::vector<uint64_t> numbers;
    CollectNumbers(replies.back(), numbers);
    if (numbers.size() == operation.seen.size()) {
      operation.end = End::kDone;
      for (size_t i = 0; i < numbers.size(); ++i) operation.seen[i].value = numbers[i];
    } else {
      operation.unexpected = "with " + std::to_string(numbers.size()) + " values";
    }
  }
  const auto writer = std::ranges::find(writers_, operation.chain, &Writer::chain);
  if (writer != writers_.end() && !operation.written.empty() && operation.end != End::kUnknown)
    --writer->unsettled;
  return operation.end == End::kDone;
}

void ChainWorkload::Abandon(const Step& step, ChainOperation::End end, int64_t deadline) {
  history_[step.operation].end = end;
  history_[step.operation].returned = deadline;
}

}  // namespace linearizability
