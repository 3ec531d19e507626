#include "server/client/shared_texts.h"

#include <doctest/doctest.h>

#include "server/client/stalled_output.h"

namespace server {

TEST_CASE("shared texts: readers of one page share it, however much each has been sent") {
  SharedTexts texts;
  const std::string page = "head" + std::string(60'000, 'x');
  const TextRest first = texts.Share(page);
  const TextRest second = texts.Share("+OK\r\n" + page, 7);
  CHECK((second.text == first.text));
  CHECK((second.bytes() == page.substr(2)));

  const std::string other = "HEAD" + page.substr(4);
  CHECK((texts.Share(other).bytes() == other));
  CHECK((first.bytes() == page));
}

TEST_CASE("shared texts: stalled output keeps its order, and counts its share of the memory") {
  SharedTexts texts;
  StalledOutput one;
  StalledOutput other;
  one.Add(texts.Share(std::string(8000, 'x')));
  other.Add(texts.Share(std::string(8000, 'x')));
  one.Add(texts.Share("end"));
  CHECK(one.size() == 8003);
  CHECK(one.memory_bytes() == 4003);
  one.Consume(8000);
  CHECK((one.front() == "end"));
  CHECK(other.memory_bytes() == 8000);
}

}  // namespace server
