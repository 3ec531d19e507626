#include "server/observe/sampling/key_report.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <tuple>
#include <utility>

#include "base/little_endian.h"

namespace server {
namespace {

// More than a client gets, because a name may be second-rate in each part and first in their sum.
constexpr size_t kRowsKept = 4 * KeyReport::kRowsMax;
constexpr uint8_t kReportFormat = 1;

constexpr double Tally::*kTallyFigures[] = {&Tally::rank,   &Tally::per_second, &Tally::hits,
                                            &Tally::misses, &Tally::keys,       &Tally::bytes};

void SumFigures(Tally& sum, const Tally& other) {
  for (const auto figure : kTallyFigures) sum.*figure += other.*figure;
}

// While a leadership moves, two nodes may report the same key.
void KeepLarger(Tally& kept, const Tally& other) {
  if (other.rank > kept.rank) kept = other;
}

void JoinByName(std::vector<Tally>& rows, const std::vector<Tally>& more,
                void (*join)(Tally&, const Tally&)) {
  rows.insert(rows.end(), more.begin(), more.end());
  std::map<std::tuple<int, std::string, bool>, Tally> by_name;
  for (const Tally& row : rows) {
    const auto [known, is_new] = by_name.try_emplace({row.database, row.name, row.is_cut}, row);
    if (!is_new) join(known->second, row);
  }
  rows.clear();
  for (auto& [name, row] : by_name) rows.push_back(std::move(row));
}

void KeepHighest(std::vector<Tally>& rows) {
  std::ranges::stable_sort(rows, std::greater(), &Tally::rank);
  if (rows.size() > kRowsKept) rows.resize(kRowsKept);
}

void AddRows(std::vector<Tally>& rows, const std::vector<Tally>& more,
             void (*join)(Tally&, const Tally&) = SumFigures) {
  JoinByName(rows, more, join);
  KeepHighest(rows);
}

// A prefix matters for its share of the lookups, or for its share of the memory.
void RankPrefixes(std::vector<Tally>& rows) {
  Tally all;
  for (const Tally& row : rows) SumFigures(all, row);
  for (Tally& row : rows) {
    row.rank = (row.hits + row.misses) / std::max(all.hits + all.misses, 1.0) +
               row.bytes / std::max(all.bytes, 1.0);
  }
}

void AddTracking(TrackingResult& sum, const TrackingResult& other) {
  sum.active = sum.active || other.active;
  sum.elapsed_ms = std::max(sum.elapsed_ms, other.elapsed_ms);
  for (const auto cost :
       {&TrackingResult::all, &TrackingResult::selected, &TrackingResult::sampled}) {
    (sum.*cost).micros += (other.*cost).micros;
    (sum.*cost).bytes += (other.*cost).bytes;
  }
  sum.user_ms += other.user_ms;
  sum.system_ms += other.system_ms;
  AddRows(sum.by_cpu, other.by_cpu);
  AddRows(sum.by_net, other.by_net);
}

// Little-endian. A string or list begins with its size u32, and an optional with a flag u8.
class ReportWriter {
 public:
  template <typename Number>
  void Field(Number number) {
    base::PutInteger(number, out);
  }
  void Field(const std::string& text) {
    Field(static_cast<uint32_t>(text.size()));
    out += text;
  }
  template <typename Row>
  void Size(const std::vector<Row>& rows) {
    Field(static_cast<uint32_t>(rows.size()));
  }
  void Presence(const std::optional<TrackingResult>& tracking) { Field(tracking.has_value()); }

  std::string out;
};

class ReportReader {
 public:
  explicit ReportReader(std::string_view bytes) : in(bytes) {}

  template <typename Number>
  void Field(Number& number) {
    number = in.Take<Number>();
  }
  void Field(bool& flag) { flag = in.TakeBool(); }
  void Field(double& number) {
    constexpr double kFigureMax = 1e18;  // It must fit a reply's integer.
    number = in.Take<double>();
    if (std::isnan(number) || number < 0 || number > kFigureMax) in.Fail();
  }
  void Field(std::string& text) { text = in.TakeBytes(in.Take<uint32_t>()); }
  template <typename Row>
  void Size(std::vector<Row>& rows) {
    const auto size = in.Take<uint32_t>();
    size > in.rest() ? in.Fail() : rows.resize(size);
  }
  void Presence(std::optional<TrackingResult>& tracking) {
    if (in.TakeBool()) tracking.emplace();
  }

  base::Reader in;
};

// The format: the fields in this order, after kReportFormat u8.
template <typename Report, typename Codec>
void VisitReportFields(Report& report, Codec& codec) {
  const auto fields = [&codec](auto&... each) { (codec.Field(each), ...); };
  const auto tallies = [&](auto& rows) {
    codec.Size(rows);
    for (auto& row : rows) {
      fields(row.name, row.database, row.is_cut);
      for (const auto figure : kTallyFigures) fields(row.*figure);
    }
  };
  fields(report.misses.lookups, report.misses.misses, report.misses.sampled, report.misses.bytes);
  for (auto& misses : report.misses.misses_at) fields(misses);
  fields(report.requests, report.partitions, report.keys, report.sampled_keys);
  for (auto* rows : {&report.hot, &report.large, &report.prefixes}) tallies(*rows);
  codec.Presence(report.tracking);
  if (!report.tracking) return;
  auto& tracking = *report.tracking;
  auto& options = tracking.options;
  fields(options.start_ms, options.by_cpu, options.by_net, options.count, options.duration_ms,
         options.sample_ratio);
  codec.Size(options.slots);
  for (auto& slot : options.slots) fields(slot);
  fields(tracking.active, tracking.elapsed_ms, tracking.user_ms, tracking.system_ms);
  for (auto* cost : {&tracking.all, &tracking.selected, &tracking.sampled})
    fields(cost->micros, cost->bytes);
  for (auto* rows : {&tracking.by_cpu, &tracking.by_net}) tallies(*rows);
}

}  // namespace

void KeyReport::Add(const KeyReport& other) {
  misses.lookups += other.misses.lookups;
  misses.misses += other.misses.misses;
  misses.sampled += other.misses.sampled;
  misses.bytes += other.misses.bytes;
  for (size_t i = 0; i < kSizeFactors.size(); ++i) misses.misses_at[i] += other.misses.misses_at[i];
  requests += other.requests;
  partitions += other.partitions;
  keys += other.keys;
  sampled_keys += other.sampled_keys;
  AddRows(hot, other.hot);
  AddRows(large, other.large, KeepLarger);
  JoinByName(prefixes, other.prefixes, SumFigures);
  RankPrefixes(prefixes);
  KeepHighest(prefixes);
  if (!other.tracking) return;
  if (!tracking || tracking->options.start_ms < other.tracking->options.start_ms)
    tracking = TrackingResult{.options = other.tracking->options};
  if (tracking->options.start_ms == other.tracking->options.start_ms)
    AddTracking(*tracking, *other.tracking);
}

std::string KeyReport::Encode() const {
  ReportWriter writer;
  writer.Field(kReportFormat);
  VisitReportFields(*this, writer);
  return std::move(writer.out);
}

std::optional<KeyReport> KeyReport::Decode(std::string_view bytes) {
  ReportReader reader(bytes);
  if (reader.in.Take<uint8_t>() != kReportFormat) return std::nullopt;
  KeyReport report;
  VisitReportFields(report, reader);
  if (!reader.in.AtEnd()) return std::nullopt;
  return report;
}

}  // namespace server
