#include "resp/reply_size.h"

#include <doctest/doctest.h>

#include <string>

#include "resp/writer.h"

namespace resp {
namespace {

TEST_CASE("reply size: each reply ends where the next one begins, whatever it contains") {
  for (const int version : {2, 3}) {
    CAPTURE(version);
    std::string replies;
    Writer writer(replies, version);
    const auto check = [&](auto write) {
      const size_t begin = replies.size();
      write();
      const size_t size = replies.size() - begin;
      writer.Ok();  // The next reply must not be counted.
      CHECK(ReplySize(std::string_view(replies).substr(begin)) == size);
    };
    check([&] { writer.Ok(); });
    check([&] { writer.Error("ERR no"); });
    check([&] { writer.Integer(-7); });
    check([&] { writer.Bulk("a\r\n$3\r\nb"); });
    check([&] { writer.Bulk(""); });
    check([&] { writer.Null(); });
    check([&] { writer.NullArray(); });
    check([&] { writer.Array(0); });
    check([&] { writer.Double(3.5); });
    check([&] { writer.Bool(true); });
    check([&] { writer.Verbatim("text", "txt"); });
    check([&] {
      writer.Array(3);
      writer.Map(1);
      writer.Bulk("key");
      writer.Set(2);
      writer.Integer(1);
      writer.NullArray();
      writer.Array(0);
      writer.Bulk("last");
    });
  }
}

}  // namespace
}  // namespace resp
