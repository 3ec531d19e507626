// Counts and removals of ranges of sorted sets, ZSCAN and ZRANDMEMBER.
#include <string>

#include "resp/double_text.h"
#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/collections.h"
#include "server/commands/count_as.h"
#include "server/commands/random_sample.h"
#include "server/commands/scan_options.h"
#include "server/commands/sorted_sets/rank_removal.h"
#include "server/commands/sorted_sets/score_range.h"
#include "server/commands/sorted_sets/sorted_sets.h"

namespace server::commands {
namespace {

// Either kind of range, from args[2] and args[3].
template <typename Range>
std::optional<Range> ParseRange(Call& call, std::string_view error) {
  const std::optional<Range> range = Range::Parse(call.args[2], call.args[3]);
  if (!range) call.reply.Error(error);
  return range;
}

template <typename Range>
void Count(Call& call, std::string_view error) {
  const std::optional<Range> range = ParseRange<Range>(call, error);
  if (!range) return;
  const auto found = call.FindSortedSet(call.Hash(call.args[1]));
  if (!found.ok) return;
  const size_t count = found.value != nullptr ? range->In(*found.value).size() : 0;
  call.reply.Integer(static_cast<int64_t>(count));
}

// `ranks_in` returns the ranks to remove.
template <typename RanksIn>
void Remove(Call& call, std::string_view event, RanksIn ranks_in) {
  const storage::HashedKey key = call.Hash(call.args[1]);
  const auto found = call.FindSortedSet(key);
  if (!found.ok) return;
  if (found.item == nullptr) return call.reply.Integer(0);
  const RankRange ranks = ranks_in(*found.value);
  if (ranks.size() == 0) return call.reply.Integer(0);

  if (!MayRemoveRanks(call, *found.value, ranks.begin, ranks.size())) return;
  const bool emptied = ranks.size() == found.value->size();
  {
    const Change change(call, found.item, key);
    found.value->RemoveRanks(ranks.begin, ranks.size());
  }
  // Log the ranks, because a range of members depends on the encoding unless all scores are equal.
  const Decimal first(static_cast<int64_t>(ranks.begin));
  const Decimal last(static_cast<int64_t>(ranks.end - 1));
  event == "zremrangebylex"
      ? call.LogEffect({"zremrangebyrank", key.key, first.view(), last.view()})
      : call.LogAsIs();
  CountAs(call, ranks.size());
  NotifyRemoved(call, KeyEvent::kSortedSet, event, key.key, emptied);
  call.reply.Integer(static_cast<int64_t>(ranks.size()));
}

// Only for packed sets does Redis's ZSCAN print the shortest form.
std::string ScannedScore(const storage::SortedSet& set, double score) {
  if (!set.packed()) return FormatScore(score);
  return std::string(resp::DoubleText(score == 0 ? 0 : score).view());
}

}  // namespace

void ZCount(Call& call) { Count<ScoreRange>(call, kMinOrMaxNotAFloat); }

void ZLexCount(Call& call) { Count<LexRange>(call, kMinOrMaxNotALexRange); }

void ZRemRangeByRank(Call& call) {
  const std::optional<int64_t> first = ParseInteger(call.args[2]);
  const std::optional<int64_t> last = ParseInteger(call.args[3]);
  if (!first || !last) return call.reply.Error(kNotAnInteger);
  Remove(call, "zremrangebyrank", [&](const storage::SortedSet& set) {
    const std::optional<IndexRange> range = ResolveRange(*first, *last, set.size());
    return range ? RankRange{.begin = range->first, .end = range->last + 1} : RankRange{};
  });
}

void ZRemRangeByScore(Call& call) {
  const auto range = ParseRange<ScoreRange>(call, kMinOrMaxNotAFloat);
  if (!range) return;
  Remove(call, "zremrangebyscore", [&](const storage::SortedSet& set) { return range->In(set); });
}

void ZRemRangeByLex(Call& call) {
  const auto range = ParseRange<LexRange>(call, kMinOrMaxNotALexRange);
  if (!range) return;
  Remove(call, "zremrangebylex", [&](const storage::SortedSet& set) { return range->In(set); });
}

void ZScan(Call& call) {
  const auto add_score = [](CountedBulks& out, const storage::SortedSet& set, double score) {
    out.Add(ScannedScore(set, score));
  };
  ScanCollection(call, Scanned::kSortedSet, &Call::FindSortedSet, add_score);
}

void ZRandMember(Call& call) {
  const std::optional<SampleRequest> request = ParseSampleRequest(call, "withscores");
  if (!request) return;
  const auto found = call.FindSortedSet(call.Hash(call.args[1]));
  if (!found.ok) return;
  if (found.value == nullptr) {
    return request->has_count ? call.reply.Array(0) : call.reply.Null();
  }
  const storage::SortedSet& set = *found.value;
  const std::optional<size_t> size = SampleSize(call, *request, set.size());
  if (!size) return;
  const bool pairs = request->with_values && call.reply.version() >= 3;
  const bool flat = request->with_values && !pairs;
  if (request->has_count) call.reply.Array(flat ? *size * 2 : *size);
  const auto take_ranks = [&set](size_t first, size_t last, const auto& take) {
    set.ForRange(first, last, /*reverse=*/false, [&take](std::string_view member, double score) {
      take(member, score);
      return true;
    });
  };
  TakeSample(
      call, *request, set.size(),
      [&](uint64_t random, const auto& take) {
        const size_t rank = set.RandomRank(random);
        take_ranks(rank, rank, take);
      },
      [&](const auto& take) { take_ranks(0, set.size() - 1, take); },
      [&](std::string_view member, double score) {
        if (pairs) call.reply.Array(2);
        call.reply.Bulk(member);
        if (request->with_values) call.reply.Double(score);
      });
}

}  // namespace server::commands
