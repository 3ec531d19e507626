// Histories known good and bad. They are written as in history_text.h, without the object.
#include <doctest/doctest.h>

#include <sstream>

#include "tests/simulation/linearizability/checker.h"
#include "tests/simulation/linearizability/history_text.h"

namespace {

using linearizability::Answer;
using linearizability::Check;
using linearizability::History;
using linearizability::Limits;
using linearizability::Verdict;

// Lines of "client invoked returned outcome reply command...", all on one object.
History On(const std::string& object, const std::string& lines) {
  std::istringstream stream(lines);
  std::string client, invoked, returned, outcome, rest, text;
  while (stream >> client >> invoked >> returned >> outcome &&
         std::getline(stream >> std::ws, rest)) {
    text +=
        client + ' ' + invoked + ' ' + returned + ' ' + outcome + ' ' + object + ' ' + rest + '\n';
  }
  linearizability::ParsedHistory parsed = linearizability::ParseText(text);
  REQUIRE(parsed.error == "");
  REQUIRE(!parsed.history.empty());
  return parsed.history;
}

Answer Judge(const std::string& lines) { return Check(On("k", lines)).answer; }

// Adds a command that no fast check accepts, so that the search decides.
Answer JudgeBySearch(const std::string& lines) {
  return Check(On("k", lines + "9 -9 -8 done none TYPE\n")).answer;
}

void CheckGood(const std::string& lines) {
  CAPTURE(lines);
  CHECK(Judge(lines) == Answer::kLinearizable);
  CHECK(JudgeBySearch(lines) == Answer::kLinearizable);
}

void CheckBad(const std::string& lines) {
  CAPTURE(lines);
  CHECK(Judge(lines) == Answer::kViolation);
  CHECK(JudgeBySearch(lines) == Answer::kViolation);
}

}  // namespace

TEST_CASE("linearizability: what one client does alone is explained") {
  CheckGood(
      "1 1 2 done OK SET a\n"
      "1 3 4 done a GET\n"
      "1 5 6 done OK SET b\n"
      "1 7 8 done b GET\n");
}

TEST_CASE("linearizability: an empty history is explained") {
  CHECK(Check({}).ok());
  CHECK(Check({}).objects == 0);
}

TEST_CASE("linearizability: a stale read is a violation") {
  CheckBad(
      "1 1 2 done OK SET a\n"
      "1 3 4 done OK SET b\n"
      "2 5 6 done a GET\n");
}

TEST_CASE("linearizability: a read beside a write may see either value, but only once going back") {
  const std::string writes =
      "1 1 2 done OK SET a\n"
      "1 3 20 done OK SET b\n";
  CheckGood(writes + "2 4 5 done a GET\n2 6 7 done b GET\n3 6 9 done a GET\n");
  CheckBad(writes + "2 4 5 done b GET\n3 6 7 done a GET\n");
}

TEST_CASE("linearizability: an acknowledged write that is lost is a violation") {
  CheckBad("1 1 2 done OK SET a\n2 3 4 done (nil) GET\n");
  CheckBad("1 1 2 done 1 INCR\n2 3 4 done (nil) GET\n");
  CheckBad("1 1 2 done 1 RPUSH a\n2 3 4 done % LRANGE\n");
  CheckBad("1 1 2 done 1 SADD a\n2 3 4 done % SMEMBERS\n");
}

TEST_CASE("linearizability: a write that was lost and comes back is a violation") {
  CheckBad(
      "1 1 2 done 1 SADD a\n"
      "1 3 4 done 1 SADD b\n"
      "2 5 6 done a SMEMBERS\n"
      "2 7 8 done a,b SMEMBERS\n");
}

TEST_CASE("linearizability: a write applied twice is a violation") {
  CheckBad("1 1 2 done 1 INCR\n2 3 4 done 2 GET\n");
  CheckBad("1 1 2 done 1 INCR\n2 3 4 done 3 INCR\n");
  CheckBad("1 1 2 done 1 RPUSH a\n2 3 4 done a,a LRANGE\n");
  CheckBad("1 1 - unknown - RPUSH a\n2 3 4 done a,a LRANGE\n");
  CheckBad("1 1 - unknown - INCR\n2 3 4 done 2 GET\n");
  CheckBad("1 1 2 done 0 SADD a\n");
}

TEST_CASE("linearizability: two clients are not told the same place") {
  CheckBad("1 1 5 done 1 INCR\n2 2 6 done 1 INCR\n");
  CheckBad("1 1 5 done 1 RPUSH a\n2 2 6 done 1 RPUSH b\n");
  CheckBad("1 1 2 done 1 RPUSH a\n1 3 9 done a LPOP\n2 4 9 done a LPOP\n");
}

TEST_CASE("linearizability: what was refused must not be seen") {
  CheckBad("1 1 - not-executed - SET a\n2 3 4 done a GET\n");
  CheckBad("1 1 - not-executed - INCR\n2 3 4 done 1 GET\n");
  CheckBad("1 1 - not-executed - RPUSH a\n2 3 4 done a LRANGE\n");
  CheckBad("1 1 - not-executed - SADD a\n2 3 4 done a SMEMBERS\n");
  CheckGood("1 1 - not-executed - SET a\n2 3 4 done (nil) GET\n");
}

TEST_CASE("linearizability: an unknown outcome may come at once, late or never") {
  const std::string unknown = "1 1 - unknown - SET a\n";
  CheckGood(unknown + "2 3 4 done a GET\n");
  CheckGood(unknown + "2 3 4 done (nil) GET\n");
  CheckGood(unknown + "2 3 4 done (nil) GET\n2 5 6 done a GET\n");
  CheckGood(unknown + "2 3 4 done OK SET b\n2 5 6 done b GET\n2 7 8 done a GET\n");
}

TEST_CASE("linearizability: an unknown outcome does not come before its call, nor go away again") {
  CheckBad("2 1 2 done a GET\n1 3 - unknown - SET a\n");
  CheckBad("1 1 - unknown - SET a\n2 3 4 done a GET\n2 5 6 done (nil) GET\n");
  CheckBad(
      "1 1 - unknown - SET a\n"
      "2 3 4 done OK SET b\n2 5 6 done a GET\n2 7 8 done b GET\n");
}

TEST_CASE("linearizability: an unknown outcome happens at most once") {
  CheckBad(
      "1 1 - unknown - SET a\n"
      "2 3 4 done a GET\n2 5 6 done OK SET b\n2 7 8 done a GET\n");
}

TEST_CASE("linearizability: unknown increments fill the gaps between those that are known") {
  const std::string unknown = "1 1 - unknown - INCR\n2 2 - unknown - INCR\n";
  CheckGood(unknown + "3 5 6 done 2 INCR\n3 7 8 done 4 INCR\n");
  CheckGood(unknown + "3 5 6 done 1 INCR\n3 7 8 done 1 GET\n3 9 10 done 3 GET\n");
  CheckBad(unknown + "3 5 6 done 4 INCR\n");
  CheckBad("3 1 2 done 2 INCR\n1 3 - unknown - INCR\n");
}

TEST_CASE("linearizability: reads of a counter do not go back") {
  CheckBad(
      "1 1 20 done 1 INCR\n"
      "2 2 3 done 1 GET\n3 4 5 done (nil) GET\n");
}

TEST_CASE("linearizability: overlapping calls take effect in any order, others in theirs") {
  CheckGood("1 1 9 done 2 RPUSH a\n2 2 8 done 1 RPUSH b\n3 10 11 done b,a LRANGE\n");
  CheckBad("1 1 2 done 2 RPUSH a\n2 3 8 done 1 RPUSH b\n3 10 11 done b,a LRANGE\n");
  CheckBad("1 1 9 done 1 RPUSH a\n2 2 8 done 2 RPUSH b\n3 10 11 done b,a LRANGE\n");
}

TEST_CASE("linearizability: two readers do not see two appends in different orders") {
  const std::string adds = "1 1 30 done 1 SADD a\n2 1 30 done 1 SADD b\n";
  CheckGood(adds + "3 5 6 done a SMEMBERS\n4 7 8 done a,b SMEMBERS\n");
  CheckBad(adds + "3 5 6 done a SMEMBERS\n4 5 6 done b SMEMBERS\n");
}

TEST_CASE("linearizability: a list pops what was pushed, in order") {
  CheckGood(
      "1 1 2 done 2 RPUSH a b\n"
      "1 3 4 done 3 LPUSH c\n"
      "2 5 6 done c LPOP\n2 7 8 done b RPOP\n2 9 10 done 1 LLEN\n2 11 12 done a LPOP\n"
      "2 13 14 done (nil) LPOP\n");
  CheckBad("1 1 2 done 1 RPUSH a\n1 3 4 done 2 RPUSH b\n2 5 6 done b LPOP\n");
}

TEST_CASE("linearizability: only one of two that set what must be absent succeeds") {
  CheckGood("1 1 9 done 1 SETNX a\n2 2 8 done 0 SETNX b\n2 10 11 done a GET\n");
  CheckBad("1 1 9 done OK SET a NX\n2 2 8 done OK SET b NX\n");
  CheckGood("1 1 9 done (nil) SET a XX\n2 2 8 done OK SET b\n");
  CheckBad("2 2 8 done OK SET b\n1 9 10 done (nil) SET a XX\n");
}

TEST_CASE("linearizability: a deletion ends what was there once") {
  CheckGood("1 1 2 done OK SET a\n1 3 4 done 1 DEL\n2 5 6 done (nil) GET\n2 7 8 done 0 DEL\n");
  CheckBad("1 1 2 done OK SET a\n1 3 9 done 1 DEL\n2 4 8 done 1 DEL\n");
  CheckBad("1 1 2 done OK SET a\n1 3 4 done 1 DEL\n2 5 6 done a GET\n");
}

TEST_CASE("linearizability: a transfer is seen whole or not at all") {
  const std::string open = "1 1 2 done OK OPEN x 10 y 0\n";
  CheckGood(open + "1 3 9 done 7,3 TRANSFER x y 3\n2 4 5 done 10,0 BALANCES x y\n");
  CheckGood(open + "1 3 9 done 7,3 TRANSFER x y 3\n2 4 5 done 7,3 BALANCES x y\n");
  CheckBad(open + "1 3 9 done 7,3 TRANSFER x y 3\n2 4 5 done 7,0 BALANCES x y\n");
  CheckBad(open + "1 3 - unknown - TRANSFER x y 3\n2 4 5 done 10,3 BALANCES x y\n");
  CheckGood(open + "1 3 - unknown - TRANSFER x y 3\n2 4 5 done 7,3 BALANCES x y\n");
  CheckBad(open + "1 3 4 done OK TRANSFER x y 3\n2 5 6 done 10,0 BALANCES x y\n");
}

TEST_CASE("linearizability: transfers that may be refused do not overdraw") {
  const std::string open = "1 1 2 done OK OPEN x 5 y 0\n";
  CheckGood(open +
            "1 3 9 done 1,4 TRANSFER x y 4 CHECKED\n"
            "2 4 8 done refused TRANSFER x y 3 CHECKED\n");
  CheckBad(open +
           "1 3 9 done OK TRANSFER x y 4 CHECKED\n"
           "2 4 8 done OK TRANSFER x y 3 CHECKED\n");
  CheckBad(open + "1 3 4 done refused TRANSFER x y 4 CHECKED\n");
}

TEST_CASE("linearizability: write skew between two accounts is a violation") {
  CheckBad(
      "1 1 2 done OK OPEN x 1 y 1\n"
      "1 3 9 done 0,2 TRANSFER x y 1\n"
      "2 4 8 done 0,2 TRANSFER y x 1\n");
}

TEST_CASE("linearizability: events of one instant count as overlapping") {
  CheckGood("1 1 5 done OK SET a\n2 5 6 done (nil) GET\n");
  CheckBad("1 1 5 done OK SET a\n2 6 7 done (nil) GET\n");
}

TEST_CASE("linearizability: objects are apart from each other") {
  History history = On("good", "1 1 2 done OK SET a\n2 3 4 done a GET\n");
  const History bad = On("bad", "1 1 2 done OK SET a\n2 3 4 done (nil) GET\n");
  history.insert(history.end(), bad.begin(), bad.end());
  const Verdict verdict = Check(history);
  CHECK(verdict.objects == 2);
  REQUIRE(verdict.problems.size() == 1);
  CHECK(verdict.problems[0].object == "bad");
  CHECK(verdict.problems[0].operation == 3);
}

TEST_CASE(
    "linearizability: the report names the operation without explanation and what is around") {
  const Verdict verdict = Check(On("k",
                                   "1 1 2 done OK SET a\n"
                                   "1 3 4 done OK SET b NX\n"
                                   "2 5 - unknown - SET c\n"
                                   "1 5 6 done a GET\n"));
  REQUIRE(verdict.answer == Answer::kViolation);
  CHECK(verdict.problems[0].operation == 1);
  const std::string report = verdict.Report();
  CAPTURE(report);
  CHECK(report.find("object k, 4 operations: VIOLATION") != std::string::npos);
  CHECK(report.find("#1 client 1 [3, 4] SET b NX -> OK") != std::string::npos);
  CHECK(report.find("\"a\"") != std::string::npos);  // The state at the violation.
  CHECK(report.find("#0 client 1 [1, 2] SET a -> OK") != std::string::npos);
}

TEST_CASE("linearizability: what cannot be judged is undecided, never fine") {
  CHECK(Judge("1 1 2 done OK FROBNICATE\n") == Answer::kUndecided);
  CHECK(Judge("1 1 2 done 3 INCRBY x\n") == Answer::kUndecided);
  CHECK(Judge("1 5 2 done OK SET a\n") == Answer::kUndecided);
  CHECK(Judge("1 1 2 done OK SET a EX\n") == Answer::kUndecided);
}

TEST_CASE("linearizability: a search that exceeds its limits is undecided") {
  std::string lines;
  for (int i = 0; i < 24; ++i) {
    lines += std::to_string(i) + " 1 - unknown - INCRBY " + std::to_string(1 << i) + "\n";
  }
  lines += "99 2 3 done 1000000000 GET\n";
  CHECK(Check(On("k", lines), Limits{.steps_max = 10'000}).answer == Answer::kUndecided);
  CHECK(Check(On("k", lines), Limits{.memory_bytes_max = 10'000}).answer == Answer::kUndecided);
}

TEST_CASE("linearizability: a violation outweighs what is undecided") {
  History history = On("a", "1 1 2 done OK FROBNICATE\n");
  const History bad = On("b", "2 3 4 done a GET\n");
  history.insert(history.end(), bad.begin(), bad.end());
  CHECK(Check(history).answer == Answer::kViolation);
}
