// The files of a continuous backup. Their names say all that is needed to choose among them, so
// there is no index that could disagree with the folder:
//
//   <series>-<history>-<from>-<until>.changes   a segment
//   <series>-<history>-<from>-<until>.rdb       a base: with the changes after `from`, it restores
//                                               the moments from `until` on
//
// Histories are numbered from 1. A new one begins after each gap.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/hybrid_clock.h"

namespace backup {

std::string MomentText(base::Stamp stamp);  // "2027-01-10 14:05:00.000000", in UTC.
// Takes that form, also without seconds or their fraction, with a T, and with Z, UTC or an offset.
std::optional<base::Stamp> ParseMoment(std::string text);

struct Piece {
  uint32_t history = 0;
  base::Stamp until = 0;
  base::Stamp from = 0;
  bool is_base = false;

  auto operator<=>(const Piece&) const = default;
};

// The segments that continue a base without a hole.
struct Chain {
  std::vector<Piece> segments;
  base::Stamp until = 0;
  std::optional<base::Stamp> resumes_at;  // If a hole follows, this is its end.
};

struct Period {
  base::Stamp from = 0;
  base::Stamp until = 0;
  bool operator==(const Period&) const = default;
};

class Catalogue {
 public:
  // It ignores the names of other files.
  Catalogue(std::string series, std::span<const std::string> names);

  std::string NameOf(const Piece& piece) const;
  // Both oldest first.
  const std::vector<Piece>& bases() const { return bases_; }
  const std::vector<Piece>& segments() const { return segments_; }
  bool empty() const { return bases_.empty() && segments_.empty(); }
  uint32_t last_history() const;

  void Add(const Piece& piece);                // A listing may have brought it already.
  void Remove(std::span<const Piece> pieces);  // They must be sorted.

  Chain ChainOf(const Piece& base) const;
  std::vector<Period> Periods() const;  // Those that can be restored.
  // The pieces that no moment from `oldest` on needs, sorted.
  std::vector<Piece> Obsolete(base::Stamp oldest) const;

 private:
  std::optional<Piece> Parse(std::string_view name) const;

  std::string series_;
  std::vector<Piece> bases_;
  std::vector<Piece> segments_;
};

}  // namespace backup
