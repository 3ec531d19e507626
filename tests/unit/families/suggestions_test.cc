#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <random>

#include "server/families/search/suggestions/completion.h"
#include "storage/rdb/module_data.h"
#include "tests/harness/seed.h"
#include "tests/unit/families/sketch_harness.h"

namespace server::suggestions {
namespace {

using sketch_tests::Ask;

TEST_CASE("suggestions: the commands rank, replace and delete as Redis documents") {
  Replica replica(1);
  CHECK(Ask(replica, "ft.sugget k he").empty());
  CHECK(Ask(replica, "ft.sugadd k Hello 4 PAYLOAD greeting") == "1");
  CHECK(Ask(replica, "ft.sugadd k helps 6") == "2");
  CHECK(Ask(replica, "ft.sugget k HE WITHSCORES WITHPAYLOADS") == "helps 3 nil Hello 2 greeting");
  CHECK(Ask(replica, "ft.sugadd k Hello 4 INCR") == "2");
  CHECK(Ask(replica, "ft.sugget k he MAX 1 WITHSCORES WITHPAYLOADS") == "Hello 4 greeting");
  CHECK(Ask(replica, "ft.sugget k helps WITHSCORES") == "helps 2147483648");
  CHECK(Ask(replica, "ft.sugget k help FUZZY") == "helps Hello");
  CHECK(Ask(replica, "ft.sugget k hÄlp FUZZY") == "helps");
  for (const char* wrong : {"ft.sugadd k a nan", "ft.sugadd k a 1 PAYLOAD", "ft.sugget k a MAX 0"})
    CHECK(Ask(replica, wrong).starts_with("ERR"));
  CHECK(Ask(replica, "ft.sugadd k " + std::string(1025, 'a') + " 1").starts_with("ERR"));
  sketch_tests::UseDamagedPayloads(sketch_tests::PayloadAt(replica, "k"),
                                   {"ft.sugget k hel FUZZY", "ft.sugadd k helps 1 INCR"});
  CHECK(Ask(replica, "ft.sugdel k hello") == "0");
  CHECK(Ask(replica, "ft.sugdel k Hello") == "1");
  CHECK(Ask(replica, "ft.suglen k") == "1");
  CHECK(Ask(replica, "ft.sugdel k helps") == "1");
  CHECK(Ask(replica, "exists k") == "0");
}

TEST_CASE("suggestions: each version of Redis's format loads") {
  Replica replica(1);
  Ask(replica, "ft.sugadd k a 1");
  for (char version = 0; version <= 2; ++version) {
    std::string payload = sketch_tests::PayloadAt(replica, "k").substr(0, 9) + version;
    storage::rdb::ModuleWriter out(payload, storage::rdb::Compression::kNone);
    out.Unsigned(2);
    for (const std::string text : {"bird", "bear"}) {
      out.String(text + '\0');
      out.Double(2);
      if (version >= 1) out.String(std::string("p") + '\0');
      if (version >= 2) out.Unsigned(0);
    }
    storage::rdb::SealPayload(payload += '\0');
    REQUIRE(replica.Lead({"restore", "k", "0", payload, "replace"}) == "+OK\r\n");
    CHECK(Ask(replica, "ft.sugget k b WITHSCORES WITHPAYLOADS") ==
          (version == 0 ? "bear 1 nil bird 1 nil" : "bear 1 p bird 1 p"));
  }
}

bool BeginsWithinOneEdit(std::string_view text, std::string_view typed) {
  const auto same = static_cast<size_t>(std::ranges::mismatch(text, typed).in1 - text.begin());
  if (same == typed.size()) return true;
  const std::string_view next = text.substr(std::min(same + 1, text.size()));
  return text.substr(same).starts_with(typed.substr(same + 1)) ||
         next.starts_with(typed.substr(same + 1)) || next.starts_with(typed.substr(same));
}

Words RankAll(const std::map<std::string, float>& scores, const Request& request) {
  std::multimap<float, std::string, std::greater<>> ranked;
  for (const auto& [text, score] : scores) {
    const bool begins = text.starts_with(request.prefix);
    if (!begins && !(request.is_fuzzy && BeginsWithinOneEdit(text, request.prefix))) continue;
    const double rank = score * (begins ? 1 : std::exp(-2)) /
                        std::sqrt(1 + std::abs(std::ssize(text) - std::ssize(request.prefix)));
    ranked.emplace(text == request.prefix ? 1e9F : static_cast<float>(rank), text);
  }
  Words texts;
  for (const auto& [rank, text] : ranked) texts.push_back(text);
  texts.resize(std::min(texts.size(), request.count));
  return texts;
}

TEST_CASE("suggestions: completions equal a full scan, and views last, while blocks come and go") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  const auto word = [&](size_t size) {
    std::string text(size, 'a');
    for (char& letter : text) letter = "abc"[random() % 3];
    return text;
  };
  Dictionary dictionary;
  std::map<std::string, float> scores;
  for (int round = 0; round < 300; ++round) {
    std::string before;
    dictionary.Digest([&](std::string_view piece) { before += piece; });
    const auto view = dictionary.Freeze(storage::FamilyView::Kind::kDigest);
    for (int step = 0; step < 20; ++step) {
      const std::string text = word(1 + random() % 8);
      const auto victim = scores.lower_bound(text);
      if (victim != scores.end() && random() % 10 < (round % 100 < 60 ? 1U : 9U)) {
        dictionary.Erase({victim->first, victim->first});
        scores.erase(victim);
        continue;
      }
      const std::string payload(random() % (random() % 20 == 0 ? 3000 : 100), 'p');
      dictionary.Put({text, text, scores[text] = static_cast<float>(random() % 12) - 2, payload});
    }
    std::string viewed;
    while (!view->Next([&](std::string_view piece) { viewed += piece; })) {
    }
    REQUIRE((viewed == before));
    REQUIRE(dictionary.Clone()->size() == scores.size());

    const std::string typed = word(random() % 6);
    const Request request{typed, random() % 2 == 0, 1 + random() % 20};
    Words texts;
    for (const Entry& entry : Complete(dictionary, request)) texts.emplace_back(entry.text);
    REQUIRE_MESSAGE((texts == RankAll(scores, request)), typed);
  }
}

}  // namespace
}  // namespace server::suggestions
