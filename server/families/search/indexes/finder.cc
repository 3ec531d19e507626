#include "server/families/search/indexes/finder.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/random.h"
#include "server/families/search/indexes/hit_maker.h"
#include "server/families/search/queries/limits.h"
#include "server/families/search/queries/query_memory.h"

namespace server::indexes {
namespace {

constexpr uint64_t kOfferWork = 25;
constexpr uint64_t kAdmitWork = 100;
constexpr uint64_t kHitWork = 1000;
constexpr uint64_t kSamples = 64;
// A search in a graph cannot be interrupted. A longer one gives way to an exact scan in steps.
constexpr uint64_t kGraphWorkMax = 8'000'000;
// A step that delivers all its matches ends at this size.
constexpr size_t kStreamedBytes = 256 << 10;

// Asks the budget for the small allocations of a step together. A refusal is final.
struct StepMemory {
  bool operator()(size_t bytes) {
    unasked_bytes += bytes;
    total_bytes += bytes;
    if (!refused && unasked_bytes > base::kUnreservedBytes)
      refused = !base::MayAllocate(budget, base::MemoryUse::kWork, std::exchange(unasked_bytes, 0));
    return !refused;
  }

  // After a refusal.
  std::unexpected<std::string> Fail() const {
    const base::Grant grant = budget.AwaitRoom(base::MemoryUse::kWork, total_bytes);
    if (grant == base::Grant::kNever) return queries::NoMemory();
    return std::unexpected<std::string>(queries::kNoMemoryForStep);
  }

  base::BudgetRef budget;
  size_t unasked_bytes = 0;
  size_t total_bytes = 0;
  bool refused = false;
};

class Finder {
 public:
  Finder(Contents& contents, const Step& step);

  queries::Result<Found> Run();

 private:
  struct Candidate {
    queries::Hit hit;
    Doc doc = 0;
  };

  auto BetterFirst() const {
    return
        [this](const Candidate& a, const Candidate& b) { return Precedes(order_, a.hit, b.hit); };
  }
  uint64_t work() const { return work_ + matcher_.work(); }

  // Each document may take the whole allowance. An exhaustion stays, and fails the step.
  void RenewAllowance() {
    if (!matcher_.is_exhausted()) matcher_.AllowWork(queries::kUninterruptedWorkMax);
  }

  uint64_t OfferWork() const;
  void Filter(Window& window);
  bool Accepts(Doc doc);
  bool Offer(Doc doc);
  std::vector<Doc> AskGraph(uint64_t vector_count);
  bool SearchGraph();
  bool ListTags(Doc doc);
  Doc OfferSome(Window& window, uint64_t work_max);
  Doc Scan();
  queries::Result<void> Complete(Candidate& candidate);

  const Contents& contents_;
  const Step& step_;
  const queries::Order order_;
  const uint64_t count_;
  const uint64_t began_;
  Matcher matcher_;
  StepMemory memory_{step_.memory};
  const HitMaker maker_;
  const VectorColumn* column_ = nullptr;  // For KNN, like `row_`.
  std::string row_;
  std::vector<Doc> named_;       // By INKEYS, sorted.
  std::vector<Candidate> best_;  // A heap with the worst in front.
  Candidate offered_;
  std::set<TermId> listed_tags_;
  uint64_t total_ = 0;
  uint64_t work_ = 0;
};

Finder::Finder(Contents& contents, const Step& step)
    : contents_(contents),
      step_(step),
      order_(OrderOf(step.selection, step.query)),
      count_(step.query.nearest ? step.query.nearest->count : step.selection.count),
      began_(step.position.next != 0 ? step.position.began : contents.documents.births()),
      matcher_(contents, step.query, step.counts),
      maker_(contents, step, matcher_, memory_) {
  if (step.query.nearest) {
    column_ = &contents.vectors.at(step.query.nearest->field);
    row_ = column_->space().Encode(step.query.nearest->vector).value();
    work_ += 10 * column_->distance_work();
  }
  for (const std::string& key : step.selection.in_keys) {
    if (const std::optional<Doc> doc = contents.documents.Find(key)) named_.push_back(*doc);
  }
  std::sort(named_.begin(), named_.end());
  work_ += 2 * kAdmitWork * (step.selection.in_keys.size() + step.selection.loads.size());
}

uint64_t Finder::OfferWork() const {
  if (count_ == 0) return 0;
  if (column_ != nullptr) return kOfferWork + column_->document_work();
  if (order_ != queries::Order::kScore) return kOfferWork + maker_.sort_work();
  return kOfferWork + (step_.selection.scores ? matcher_.score_work() : 0);
}

void Finder::Filter(Window& window) {
  const Documents& documents = contents_.documents;
  documents.Fill(window);
  if (!step_.selection.in_keys.empty()) {
    Window named = window.Emptied();
    named.AddSorted(named_);
    window.Intersect(named);
  }
  matcher_.Narrow(window);
  if (began_ != documents.births()) {
    work_ += 4 * window.Count();
    window.Keep([&](Doc doc) { return documents.birth(doc) < began_; });
  }
  if (step_.admits != nullptr) {
    work_ += kAdmitWork * window.Count();
    window.Keep([&](Doc doc) { return (*step_.admits)(documents.key(doc)); });
  }
}

bool Finder::Accepts(Doc doc) {
  RenewAllowance();
  Window one(doc, doc + 1);
  Filter(one);
  return !one.IsEmpty();
}

// Keeps the document if it is among the best. Returns false if it lacks the vector for KNN.
bool Finder::Offer(Doc doc) {
  queries::Hit& hit = offered_.hit;
  if (column_ != nullptr) {
    const std::optional<float> distance = column_->Distance(row_.data(), doc);
    if (!distance) return false;
    hit.distance = *distance;
  } else if (order_ != queries::Order::kScore) {
    maker_.SetSortValue(doc, hit);
  } else if (step_.selection.scores) {
    RenewAllowance();
    hit.score = matcher_.Score(doc);
  }

  const bool is_full = best_.size() == count_;
  const queries::Hit* worst = is_full ? &best_[0].hit : step_.bound;
  hit.key.clear();  // It wins a tie, so most documents lose without a look at their key.
  if (worst != nullptr && !worst->key.empty() && !Precedes(order_, hit, *worst)) return true;
  hit.key = contents_.documents.key(doc);
  if (worst != nullptr && !Precedes(order_, hit, *worst)) return true;

  if (!memory_(hit.key.size() + (is_full ? 0 : sizeof(Candidate)))) return true;
  offered_.doc = doc;
  if (is_full) {
    std::pop_heap(best_.begin(), best_.end(), BetterFirst());
  } else {
    best_.emplace_back();
    work_ += kHitWork + maker_.excerpt_work(contents_.terms.CountWords(doc));
  }
  std::swap(best_.back(), offered_);
  std::push_heap(best_.begin(), best_.end(), BetterFirst());
  return true;
}

// Returns the documents of so many nearest vectors. Returns none if an exact scan is about as
// cheap, or if the graph has given too few results.
std::vector<Doc> Finder::AskGraph(uint64_t vector_count) {
  const uint64_t breadth = std::max<uint64_t>(step_.query.nearest->breadth, vector_count);
  const uint64_t scan_work = column_->linked() * column_->distance_work();
  if (scan_work <= column_->SearchWork(breadth)) return {};

  uint64_t accepted = 0;
  const uint64_t end = contents_.documents.end();
  for (uint64_t i = 0; i < kSamples; ++i) {
    // Equal distances between the samples could follow a pattern in the keys.
    accepted += Accepts(static_cast<Doc>((i * end + base::MixBits(i) % end) / kSamples)) ? 1 : 0;
  }
  if (accepted == 0) return {};
  const uint64_t visits = breadth * kSamples / accepted;
  const uint64_t unlinked_work = column_->unlinked() * column_->distance_work();
  const uint64_t graph_work = (column_->SearchWork(visits) + unlinked_work) *
                              (1 + matcher_.narrow_work() / column_->distance_work());
  if (graph_work > std::min(kGraphWorkMax, (scan_work + unlinked_work) * accepted / kSamples))
    return {};

  const vectors::Query query = {
      .row = row_.data(), .count = vector_count, .breadth = breadth, .visits_max = 4 * visits + 64};
  size_t results = 0;
  const auto accepts = [&](Doc doc) {
    const bool is_result = Accepts(doc);
    results += is_result ? 1 : 0;
    return is_result;
  };
  std::vector<Doc> found = column_->SearchGraph(query, accepts);
  if (results < breadth) found.clear();
  return found;
}

// Returns false if the query needs an exact scan.
bool Finder::SearchGraph() {
  const std::optional<queries::Nearest>& nearest = step_.query.nearest;
  if (!nearest || nearest->exact || count_ == 0 || step_.position.next != 0) return false;
  if (!step_.selection.in_keys.empty() && named_.size() <= count_) return false;
  std::vector<Doc> found;
  // The nearest vectors may belong to few documents.
  for (uint64_t each = column_->vectors_per_document(); found.size() < count_; each *= 4) {
    found = AskGraph(each * count_);
    if (found.empty()) return false;
  }
  for (const Doc doc : found) Offer(doc);
  for (const Doc doc : column_->FlatDocuments()) {
    if (!std::ranges::binary_search(found, doc) && Accepts(doc)) Offer(doc);
  }
  total_ = found.size();
  return true;
}

// Returns false once memory was refused.
bool Finder::ListTags(Doc doc) {
  const Dictionary& dictionary = contents_.terms.dictionary();
  work_ += kOfferWork;
  contents_.terms.ForEachField(doc, [&](uint32_t field, std::span<const TermId> ids) {
    if (field != step_.query.extras.lists_tags || dictionary.realm(ids[0]) != field) return;
    work_ += 2 * kOfferWork * ids.size();
    for (const TermId id : ids) {
      if (memory_.refused || !listed_tags_.insert(id).second) continue;
      work_ += kHitWork + dictionary.text(id).size();
      memory_(2 * (sizeof(queries::Hit) + dictionary.text(id).size()));
    }
  });
  return !memory_.refused;
}

// Returns the end of the documents that it has considered, and leaves only those in the window.
Doc Finder::OfferSome(Window& window, uint64_t work_max) {
  const uint64_t limit = work() + work_max;
  Doc end = window.end();
  window.Keep([&](Doc doc) {
    if (work() > limit) end = std::min(end, doc);
    return doc < end && Offer(doc);
  });
  return end;
}

// Returns the document at which the next step begins, or 0. A window has the size that suits
// average documents, and is cut short where they are much larger.
Doc Finder::Scan() {
  // Each step binds the query again, which must not be most of its work.
  const uint64_t budget = std::max(step_.work, 2 * work());
  uint64_t limit = work() + budget;
  const uint64_t offer_work = OfferWork();
  const bool lists_tags = step_.query.extras.lists_tags.has_value();
  const uint64_t words =
      contents_.terms.total_words() / std::max<size_t>(contents_.documents.size(), 1);
  const uint64_t hit_work = kHitWork + maker_.excerpt_work(words);
  const uint64_t document_work = matcher_.narrow_work() + offer_work +
                                 (step_.admits != nullptr ? kAdmitWork : 0) +
                                 (count_ > budget / hit_work || lists_tags ? hit_work : 0);
  auto size = static_cast<Doc>(std::clamp<uint64_t>(budget / document_work, 1, Window::kSizeMax));
  const Doc end = contents_.documents.end();
  for (auto begin = static_cast<Doc>(std::min<uint64_t>(step_.position.next, end)); begin < end;) {
    if (!step_.selection.in_keys.empty()) {
      const auto next = std::ranges::lower_bound(named_, begin);
      if (next == named_.end()) break;
      begin = *next;
    }
    const uint64_t work_before = work();
    Window window(begin, std::min(begin + size, end));
    matcher_.AllowWork(size > 1 ? 4 * budget : queries::kUninterruptedWorkMax);
    Filter(window);
    if (matcher_.is_exhausted()) {
      if (std::exchange(size, std::max<Doc>(size / 16, 1)) == 1) return 0;
      limit = work() + budget;  // Otherwise the step would end after its first small window.
      continue;
    }
    work_ += offer_work * window.Count();
    begin = count_ != 0 ? OfferSome(window, 4 * budget) : window.end();
    if (matcher_.is_exhausted()) return 0;
    if (lists_tags) window.Keep([this](Doc doc) { return ListTags(doc); });
    total_ += window.Count();
    const uint64_t window_work = work() - work_before;  // The next one will cost about as much.
    if (work() + window_work > limit && begin < end) return begin;
  }
  return 0;
}

// Adds what the order did not need.
queries::Result<void> Finder::Complete(Candidate& candidate) {
  RenewAllowance();
  if (step_.selection.scores && order_ != queries::Order::kScore)
    candidate.hit.score = matcher_.Score(candidate.doc);
  if (order_ == queries::Order::kDistance) maker_.SetSortValue(candidate.doc, candidate.hit);
  return maker_.LoadValues(candidate.doc, candidate.hit);
}

queries::Result<Found> Finder::Run() {
  Found found;
  if (!SearchGraph() && !matcher_.is_exhausted()) found.next = {.next = Scan(), .began = began_};
  found.total = std::max<uint64_t>(total_, best_.size());
  const bool streams = count_ == queries::kAllHits && step_.bound == nullptr;
  if (streams) std::ranges::sort(best_, {}, &Candidate::doc);
  size_t bytes = 0;
  for (Candidate& candidate : best_) {
    if (matcher_.is_exhausted()) break;
    if (streams && bytes > kStreamedBytes) {
      found.next.next = candidate.doc;
      found.total = found.hits.size();
      break;
    }
    if (const auto completed = Complete(candidate); !completed)
      return memory_.refused ? memory_.Fail() : std::unexpected(completed.error());
    bytes += BytesOf(candidate.hit);
    if (bytes > queries::kHitsBytesMax) return std::unexpected(std::string(queries::kHitsTooLarge));
    found.hits.push_back(std::move(candidate.hit));
  }
  if (matcher_.is_exhausted()) return std::unexpected(std::string(queries::kTooMuchWork));
  if (!memory_(bytes)) return memory_.Fail();  // For the encoded hits.
  for (const TermId id : listed_tags_)
    found.hits.emplace_back().key = contents_.terms.dictionary().text(id);
  return found;
}

}  // namespace

queries::Result<Found> FindIn(Contents& contents, const Step& step) {
  return Finder(contents, step).Run();
}

}  // namespace server::indexes
