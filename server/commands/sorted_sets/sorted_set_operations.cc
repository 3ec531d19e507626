// Unions, intersections and differences of sorted sets. Plain sets may take part: their members
// score 1.
#include <algorithm>
#include <cmath>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/sorted_sets/sorted_sets.h"
#include "server/commands/sorted_sets/store_scored.h"

namespace server::commands {
namespace {

enum class ScoredOperation { kUnion, kInter, kDiff };
enum class Aggregate { kSum, kMin, kMax, kCount };

class Source {
 public:
  Source() = default;  // A missing key.
  explicit Source(storage::Item& item) {
    if (item.type() == storage::Type::kSet) {
      plain_ = &item.set();
    } else {
      scored_ = &item.sorted_set();
    }
  }

  size_t size() const {
    if (scored_ != nullptr) return scored_->size();
    return plain_ != nullptr ? plain_->size() : 0;
  }
  std::optional<double> Score(std::string_view member) const {
    if (scored_ != nullptr) return scored_->Score(member);
    return plain_ != nullptr && plain_->Contains(member) ? std::optional<double>(1) : std::nullopt;
  }
  // Until `visit` returns false.
  template <typename Visit>
  void ForEach(const Visit& visit) const {
    if (size() == 0) return;
    if (scored_ != nullptr) return scored_->ForRange(0, size() - 1, /*reverse=*/false, visit);
    constexpr size_t kMembersAtOnce = 1024;
    bool more = true;
    uint64_t cursor = 0;
    do {
      cursor = plain_->Scan(cursor, kMembersAtOnce,
                            [&](std::string_view member) { more = more && visit(member, 1); });
    } while (more && cursor != 0);
  }

  double Weigh(double score, Aggregate aggregate) const {
    return aggregate == Aggregate::kCount ? weight : weight * score;
  }

  double weight = 1;

 private:
  const storage::SortedSet* scored_ = nullptr;
  const storage::Set* plain_ = nullptr;
};

struct Query {
  ScoredOperation operation;
  size_t numkeys_at = 1;    // The argument index of the key count.
  bool store = false;       // To the key at args[1].
  bool only_count = false;  // ZINTERCARD

  Aggregate aggregate = Aggregate::kSum;
  bool names_count = false;  // AGGREGATE COUNT appears, which older replicas do not know.
  bool with_scores = false;
  size_t count_max = 0;  // 0: no limit.
};

// As in Redis, inf - inf and inf * 0 are 0.
double NumberOrZero(double score) { return std::isnan(score) ? 0 : score; }

double Join(Aggregate aggregate, double score, double other) {
  switch (aggregate) {
    case Aggregate::kSum:
    case Aggregate::kCount:
      return NumberOrZero(score + other);
    case Aggregate::kMin:
      return other < score ? other : score;
    case Aggregate::kMax:
      return other > score ? other : score;
  }
  return score;
}

// Returns nullopt after an error reply. A lookup may delete an expired key and move others, so all
// keys are looked up before any pointer is kept.
std::optional<std::vector<Source>> FindSources(Call& call,
                                               std::span<const std::string_view> names) {
  for (const std::string_view name : names) {
    const storage::Item* item = call.Find(name);
    if (item == nullptr || item->type() == storage::Type::kSortedSet ||
        item->type() == storage::Type::kSet) {
      continue;
    }
    return call.reply.Fail(kWrongType);
  }
  std::vector<Source> sources;
  for (const std::string_view name : names) {
    storage::Item* item = call.db().FindLoaded(call.Hash(name));
    const bool live = item != nullptr && !call.IsExpired(*item);
    sources.push_back(live ? Source(*item) : Source());
  }
  return sources;
}

std::optional<Aggregate> ParseAggregate(std::string_view word) {
  if (EqualsIgnoreCase(word, "sum")) return Aggregate::kSum;
  if (EqualsIgnoreCase(word, "min")) return Aggregate::kMin;
  if (EqualsIgnoreCase(word, "max")) return Aggregate::kMax;
  if (EqualsIgnoreCase(word, "count")) return Aggregate::kCount;
  return std::nullopt;
}

// Parses the options after the keys. Returns false after an error reply.
bool ParseOptions(Call& call, std::span<const std::string_view> words, Query& query,
                  std::vector<Source>& sources) {
  const auto fail = [&call](std::string_view error) {
    call.reply.Error(error);
    return false;
  };
  const bool has_weights = query.operation != ScoredOperation::kDiff && !query.only_count;
  while (!words.empty()) {
    const std::string_view word = words[0];
    size_t taken = 1;
    if (has_weights && words.size() > sources.size() && EqualsIgnoreCase(word, "weights")) {
      for (Source& source : sources) {
        const std::optional<double> weight = ParseDouble(words[taken++]);
        if (!weight) return fail("ERR weight value is not a float");
        source.weight = *weight;
      }
    } else if (has_weights && words.size() >= 2 && EqualsIgnoreCase(word, "aggregate")) {
      const std::optional<Aggregate> aggregate = ParseAggregate(words[taken++]);
      if (!aggregate) return fail(kSyntaxError);
      query.aggregate = *aggregate;
      if (*aggregate == Aggregate::kCount) query.names_count = true;
    } else if (!query.store && !query.only_count && EqualsIgnoreCase(word, "withscores")) {
      query.with_scores = true;
    } else if (query.only_count && words.size() >= 2 && EqualsIgnoreCase(word, "limit")) {
      const std::optional<int64_t> limit = ParseInteger(words[taken++]);
      if (!limit || *limit < 0) return fail("ERR LIMIT can't be negative");
      query.count_max = static_cast<size_t>(*limit);
    } else {
      return fail(kSyntaxError);
    }
    words = words.subspan(taken);
  }
  return true;
}

std::vector<Scored> Unite(Call& call, const std::vector<Source>& sources, Aggregate aggregate,
                          CommandMemory& memory) {
  size_t size_max = 0;
  for (const Source& source : sources) size_max += source.size();
  if (!memory.Add(size_max * sizeof(void*))) return {};
  // Size the table up front, because rehashing would cause long pauses.
  std::unordered_map<std::string, double, SecretHash> united(size_max, SecretHash{&call});
  for (const Source& source : sources) {
    source.ForEach([&](std::string_view member, double score) {
      const size_t bytes = CopyBytes(member) + kElementOverheadBytes;
      if (!memory.Allows({.used = bytes})) return false;
      const double weighed = NumberOrZero(source.Weigh(score, aggregate));
      const auto [entry, is_new] = united.try_emplace(std::string(member), weighed);
      if (!is_new) entry->second = Join(aggregate, entry->second, weighed);
      return !is_new || memory.Add(bytes);
    });
  }
  if (!memory.Add(united.size() * sizeof(Scored))) return {};
  std::vector<Scored> members;
  members.reserve(united.size());
  while (!united.empty()) {
    auto node = united.extract(united.begin());
    members.emplace_back(std::move(node.key()), node.mapped());
  }
  return members;
}

// Visits the intersection while `visit` returns true.
void ForEachJoined(const std::vector<Source>& sources, const Query& query, const auto& visit) {
  sources[0].ForEach([&](std::string_view member, double score) {
    double joined = NumberOrZero(sources[0].Weigh(score, query.aggregate));
    for (size_t i = 1; i < sources.size(); ++i) {
      const std::optional<double> other = sources[i].Score(member);
      if (!other) return true;
      joined = Join(query.aggregate, joined, sources[i].Weigh(*other, query.aggregate));
    }
    return visit(member, joined);
  });
}

std::vector<Scored> Intersect(const std::vector<Source>& sources, const Query& query,
                              CommandMemory& memory) {
  std::vector<Scored> members;
  ForEachJoined(sources, query, [&](std::string_view member, double score) {
    if (!memory.AddTo(members, member)) return false;
    members.emplace_back(member, score);
    return true;
  });
  return members;
}

std::vector<Scored> Subtract(const std::vector<Source>& sources, CommandMemory& memory) {
  std::vector<Scored> members;
  sources[0].ForEach([&](std::string_view member, double score) {
    const bool elsewhere =
        std::any_of(sources.begin() + 1, sources.end(),
                    [&](const Source& other) { return other.Score(member).has_value(); });
    if (elsewhere) return true;
    if (!memory.AddTo(members, member)) return false;
    members.emplace_back(member, score);
    return true;
  });
  return members;
}

std::vector<Scored> Combine(Call& call, std::vector<Source> sources, const Query& query,
                            CommandMemory& memory) {
  if (query.operation == ScoredOperation::kDiff) return Subtract(sources, memory);
  // Starting with the smallest set bounds the work. Redis sums in this order too, and another order
  // would round differently.
  std::stable_sort(sources.begin(), sources.end(),
                   [](const Source& a, const Source& b) { return a.size() < b.size(); });
  return query.operation == ScoredOperation::kUnion ? Unite(call, sources, query.aggregate, memory)
                                                    : Intersect(sources, query, memory);
}

size_t CountCommon(std::vector<Source> sources, const Query& query) {
  std::ranges::iter_swap(sources.begin(), std::ranges::min_element(sources, {}, &Source::size));
  size_t count = 0;
  ForEachJoined(sources, query,
                [&](std::string_view, double) { return ++count != query.count_max; });
  return count;
}

void ReplyMembers(Call& call, std::vector<Scored>& members, bool with_scores) {
  std::sort(members.begin(), members.end(), [](const Scored& a, const Scored& b) {
    return a.second != b.second ? a.second < b.second : a.first < b.first;
  });
  const bool pairs = with_scores && call.reply.version() >= 3;
  call.reply.Array(with_scores && !pairs ? members.size() * 2 : members.size());
  for (const auto& [member, score] : members) {
    if (pairs) call.reply.Array(2);
    call.reply.Bulk(member);
    if (with_scores) call.reply.Double(score);
  }
}

constexpr std::string_view ScoredStoreEvent(ScoredOperation operation) {
  if (operation == ScoredOperation::kUnion) return "zunionstore";
  return operation == ScoredOperation::kInter ? "zinterstore" : "zdiffstore";
}

void StoreMembers(Call& call, const Query& query, const std::vector<Scored>& members,
                  CommandMemory& memory) {
  size_t longest = 0;
  for (const auto& [member, score] : members) longest = std::max(longest, member.size());
  StoreScored(call, members,
              {.event = ScoredStoreEvent(query.operation),
               .longest = longest,
               .logs_result = query.names_count},
              memory);
}

void RunScoredOperation(Call& call, std::string_view command, Query query) {
  const std::span<const std::string_view> rest = call.args.subspan(query.numkeys_at + 1);
  const std::optional<int64_t> key_count = ParseInteger(call.args[query.numkeys_at]);
  if (!key_count) return call.reply.Error(kNotAnInteger);
  if (*key_count < 1) {
    return call.reply.Error("ERR at least 1 input key is needed for '" + std::string(command) +
                            "' command");
  }
  if (static_cast<uint64_t>(*key_count) > rest.size()) return call.reply.Error(kSyntaxError);

  const auto keys_end = static_cast<size_t>(*key_count);
  if (!call.MayUse(2 * keys_end * sizeof(Source))) return;
  call.set_reads(true);
  std::optional<std::vector<Source>> sources = FindSources(call, rest.first(keys_end));
  if (!sources || !ParseOptions(call, rest.subspan(keys_end), query, *sources)) return;

  if (query.only_count)
    return call.reply.Integer(static_cast<int64_t>(CountCommon(*std::move(sources), query)));
  CommandMemory memory(call);
  std::vector<Scored> members = Combine(call, *std::move(sources), query, memory);
  if (!memory.Check()) return;
  query.store ? StoreMembers(call, query, members, memory)
              : ReplyMembers(call, members, query.with_scores);
}

}  // namespace

void ZUnion(Call& call) {
  RunScoredOperation(call, "zunion", {.operation = ScoredOperation::kUnion});
}

void ZInter(Call& call) {
  RunScoredOperation(call, "zinter", {.operation = ScoredOperation::kInter});
}

void ZDiff(Call& call) { RunScoredOperation(call, "zdiff", {.operation = ScoredOperation::kDiff}); }

void ZInterCard(Call& call) {
  RunScoredOperation(call, "zintercard",
                     {.operation = ScoredOperation::kInter, .only_count = true});
}

void ZUnionStore(Call& call) {
  RunScoredOperation(call, "zunionstore",
                     {.operation = ScoredOperation::kUnion, .numkeys_at = 2, .store = true});
}

void ZInterStore(Call& call) {
  RunScoredOperation(call, "zinterstore",
                     {.operation = ScoredOperation::kInter, .numkeys_at = 2, .store = true});
}

void ZDiffStore(Call& call) {
  RunScoredOperation(call, "zdiffstore",
                     {.operation = ScoredOperation::kDiff, .numkeys_at = 2, .store = true});
}

}  // namespace server::commands
