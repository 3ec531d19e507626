#include "server/partition/participant/taken_values.h"

#include <algorithm>
#include <optional>

#include "base/ascii.h"
#include "base/memory_budget.h"
#include "base/parse_number.h"
#include "server/partition/execution/split_move.h"
#include "storage/types/hash.h"
#include "storage/types/list.h"
#include "storage/types/record_sizes.h"
#include "storage/types/sorted_set.h"

namespace server {
namespace {

using Args = std::span<const std::string_view>;

struct Pop {
  bool from_back = false;  // Or the highest scores.
  size_t count = 1;
};

size_t CountIn(std::string_view text) { return base::ParseNumber<size_t>(text).value_or(0); }

// The arguments fit the command's arity, but may be invalid otherwise.
std::optional<Pop> PopOf(const Command& write, Args args) {
  if (write.verb() == Verb::kListMove) return Pop{.from_back = !MovesFromFront(args)};
  if (write.name.ends_with("mpop")) {
    const auto keys_at = static_cast<size_t>(write.keys.count_at) + 1;
    const Args options =
        args.subspan(keys_at + std::min(CountIn(args[keys_at - 1]), args.size() - keys_at));
    if (options.empty()) return std::nullopt;
    return Pop{.from_back = base::EqualsIgnoreCase(options[0], "right") ||
                            base::EqualsIgnoreCase(options[0], "max"),
               .count = options.size() > 1 ? CountIn(options.back()) : 1};
  }
  const bool from_back = write.name.ends_with("rpop") || write.name.ends_with("popmax");
  if (!from_back && !write.name.ends_with("lpop") && !write.name.ends_with("popmin"))
    return std::nullopt;
  return Pop{from_back, write.Has(kBlocking) || args.size() == 2 ? 1 : CountIn(args.back())};
}

// Another write returns one element, or one for each argument, or as many as its last one says.
size_t ElementsReturnedBy(const Command& write, Args args) {
  if (write.arity > 0 || args.size() == static_cast<size_t>(-write.arity)) return 1;
  return std::max(args.size(), CountIn(args.back()));
}

struct Lengths {
  size_t total = 0;
  size_t longest = 0;

  void Add(std::string_view element) {
    total += element.size();
    longest = std::max(longest, element.size());
  }
};

// Of the elements first..last, counted from one end of a list or sorted set.
Lengths MeasureEnd(const storage::Item& item, size_t first, size_t last, bool from_back) {
  Lengths lengths;
  const auto add = [&](std::string_view element, double /*score*/ = 0) {
    lengths.Add(element);
    return true;
  };
  if (item.type() == storage::Type::kSortedSet) {
    item.sorted_set().ForRange(first, last, from_back, add);
  } else if (const size_t back = item.list().size() - 1; from_back) {
    item.list().ForRangeWhile(back - last, back - first, /*reverse=*/true, add);
  } else {
    item.list().ForRangeWhile(first, last, /*reverse=*/false, add);
  }
  return lengths;
}

// Of the values that HGETDEL or HGETEX names behind "FIELDS count".
Lengths MeasureFields(const storage::Hash& hash, Args args) {
  size_t at = 2;
  while (at < args.size() && !base::EqualsIgnoreCase(args[at], "fields")) ++at;
  Lengths lengths;
  storage::IntegerBuffer buffer;
  for (at += 2; at < args.size(); ++at) lengths.Add(hash.Get(args[at], buffer).value_or(""));
  return lengths;
}

}  // namespace

size_t TakenValues::Add(const Command& write, Args args, const storage::ItemHead& item) {
  if (item.type() == storage::Type::kString) return item.memory_bytes();
  if (write.verb() == Verb::kListMove && item.key() != args[1]) return 0;
  const bool has_ends =
      item.type() == storage::Type::kList || item.type() == storage::Type::kSortedSet;
  const std::optional<Pop> pop = has_ends ? PopOf(write, args) : std::nullopt;
  const size_t size = std::max<size_t>(item.value_size(), 1);
  const size_t count = std::min(size, pop ? pop->count : ElementsReturnedBy(write, args));
  const size_t average_bytes = item.memory_bytes() / size * count;
  if (item.needs_load() || item.memory_bytes() <= base::kUnreservedBytes) return average_bytes;

  // These elements may be far larger than the others. SPOP draws at random, and keeps the average.
  Lengths lengths;
  if (item.type() == storage::Type::kHash) {
    lengths = MeasureFields(item.loaded().hash(), args);
  } else if (pop) {
    size_t& popped = popped_[&item][pop->from_back ? 1 : 0];
    const size_t first = popped;
    popped = std::min(size, first + count);
    if (first == popped) return average_bytes;
    lengths = MeasureEnd(item.loaded(), first, popped - 1, pop->from_back);
  }
  const size_t bytes = std::max(average_bytes, lengths.total);
  if (lengths.longest < storage::kLongRecordBytes || long_element_bytes_ != 0) return bytes;
  // The node keeps memory free for one long element, so a full store's queue can go on.
  long_element_bytes_ = bytes - std::max(average_bytes, lengths.total - lengths.longest);
  return bytes - long_element_bytes_;
}

}  // namespace server
