// LCS: the longest common subsequence of two strings.
#include <algorithm>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/strings/strings.h"

namespace server::commands {
namespace {

constexpr size_t kTableBytesMax = size_t{512} << 20;  // proto-max-bulk-len

struct LcsOptions {
  bool length_only = false;
  bool ranges = false;
  bool with_lengths = false;
  int64_t length_min = 0;
};

std::optional<LcsOptions> ParseLcsOptions(Call& call) {
  LcsOptions options;
  for (size_t i = 3; i < call.args.size(); ++i) {
    const std::string_view word = call.args[i];
    if (EqualsIgnoreCase(word, "idx")) {
      options.ranges = true;
    } else if (EqualsIgnoreCase(word, "len")) {
      options.length_only = true;
    } else if (EqualsIgnoreCase(word, "withmatchlen")) {
      options.with_lengths = true;
    } else if (EqualsIgnoreCase(word, "minmatchlen") && i + 1 < call.args.size()) {
      const std::optional<int64_t> length = ParseInteger(call.args[++i]);
      if (!length) return call.reply.Error(kNotAnInteger), std::nullopt;
      options.length_min = std::max<int64_t>(*length, 0);
    } else {
      return call.reply.Error(kSyntaxError), std::nullopt;
    }
  }
  if (options.length_only && options.ranges)
    return call.reply.Fail("ERR If you want both the length and indexes, please just use IDX.");
  return options;
}

// table[i][j] is the length for the first i bytes of `a` and the first j of `b`.
class LengthTable {
 public:
  LengthTable(std::string_view a, std::string_view b)
      : width_(b.size() + 1), cells_((a.size() + 1) * width_) {
    for (size_t i = 1; i <= a.size(); ++i) {
      const uint32_t* above = &cells_[(i - 1) * width_];
      uint32_t* row = &cells_[i * width_];
      for (size_t j = 1; j <= b.size(); ++j) {
        row[j] = a[i - 1] == b[j - 1] ? above[j - 1] + 1 : std::max(above[j], row[j - 1]);
      }
    }
  }
  uint32_t At(size_t i, size_t j) const { return cells_[i * width_ + j]; }

 private:
  size_t width_;
  std::vector<uint32_t> cells_;
};

// A common substring: a[a_first, a_first + length) and the corresponding range of `b`.
struct Match {
  size_t a_first;
  size_t b_first;
  size_t length;
};

// Walks both strings backwards as Redis does, so that ties are broken in the same way.
std::vector<Match> FindMatches(const LengthTable& table, std::string_view a, std::string_view b) {
  std::vector<Match> matches;
  size_t i = a.size();
  size_t j = b.size();
  bool in_match = false;
  while (i > 0 && j > 0) {
    if (a[i - 1] == b[j - 1]) {
      --i;
      --j;
      if (!in_match) matches.push_back({i, j, 0});
      matches.back() = {i, j, matches.back().length + 1};
      in_match = true;
    } else {
      in_match = false;
      table.At(i - 1, j) > table.At(i, j - 1) ? --i : --j;
    }
  }
  return matches;
}

void ReplyRange(resp::Writer& reply, size_t first, size_t length) {
  reply.Array(2);
  reply.Integer(static_cast<int64_t>(first));
  reply.Integer(static_cast<int64_t>(first + length - 1));
}

void ReplyMatches(resp::Writer& reply, std::vector<Match> matches, const LcsOptions& options,
                  uint32_t length) {
  std::erase_if(matches, [&options](const Match& match) {
    return static_cast<int64_t>(match.length) < options.length_min;
  });
  reply.Map(2);
  reply.Bulk("matches");
  reply.Array(matches.size());
  for (const Match& match : matches) {
    reply.Array(options.with_lengths ? 3 : 2);
    ReplyRange(reply, match.a_first, match.length);
    ReplyRange(reply, match.b_first, match.length);
    if (options.with_lengths) reply.Integer(static_cast<int64_t>(match.length));
  }
  reply.Bulk("len");
  reply.Integer(length);
}

std::string Joined(const std::vector<Match>& matches, std::string_view a) {
  std::string text;
  for (auto match = matches.rbegin(); match != matches.rend(); ++match) {
    text += a.substr(match->a_first, match->length);
  }
  return text;
}

}  // namespace

void Lcs(Call& call) {
  // The second lookup may delete an expired key and invalidate the first view.
  const std::string_view names[] = {call.args[1], call.args[2]};
  std::string_view values[2];
  bool are_strings = true;
  for (const int pass : {1, 2}) {
    if (pass == 2) call.set_reads(false);  // Report a miss only once.
    for (size_t i = 0; i < 2; ++i) {
      const storage::Item* item = call.Find(names[i]);
      are_strings &= item == nullptr || item->type() == storage::Type::kString;
      values[i] = item != nullptr && are_strings ? item->string() : std::string_view();
    }
  }
  if (!are_strings) return call.reply.Error("ERR The specified keys must contain string values");
  const auto [a, b] = values;
  const std::optional<LcsOptions> options = ParseLcsOptions(call);
  if (!options) return;
  const size_t table_bytes = (a.size() + 1) * (b.size() + 1) * sizeof(uint32_t);
  if (table_bytes > kTableBytesMax) {
    return call.reply.Error(
        "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
  }

  if (!call.MayUse(table_bytes)) return;
  const LengthTable table(a, b);
  const uint32_t length = table.At(a.size(), b.size());
  if (options->length_only) return call.reply.Integer(length);
  const std::vector<Match> matches = FindMatches(table, a, b);
  if (options->ranges) return ReplyMatches(call.reply, matches, *options, length);
  call.reply.Bulk(Joined(matches, a));
}

}  // namespace server::commands
