#include "tools/backup/catalogue.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <iterator>
#include <ranges>
#include <sstream>
#include <utility>

#include "base/parse_number.h"

namespace backup {
namespace {

using MomentTime = std::chrono::sys_time<std::chrono::microseconds>;

MomentTime TimeOf(base::Stamp stamp) { return MomentTime(std::chrono::microseconds(stamp)); }

std::optional<base::Stamp> ParseTime(std::string_view text, const char* format) {
  std::istringstream in{std::string(text)};
  MomentTime time;
  in >> std::chrono::parse(format, time);
  if (in.fail() || in.peek() != std::char_traits<char>::eof() || time < MomentTime())
    return std::nullopt;
  return time.time_since_epoch().count();
}

}  // namespace

std::string MomentText(base::Stamp stamp) { return std::format("{:%F %T}", TimeOf(stamp)); }

std::optional<base::Stamp> ParseMoment(std::string text) {
  for (const std::string_view zone : {"Z", " UTC"}) {
    if (text.ends_with(zone)) text.resize(text.size() - zone.size());
  }
  std::ranges::replace(text, 'T', ' ');
  for (const char* format : {"%F %T", "%F %T %Ez", "%F %R", "%F %R %Ez"}) {
    if (const std::optional<base::Stamp> stamp = ParseTime(text, format)) return stamp;
  }
  return std::nullopt;
}

Catalogue::Catalogue(std::string series, std::span<const std::string> names)
    : series_(std::move(series)) {
  for (const std::string& name : names) {
    if (const std::optional<Piece> piece = Parse(name))
      (piece->is_base ? bases_ : segments_).push_back(*piece);
  }
  std::ranges::sort(bases_);
  std::ranges::sort(segments_);
}

std::string Catalogue::NameOf(const Piece& piece) const {
  return std::format("{}-{:04}-{:%Y%m%dT%H%M%S}Z-{:%Y%m%dT%H%M%S}Z.{}", series_, piece.history,
                     TimeOf(piece.from), TimeOf(piece.until), piece.is_base ? "rdb" : "changes");
}

std::optional<Piece> Catalogue::Parse(std::string_view name) const {
  if (!name.starts_with(series_ + "-")) return std::nullopt;
  const std::string_view stem = name.substr(0, name.rfind('.'));
  std::vector<std::string_view> parts;
  for (const auto part : stem | std::views::drop(series_.size() + 1) | std::views::split('-'))
    parts.emplace_back(part);
  if (parts.size() != 3) return std::nullopt;
  constexpr const char* kFormat = "%4Y%2m%2dT%2H%2M%SZ";
  const Piece piece{.history = base::ParseNumber<uint32_t>(parts[0]).value_or(0),
                    .until = ParseTime(parts[2], kFormat).value_or(0),
                    .from = ParseTime(parts[1], kFormat).value_or(0),
                    .is_base = name.ends_with(".rdb")};
  return NameOf(piece) == name ? std::optional(piece) : std::nullopt;
}

uint32_t Catalogue::last_history() const {
  return std::max(bases_.empty() ? 0 : bases_.back().history,
                  segments_.empty() ? 0 : segments_.back().history);
}

void Catalogue::Add(const Piece& piece) {
  std::vector<Piece>& pieces = piece.is_base ? bases_ : segments_;
  const auto place = std::ranges::lower_bound(pieces, piece);
  if (place == pieces.end() || *place != piece) pieces.insert(place, piece);
}

void Catalogue::Remove(std::span<const Piece> pieces) {
  const auto is_removed = [pieces](const Piece& each) {
    return std::ranges::binary_search(pieces, each);
  };
  std::erase_if(bases_, is_removed);
  std::erase_if(segments_, is_removed);
}

// Segments overlap if a writer did not learn that it had stored one.
Chain Catalogue::ChainOf(const Piece& base) const {
  Chain chain{.segments = {}, .until = base.from, .resumes_at = {}};
  const auto first = std::ranges::lower_bound(segments_, Piece{base.history, base.from + 1});
  for (const Piece& segment : std::ranges::subrange(first, segments_.end())) {
    if (segment.history != base.history) break;
    if (segment.from > chain.until) {
      chain.resumes_at = std::min(chain.resumes_at.value_or(segment.from), segment.from);
    } else if (segment.until > chain.until) {
      chain.segments.push_back(segment);
      chain.until = segment.until;
      chain.resumes_at.reset();
    }
  }
  return chain;
}

std::vector<Period> Catalogue::Periods() const {
  std::vector<Period> periods;
  uint32_t history = 0;
  for (const Piece& base : bases_) {
    if (base.history == history && base.until <= periods.back().until) continue;
    const base::Stamp until = ChainOf(base).until;
    if (until < base.until) continue;
    periods.push_back({base.until, until});
    history = base.history;
  }
  return periods;
}

std::vector<Piece> Catalogue::Obsolete(base::Stamp oldest) const {
  // An earlier history may have later stamps, from a clock that was ahead.
  const auto kept = std::ranges::find_last_if(
      bases_, [oldest](const Piece& base) { return base.until <= oldest; });
  if (kept.empty()) return {};
  const Piece& first = kept.front();
  std::vector<Piece> obsolete(bases_.begin(), kept.begin());
  obsolete.insert(obsolete.end(), segments_.begin(),
                  std::ranges::lower_bound(segments_, Piece{first.history, first.from + 1}));
  std::ranges::sort(obsolete);
  return obsolete;
}

}  // namespace backup
