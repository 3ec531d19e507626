// check-history <file>... checks the combined operations of the files, which must share one clock.
// Exits with 0 if they are linearizable, 1 if not or undecided, and 2 if a file cannot be read.
#include <cstdio>
#include <fstream>
#include <iterator>

#include "tests/simulation/linearizability/checker.h"
#include "tests/simulation/linearizability/history_text.h"

int main(int count, char** arguments) {
  if (count < 2) {
    std::fprintf(stderr, "usage: check-history <file>...\n");
    return 2;
  }
  linearizability::History history;
  for (int i = 1; i < count; ++i) {
    std::ifstream file(arguments[i], std::ios::binary);
    const std::string text((std::istreambuf_iterator<char>(file)),
                           std::istreambuf_iterator<char>());
    linearizability::ParsedHistory parsed = linearizability::ParseText(text);
    if (!file.is_open() || file.bad()) parsed.error = "cannot be read";
    if (!parsed.error.empty()) {
      std::fprintf(stderr, "%s: %s\n", arguments[i], parsed.error.c_str());
      return 2;
    }
    history.insert(history.end(), std::make_move_iterator(parsed.history.begin()),
                   std::make_move_iterator(parsed.history.end()));
  }
  const linearizability::Verdict verdict = linearizability::Check(history);
  std::fputs(verdict.Report().c_str(), stdout);
  return verdict.ok() ? 0 : 1;
}
