#include "tools/backup/large_comparison.h"

#include <algorithm>
#include <cstdlib>
#include <string>
#include <string_view>
#include <utility>

#include "storage/types/collections.h"
#include "storage/types/family_value.h"
#include "storage/types/stream.h"

namespace backup {
namespace {

constexpr size_t kComparedBytesAtOnce = 256 << 10;

std::string BitsOfScore(double score) {
  if (score == 0) score = 0;  // Some encodings drop the sign.
  return {reinterpret_cast<const char*>(&score), sizeof score};
}

class LargeComparison {
 public:
  LargeComparison(copier::Target& target, const copier::Key& key, storage::Item& item)
      : target_(target), key_(key), item_(item) {}

  client::Result<bool> Run(int64_t now_ms) {
    const size_t size = item_.value_size();
    switch (item_.type()) {
      case storage::Type::kString:
        ExpectSize("STRLEN");
        for (size_t at = 0; at < size; at += kComparedBytesAtOnce)
          Expect(Ask("GETRANGE", Range(at, kComparedBytesAtOnce)).text ==
                 item_.string().substr(at, kComparedBytesAtOnce));
        break;
      case storage::Type::kList:
        ExpectSize("LLEN");
        item_.list().ForRange(0, size - 1, [this](std::string_view element) { Add("", element); });
        break;
      case storage::Type::kSet:
        ExpectSize("SCARD");
        item_.set().ForEach([this](std::string_view member) { Add(member, "1"); });
        break;
      case storage::Type::kSortedSet:
        ExpectSize("ZCARD");
        item_.sorted_set().ForRange(0, size - 1, /*reverse=*/false,
                                    [this](std::string_view member, double score) {
                                      Add(member, BitsOfScore(score));
                                      return true;
                                    });
        break;
      case storage::Type::kHash:
        Expect(std::cmp_less_equal(Ask("HLEN").integer, size));
        item_.hash().ForEach([&](std::string_view field, std::string_view value) {
          const int64_t elapsed_ms = target_.NowMs() - began_ms_;
          if (item_.hash().Deadline(field).value_or(INT64_MAX) > now_ms + elapsed_ms)
            Add(field, value);
        });
        break;
      case storage::Type::kStream:
        Expect(std::cmp_equal(Ask("XLEN").integer, item_.stream().size()));
        break;
      case storage::Type::kFamily:
        Expect(Ask("TYPE").text == item_.family().type().name);
    }
    CompareCollected();
    return is_equal_;
  }

 private:
  static client::Words Range(size_t first, size_t count) {
    return {std::to_string(first), std::to_string(first + count - 1)};
  }

  // Asks nothing once the result is known.
  client::Reply Ask(const std::string& name, const client::Words& arguments = {}) {
    if (!is_equal_.value_or(false)) return {};
    const copier::KeyCommand command{key_.database, copier::OnKey(key_, name, arguments).words};
    auto replies = target_.Run({command});
    if (!replies) {
      is_equal_ = std::unexpected(replies.error());
      return {};
    }
    client::Reply& reply = replies->front();
    if (reply.is_error() && reply.error_code() != "WRONGTYPE")
      is_equal_ = client::Fail(client::Code::kRefused, name + " failed: " + reply.text);
    Expect(!reply.is_error());
    return std::move(reply);
  }
  void Expect(bool holds) {
    if (is_equal_.has_value() && !holds) is_equal_ = false;
  }
  void ExpectSize(const std::string& name) {
    Expect(std::cmp_equal(Ask(name).integer, item_.value_size()));
  }

  void Add(std::string_view name, std::string_view expected) {
    constexpr size_t kBytesPerElement = 128;
    names_.emplace_back(name);
    expected_.emplace_back(expected);
    bytes_ += name.size() + expected.size() + kBytesPerElement;
    if (bytes_ >= kComparedBytesAtOnce) CompareCollected();
  }

  void CompareCollected() {
    if (names_.empty()) return;
    const storage::Type type = item_.type();
    client::Reply found;
    if (type == storage::Type::kList) found = Ask("LRANGE", Range(compared_, names_.size()));
    if (type == storage::Type::kSet) found = Ask("SMISMEMBER", names_);
    if (type == storage::Type::kSortedSet) found = Ask("ZMSCORE", names_);
    if (type == storage::Type::kHash) found = Ask("HMGET", names_);
    const auto matches = [type](const client::Reply& each, const std::string& expected) {
      if (each.is_null()) return false;
      if (type != storage::Type::kSortedSet) return each.text == expected;
      return BitsOfScore(std::strtod(each.text.c_str(), nullptr)) == expected;
    };
    Expect(std::equal(found.elements.begin(), found.elements.end(), expected_.begin(),
                      expected_.end(), matches));
    compared_ += names_.size();
    names_.clear();
    expected_.clear();
    bytes_ = 0;
  }

  copier::Target& target_;
  const copier::Key& key_;
  storage::Item& item_;
  const int64_t began_ms_ = target_.NowMs();
  client::Result<bool> is_equal_ = true;
  size_t compared_ = 0;
  // The elements for the next question.
  client::Words names_;
  client::Words expected_;
  size_t bytes_ = 0;
};

}  // namespace

bool ComparesElements(const storage::Item& item) {
  return item.type() != storage::Type::kStream && item.type() != storage::Type::kFamily;
}

client::Result<bool> HoldsLargeValue(copier::Target& target, const copier::Key& key,
                                     storage::Item& item, int64_t now_ms) {
  return LargeComparison(target, key, item).Run(now_ms);
}

}  // namespace backup
