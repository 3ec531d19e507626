// ZADD, ZINCRBY, ZREM and reads of single members. Ranges are in sorted_set_ranges.cc, pops in
// sorted_set_pops.cc.
#include "server/commands/sorted_sets/sorted_sets.h"

#include <cmath>
#include <optional>
#include <string>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/count_as.h"
#include "server/commands/undo_memory.h"

namespace server::commands {
namespace {

struct AddOptions {
  bool nx = false;
  bool xx = false;
  bool gt = false;
  bool lt = false;
  bool changed = false;    // CH: the reply counts updates, too.
  bool increment = false;  // INCR
};

// Returns false if the word is not an option, which marks the start of the scores.
bool TakeAddOption(std::string_view word, AddOptions& options) {
  if (EqualsIgnoreCase(word, "nx")) return options.nx = true;
  if (EqualsIgnoreCase(word, "xx")) return options.xx = true;
  if (EqualsIgnoreCase(word, "gt")) return options.gt = true;
  if (EqualsIgnoreCase(word, "lt")) return options.lt = true;
  if (EqualsIgnoreCase(word, "ch")) return options.changed = true;
  if (EqualsIgnoreCase(word, "incr")) return options.increment = true;
  return false;
}

std::string_view Contradiction(const AddOptions& options, size_t pairs) {
  if (options.nx && options.xx) {
    return "ERR XX and NX options at the same time are not compatible";
  }
  if ((options.gt && options.nx) || (options.lt && options.nx) || (options.gt && options.lt)) {
    return "ERR GT, LT, and/or NX options at the same time are not compatible";
  }
  if (options.increment && pairs > 1) {
    return "ERR INCR option supports a single increment-element pair";
  }
  return {};
}

// The outcome for one pair, decided before any change.
struct AddOutcome {
  bool added = false;
  bool updated = false;
  bool skipped = false;  // The options forbade it.
  bool not_a_number = false;
  double score = 0;
};

AddOutcome Decide(const storage::SortedSet& set, std::string_view member, double score,
                  const AddOptions& options) {
  const std::optional<double> current = set.Score(member);
  AddOutcome outcome{.score = score};
  if (!current) {
    outcome.skipped = options.xx;
    outcome.added = !options.xx;
    return outcome;
  }
  if (options.increment) outcome.score += *current;
  outcome.not_a_number = std::isnan(outcome.score);
  outcome.skipped = options.nx || (options.lt && outcome.score >= *current) ||
                    (options.gt && outcome.score <= *current);
  if (options.nx) outcome.not_a_number = false;
  outcome.updated = !outcome.skipped && !outcome.not_a_number && outcome.score != *current;
  return outcome;
}

// `pairs` holds score, member, score, member ...
void Add(Call& call, std::span<const std::string_view> pairs, const AddOptions& options) {
  // Validate all scores before setting any. Parsing them twice is cheaper than storing them.
  for (size_t i = 0; i < pairs.size(); i += 2) {
    if (!ParseDouble(pairs[i])) return call.reply.Error(kNotAFloat);
  }
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindSortedSet(key);
  if (!found.ok) return;
  if (found.item == nullptr && options.xx) {
    return options.increment ? call.reply.Null() : call.reply.Integer(0);
  }
  storage::Item* item =
      found.item != nullptr ? found.item : call.db().Create(key, storage::Type::kSortedSet);

  int64_t added = 0;
  int64_t updated = 0;
  AddOutcome last;
  {
    std::optional<Change> change;
    storage::SortedSet& set = item->sorted_set();
    for (size_t i = 0; i < pairs.size(); i += 2) {
      last = Decide(set, pairs[i + 1], *ParseDouble(pairs[i]), options);
      if (!last.added && !last.updated) continue;
      if (!change) change.emplace(call, item, key);
      set.Set(pairs[i + 1], last.score, call.thresholds());
      last.added ? ++added : ++updated;
    }
  }
  if (added > 0 || updated > 0) {
    call.LogAsIs();
    CountAs(call, static_cast<size_t>(added + updated));
    call.Notify(KeyEvent::kSortedSet, options.increment ? "zincr" : "zadd", key.key);
  }

  if (!options.increment) return call.reply.Integer(options.changed ? added + updated : added);
  if (last.not_a_number) return call.reply.Error(kResultingScoreNan);
  last.skipped ? call.reply.Null() : call.reply.Double(last.score);
}

void ReplyRank(Call& call, std::string_view name, bool reverse) {
  if (call.args.size() > 4) {
    return call.reply.Error("ERR wrong number of arguments for '" + std::string(name) +
                            "' command");
  }
  const bool with_score = call.args.size() == 4;
  if (with_score && !EqualsIgnoreCase(call.args[3], "withscore"))
    return call.reply.Error(kSyntaxError);
  const auto found = call.FindSortedSet(call.Hash(call.args[1]));
  if (!found.ok) return;
  const auto rank = found.value != nullptr ? found.value->Rank(call.args[2]) : std::nullopt;
  if (!rank) return with_score ? call.reply.NullArray() : call.reply.Null();
  if (with_score) call.reply.Array(2);
  call.reply.Integer(static_cast<int64_t>(reverse ? found.value->size() - 1 - *rank : *rank));
  if (with_score) call.reply.Double(found.value->Score(call.args[2]).value_or(0));
}

}  // namespace

void ZAddWords(Call& call, std::span<const std::string_view> args) {
  AddOptions options;
  size_t first = 2;
  while (first < args.size() && TakeAddOption(args[first], options)) ++first;
  const std::span<const std::string_view> pairs = args.subspan(first);
  if (pairs.empty() || pairs.size() % 2 != 0) return call.reply.Error(kSyntaxError);
  const std::string_view contradiction = Contradiction(options, pairs.size() / 2);
  if (!contradiction.empty()) return call.reply.Error(contradiction);
  Add(call, pairs, options);
}

void ZAdd(Call& call) { ZAddWords(call, call.args); }

void ZIncrBy(Call& call) { Add(call, call.args.subspan(2), {.increment = true}); }

void ZRem(Call& call) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto contains = [](const storage::SortedSet& set, std::string_view member) {
    return set.Score(member).has_value();
  };
  const auto remove = [](storage::SortedSet& set, std::string_view member) { set.Remove(member); };
  const auto found = call.FindSortedSet(key);
  if (!found.ok || !MayRemoveMembers(call, found.item)) return;
  RemoveMembers(call, key, found, KeyEvent::kSortedSet, "zrem", contains, remove);
}

void ZScore(Call& call) {
  const auto found = call.FindSortedSet(call.Hash(call.args[1]));
  if (!found.ok) return;
  const auto score = found.value != nullptr ? found.value->Score(call.args[2]) : std::nullopt;
  score ? call.reply.Double(*score) : call.reply.Null();
}

void ZMScore(Call& call) {
  const auto found = call.FindSortedSet(call.Hash(call.args[1]));
  if (!found.ok) return;
  call.reply.Array(call.args.size() - 2);
  for (const std::string_view member : call.args.subspan(2)) {
    const auto score = found.value != nullptr ? found.value->Score(member) : std::nullopt;
    score ? call.reply.Double(*score) : call.reply.Null();
  }
}

void ZCard(Call& call) { ReplyLength(call, storage::Type::kSortedSet); }

void ZRank(Call& call) { ReplyRank(call, "zrank", /*reverse=*/false); }

void ZRevRank(Call& call) { ReplyRank(call, "zrevrank", /*reverse=*/true); }

}  // namespace server::commands
