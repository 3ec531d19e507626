#include "tests/simulation/linearizability/search.h"

#include <algorithm>
#include <map>
#include <set>
#include <unordered_set>
#include <utility>

namespace linearizability {
namespace {

Fingerprint Mix(uint64_t number) {
  const auto scramble = [](uint64_t z) {  // SplitMix64.
    z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9u;
    z = (z ^ (z >> 27)) * 0x94D049BB133111EBu;
    return z ^ (z >> 31);
  };
  return {scramble(number * 2 * 0x9E3779B97F4A7C15u + 0x632BE59BD9B4E019u),
          scramble((number * 2 + 1) * 0x9E3779B97F4A7C15u + 0x632BE59BD9B4E019u)};
}

void Toggle(Fingerprint& set, const Fingerprint& member) {
  set.low ^= member.low;
  set.high ^= member.high;
}

struct FingerprintHash {
  size_t operator()(const Fingerprint& value) const { return static_cast<size_t>(value.low); }
};

size_t SizeOf(const State& state) {
  if (const auto* text = std::get_if<std::string>(&state)) return 1 + text->size() / 64;
  if (const auto* list = std::get_if<List>(&state)) return 1 + list->size();
  if (const auto* set = std::get_if<Set>(&state)) return 1 + set->size();
  if (const auto* bank = std::get_if<Bank>(&state)) return 1 + bank->size();
  return 1;
}

// A depth-first search over the returns in time order. A call must have taken effect by its return.
// If it has not, it takes effect then, after as few other open calls as possible ("just in time").
// A configuration consists of the return, the open calls that have taken effect, and the state. It
// determines the rest of the search, so none is visited twice.
//
// Calls of unknown outcome stay open forever, which would multiply the orders to try. Such a call
// is therefore *loose* until a later call needs it. The search skips an order if a loose call could
// equally take effect later, because it tries that order too. It also deepens iteratively, allowing
// one, then two, and so on of these calls per return, because most branches fail.
class Searcher {
 public:
  Searcher(const Calls& calls, const Limits& limits) : calls_(calls), limits_(limits) { Prepare(); }

  SearchResult Run() {
    SearchResult result;
    bool done = false;
    for (levels_max_ = 2; !done && !IsSpent(); ++levels_max_) {
      done = RunOnce();
      if (!done && frames_.empty() && !left_out_) result.finding = Explain();
      if (result.finding) break;
    }
    if (done) result.finding = Finding();
    if (!result.finding) result.furthest = Explain();
    result.steps = steps_;
    return result;
  }

 private:
  bool RunOnce() {
    while (!order_.empty()) Untake();
    seen_.clear();
    memory_bytes_ = 0;
    left_out_ = false;
    bool done = Enter(0, State());
    while (!done && !frames_.empty() && !IsSpent()) done = Advance();
    return done;
  }

  // Calls that take effect one after the other ahead of the one that is due.
  struct Attempt {
    std::vector<size_t> path;
    size_t loose_begin = 0;  // The index in `path` of the first loose call.
    bool tried = false;
  };

  // The alternatives at one return, from one configuration.
  struct Frame {
    size_t due = 0;              // Which return: an index in returns_.
    size_t order_size = 0;       // The size of order_ when the frame was entered.
    std::optional<State> state;  // Only some frames keep it, to save memory.
    // Attempts with n calls of unknown outcome in levels[n], in order of length.
    std::vector<std::vector<Attempt>> levels{{Attempt()}};
    size_t level = 0;  // The next one to look at.
    size_t next = 0;
  };

  void Prepare() {
    class_of_.resize(calls_.size());
    std::map<Command, size_t> classes;
    for (size_t i = 0; i < calls_.size(); ++i) {
      keys_.push_back(Mix(i));
      if (calls_[i].is_known()) {
        returns_.push_back(i);
      } else if (!IsRead(calls_[i].command)) {
        const size_t index = classes.try_emplace(calls_[i].command, classes.size()).first->second;
        unknown_.resize(classes.size());
        unknown_[index].push_back(i);
        class_of_[i] = index;
      }
    }
    used_.resize(unknown_.size());
    taken_.resize(calls_.size());
    const auto by_return = [&](size_t a, size_t b) {
      return calls_[a].returned < calls_[b].returned;
    };
    const auto by_call = [&](size_t a, size_t b) { return calls_[a].invoked < calls_[b].invoked; };
    std::stable_sort(returns_.begin(), returns_.end(), by_return);
    for (std::vector<size_t>& same : unknown_) std::stable_sort(same.begin(), same.end(), by_call);
    FindOpen(by_call);
  }

  // For each return the calls that began before it and have not returned yet, itself first.
  template <typename ByCall>
  void FindOpen(ByCall by_call) {
    std::vector<size_t> begins = returns_;
    std::stable_sort(begins.begin(), begins.end(), by_call);
    std::vector<size_t> open;
    size_t begun = 0;
    for (const size_t due : returns_) {
      for (; begun < begins.size() && calls_[begins[begun]].invoked <= calls_[due].returned;
           ++begun) {
        open.push_back(begins[begun]);
      }
      open_begin_.push_back(open_.size());
      open_.insert(open_.end(), open.begin(), open.end());
      std::erase(open, due);
    }
    open_begin_.push_back(open_.size());
  }

  bool IsSpent() const {
    return steps_ > limits_.steps_max || memory_bytes_ > limits_.memory_bytes_max;
  }

  void Take(size_t call) {
    order_.push_back(call);
    taken_[call] = true;
    if (calls_[call].is_known()) return;
    Toggle(used_set_, keys_[call]);
    ++used_[class_of_[call]];
  }

  void Untake() {
    const size_t call = order_.back();
    order_.pop_back();
    taken_[call] = false;
    if (calls_[call].is_known()) return;
    Toggle(used_set_, keys_[call]);
    --used_[class_of_[call]];
  }

  bool Fits(size_t call, const State& state) {
    steps_ += 1 + calls_[call].reply.size() / 64;
    const Command& command = calls_[call].command;
    return Agrees(command, Reply(command, state), calls_[call].reply);
  }

  // A read that fits now may as well take effect now: it changes nothing for the others.
  void TakeReads(size_t due, const State& state) {
    for (size_t i = open_begin_[due]; i < open_begin_[due + 1]; ++i) {
      const size_t call = open_[i];
      if (!taken_[call] && IsRead(calls_[call].command) && Fits(call, state)) Take(call);
    }
  }

  // Records the configuration and returns whether it is new. `loose` calls restrict what may
  // follow, depending on the state before them.
  bool Remember(size_t due, const State& state, const std::vector<size_t>& loose,
                const State& firm) {
    steps_ += SizeOf(state) / 64;
    Fingerprint key = FingerprintOf(state);
    Toggle(key, used_set_);
    Toggle(key, Mix(calls_.size() + due));
    for (size_t i = open_begin_[due]; i < open_begin_[due + 1]; ++i) {
      if (taken_[open_[i]]) Toggle(key, keys_[open_[i]]);
    }
    if (!loose.empty()) {
      Toggle(key, Mix(FingerprintOf(firm).low));
      for (const size_t call : loose) Toggle(key, Mix(~keys_[call].low));
    }
    if (!seen_.insert(key).second) return false;
    memory_bytes_ += 64;
    return true;
  }

  // Continues after return `due` - 1. Returns true if all calls are explained.
  bool Enter(size_t due, State state) {
    while (true) {
      while (due < returns_.size() && taken_[returns_[due]]) ++due;
      if (due == returns_.size()) return true;
      TakeReads(due, state);
      if (!taken_[returns_[due]]) break;
    }
    if (!Remember(due, state, {}, State())) return false;
    Frame frame;
    frame.due = due;
    frame.order_size = order_.size();
    if (++since_kept_ * 16 >= SizeOf(state)) {
      memory_bytes_ += SizeOf(state) * 64;
      since_kept_ = 0;
      frame.state = state;
    }
    memory_bytes_ += sizeof(Frame);
    frames_.push_back(std::move(frame));
    top_ = std::move(state);
    return false;
  }

  // The state in which the last frame was entered.
  State StateOfTop() {
    if (top_) return *std::exchange(top_, std::nullopt);
    size_t kept = frames_.size() - 1;
    while (!frames_[kept].state) --kept;  // The first frame keeps its own.
    State state = *frames_[kept].state;
    for (size_t i = frames_[kept].order_size; i < frames_.back().order_size; ++i) {
      ++steps_;
      Apply(calls_[order_[i]].command, state);
    }
    return state;
  }

  // Takes one step of the search. Returns true if all calls are explained.
  bool Advance() {
    Frame& frame = frames_.back();
    while (order_.size() > frame.order_size) Untake();
    while (frame.level < frame.levels.size() && frame.next == frame.levels[frame.level].size()) {
      ++frame.level;
      frame.next = 0;
    }
    if (frame.level == frame.levels.size()) {
      Leave();
      return false;
    }
    Attempt& attempt = frame.levels[frame.level][frame.next];
    State state = Follow(attempt);
    if (attempt.tried) {
      ++frame.next;
      Extend(state);
      return false;
    }
    attempt.tried = true;
    const size_t due = returns_[frame.due];
    if (!taken_[due]) {  // A read that fits after the path has already been taken.
      if (!Fits(due, state)) {
        NoteDeadEnd(frame.due, state);
        return false;
      }
      if (!IsNeededBy(due, state)) return false;
      Take(due);
      Apply(calls_[due].command, state);
    }
    return Enter(frame.due + 1, std::move(state));
  }

  // Applies an attempt's calls, and saves the loose calls and the state before them.
  State Follow(const Attempt& attempt) {
    State state = StateOfTop();
    loose_.clear();
    for (size_t i = 0; i < attempt.path.size(); ++i) {
      if (i == attempt.loose_begin) firm_ = state;
      if (i >= attempt.loose_begin) loose_.push_back(attempt.path[i]);
      Apply(calls_[attempt.path[i]].command, state);
      Take(attempt.path[i]);
    }
    return state;
  }

  // Whether every loose call must precede `call`, which fits the state after them. A loose call
  // need not if `call` fits without it, and applying it afterwards gives the same state.
  bool IsNeededBy(size_t call, const State& state) {
    if (loose_.empty()) return true;
    State with = state;
    Apply(calls_[call].command, with);
    const Fingerprint with_all = FingerprintOf(with);
    for (size_t left_out = 0; left_out < loose_.size(); ++left_out) {
      State without = firm_;
      for (size_t i = 0; i < loose_.size(); ++i) {
        if (i != left_out) Apply(calls_[loose_[i]].command, without);
      }
      if (!Fits(call, without)) continue;
      Apply(calls_[call].command, without);
      Apply(calls_[loose_[left_out]].command, without);
      if (FingerprintOf(without) == with_all) return false;
    }
    return true;
  }

  // Adds the attempts in which one more open call takes effect before the one that is due.
  void Extend(const State& state) {
    const size_t due = frames_.back().due;
    for (size_t i = open_begin_[due]; i < open_begin_[due + 1]; ++i) {
      const size_t call = open_[i];
      if (call == returns_[due] || taken_[call] || IsRead(calls_[call].command)) continue;
      if (!Fits(call, state) || !IsNeededBy(call, state)) continue;
      State next = state;
      Apply(calls_[call].command, next);
      AddAttempt(call, {}, std::move(next));
    }
    // Among calls with the same effect, try the oldest first.
    for (size_t i = 0; i < unknown_.size(); ++i) {
      if (used_[i] == unknown_[i].size()) continue;
      const size_t call = unknown_[i][used_[i]];
      if (calls_[call].invoked > calls_[returns_[due]].returned) continue;
      if (frames_.back().level + 1 == levels_max_) {
        left_out_ = true;
        return;
      }
      ++steps_;
      State next = state;
      Apply(calls_[call].command, next);
      // A call of unknown outcome that changes nothing can be treated as never executed.
      if (FingerprintOf(next) == FingerprintOf(state)) continue;
      if (loose_.empty()) firm_ = state;
      std::vector<size_t> loose = loose_;
      loose.push_back(call);
      AddAttempt(call, std::move(loose), std::move(next));
    }
  }

  // Adds an attempt that is extended by `call`, which has led to `state`.
  void AddAttempt(size_t call, std::vector<size_t> loose, State state) {
    Frame& frame = frames_.back();
    const size_t order_size = order_.size();
    Take(call);
    TakeReads(frame.due, state);
    if (order_.size() > order_size + 1) loose.clear();  // Some read needed it, or may have.
    if (Remember(frame.due, state, loose, firm_)) {
      Attempt attempt;
      attempt.path.assign(order_.begin() + static_cast<ptrdiff_t>(frame.order_size), order_.end());
      attempt.loose_begin = attempt.path.size() - loose.size();
      memory_bytes_ += BytesOf(attempt);
      const size_t level = frame.level + (calls_[call].is_known() ? 0 : 1);
      if (level == frame.levels.size()) frame.levels.emplace_back();
      frame.levels[level].push_back(std::move(attempt));
    }
    while (order_.size() > order_size) Untake();
  }

  static size_t BytesOf(const Attempt& attempt) {
    return sizeof(Attempt) + attempt.path.size() * sizeof(size_t);
  }

  void Leave() {
    for (const std::vector<Attempt>& level : frames_.back().levels) {
      for (const Attempt& attempt : level) {
        if (!attempt.path.empty()) memory_bytes_ -= BytesOf(attempt);
      }
    }
    if (frames_.back().state) memory_bytes_ -= SizeOf(*frames_.back().state) * 64;
    memory_bytes_ -= sizeof(Frame);
    frames_.pop_back();
    top_.reset();
  }

  // Records the furthest point that any order has reached, for the report.
  void NoteDeadEnd(size_t due, const State& state) {
    constexpr size_t kStates = 6;
    if (due < furthest_ || (due == furthest_ && dead_ends_.size() >= kStates)) return;
    if (due > furthest_ || dead_ends_.empty()) {
      furthest_ = due;
      dead_ends_.clear();
      furthest_order_ = order_;
    }
    dead_ends_.insert(ToString(state));
  }

  Finding Explain() const {
    constexpr size_t kCallsShown = 12;
    std::string reason = "  all that returned before is explained, and then the state can be";
    for (const std::string& state : dead_ends_) reason += "\n    " + state;
    reason += "\n  for example after these, in this order:\n";
    const size_t count = furthest_order_.size();
    for (size_t i = count > kCallsShown ? count - kCallsShown : 0; i < count; ++i) {
      reason += "    " + ToString(calls_[furthest_order_[i]]) + "\n";
    }
    return Violation(returns_[furthest_], std::move(reason));
  }

  const Calls& calls_;
  const Limits limits_;

  std::vector<size_t> returns_;               // Known calls by the time of their return.
  std::vector<size_t> open_;                  // The open calls of all returns, concatenated.
  std::vector<size_t> open_begin_;            // Each return's offset in open_.
  std::vector<std::vector<size_t>> unknown_;  // Writes of unknown outcome, grouped by effect.
  std::vector<size_t> class_of_;              // Each unknown write's index in unknown_.
  std::vector<Fingerprint> keys_;             // One per call, for hashing sets of calls.

  std::vector<size_t> order_;  // The calls applied in the current configuration.
  std::vector<bool> taken_;
  std::vector<size_t> used_;  // The number of calls applied from each group in unknown_.
  Fingerprint used_set_;
  std::vector<size_t> loose_;  // The loose calls at the end of order_.
  State firm_;
  std::vector<Frame> frames_;
  size_t levels_max_ = 0;     // The limit per frame in this pass.
  bool left_out_ = false;     // Whether the limit excluded an attempt.
  std::optional<State> top_;  // The last frame's state, if cached.
  size_t since_kept_ = 1;
  std::unordered_set<Fingerprint, FingerprintHash> seen_;

  uint64_t steps_ = 0;
  uint64_t memory_bytes_ = 0;
  size_t furthest_ = 0;
  std::set<std::string> dead_ends_;
  std::vector<size_t> furthest_order_;
};

}  // namespace

SearchResult Search(const Calls& calls, const Limits& limits) {
  return Searcher(calls, limits).Run();
}

}  // namespace linearizability
