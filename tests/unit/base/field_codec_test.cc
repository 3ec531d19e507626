#include "base/field_codec.h"

#include <doctest/doctest.h>

#include <vector>

namespace base {
namespace {

struct GrownMessage {
  std::string name;
  uint64_t added = 7;

  static auto Fields(auto& self) { return std::tie(self.name, kMayEnd, self.added); }
};

}  // namespace

TEST_CASE_TEMPLATE("fields: a message may gain members", Numbers, FixedWidth, Varints) {
  const auto decode = &DecodeKnownFields<GrownMessage, Numbers>;
  const std::string older = EncodeFields<Numbers>(std::string("a"));
  const std::string bytes = EncodeFields<Numbers>(GrownMessage{"a", UINT64_MAX});
  CHECK(decode(older).value().added == 7);
  CHECK(decode(bytes + "newer").value().added == UINT64_MAX);
  for (size_t size = 0; size < bytes.size(); ++size)
    CHECK(decode(bytes.substr(0, size)).has_value() == (size == older.size()));
}

TEST_CASE("fields: malformed bytes are refused") {
  CHECK_FALSE(DecodeFields<GrownMessage>(EncodeFields(GrownMessage()) + "newer"));
  CHECK_FALSE(DecodeKnownFields<bool>("\2"));
  CHECK_FALSE(DecodeKnownFields<uint64_t, Varints>(std::string(10, '\x80') + '\1'));
  CHECK_FALSE(DecodeKnownFields<std::vector<uint64_t>, Varints>(EncodeFields<Varints>(UINT64_MAX)));
}

}  // namespace base
