#include "tools/backup/catalogue.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace backup {
namespace {

Piece SegmentOf(uint32_t history, base::Stamp from, base::Stamp until) {
  return {history, until, from};
}
Piece BaseOf(uint32_t history, base::Stamp from, base::Stamp until) {
  return {history, until, from, /*is_base=*/true};
}

// It goes through the names, as a listing of the folder does.
Catalogue CatalogueOf(const std::vector<Piece>& pieces) {
  std::vector<std::string> names = {"notes.txt", "shop-20270110T030000Z.rdb", "shop-",
                                    "shop-a-b-c"};
  for (const Piece& piece : pieces) {
    names.push_back(Catalogue("shop", {}).NameOf(piece));
    names.push_back(names.back() + ".partial");
    names.push_back(Catalogue("shop-2", {}).NameOf(BaseOf(9, 1, 2)));
  }
  return {"shop", names};
}

TEST_CASE("catalogue: a moment is read in the usual forms") {
  constexpr base::Stamp kMinute = 1'799'589'900'000'000;
  CHECK(MomentText(kMinute + 31'204'001) == "2027-01-10 14:05:31.204001");
  CHECK(ParseMoment("2027-01-10 14:05:31.204001") == kMinute + 31'204'001);
  CHECK(ParseMoment("2027-01-10T14:05:31.2Z") == kMinute + 31'200'000);
  CHECK(ParseMoment("2027-01-10 15:05:00+01:00") == kMinute);
  CHECK(ParseMoment("2027-01-10 15:05:00 +01:00") == kMinute);
  CHECK(ParseMoment("2027-01-10 14:05") == kMinute);
  CHECK(ParseMoment("2027-01-10 14:05 UTC") == kMinute);
  for (const char* text : {"", "14:05", "2027-01-10", "2027-02-30 10:00", "1960-01-01 10:00",
                           "2027-01-10 14:05:31 CET"})
    CHECK_MESSAGE(!ParseMoment(text), text);
}

TEST_CASE("catalogue: a chain ends at a hole, but not at an overlap") {
  const Catalogue catalogue = CatalogueOf(
      {SegmentOf(1, 5, 10), BaseOf(1, 10, 15), SegmentOf(1, 10, 20), SegmentOf(1, 10, 25),
       SegmentOf(1, 25, 30), SegmentOf(1, 40, 50), SegmentOf(2, 30, 60)});
  REQUIRE(catalogue.bases().size() == 1);
  const Chain chain = catalogue.ChainOf(catalogue.bases()[0]);
  CHECK(chain.segments.size() == 3);
  CHECK(chain.until == 30);
  CHECK(chain.resumes_at == 40);
  CHECK(catalogue.last_history() == 2);
}

TEST_CASE("catalogue: periods end at gaps, and pruning keeps all that the oldest moment needs") {
  const Catalogue catalogue =
      CatalogueOf({BaseOf(1, 10, 15), SegmentOf(1, 10, 20), BaseOf(1, 20, 22), SegmentOf(1, 20, 30),
                   SegmentOf(2, 35, 40), BaseOf(2, 40, 45), SegmentOf(2, 40, 50)});
  CHECK(catalogue.Periods() == std::vector<Period>{{15, 30}, {45, 50}});
  CHECK(catalogue.Obsolete(14).empty());
  CHECK(catalogue.Obsolete(21).empty());
  CHECK(catalogue.Obsolete(22) == std::vector{BaseOf(1, 10, 15), SegmentOf(1, 10, 20)});
  Catalogue pruned = catalogue;
  pruned.Add(BaseOf(2, 40, 45));
  pruned.Remove(pruned.Obsolete(1000));
  CHECK(pruned.Periods() == std::vector<Period>{{45, 50}});
  CHECK(pruned.segments().size() == 1);
  CHECK(CatalogueOf({BaseOf(1, 900, 905), BaseOf(2, 40, 45)}).Obsolete(50) ==
        std::vector{BaseOf(1, 900, 905)});
}

}  // namespace
}  // namespace backup
