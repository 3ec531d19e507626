// Reads the words of a clause. After an error it returns empty words, and keeps the first error.
#pragma once

#include <string>
#include <string_view>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/families/search/aggregation/clauses.h"

namespace server::aggregation {

class WordReader {
 public:
  WordReader(queries::Words words, std::string_view clause, std::string& error)
      : words_(words), clause_(clause), error_(error) {}

  bool has_more() const { return error_.empty() && !words_.empty(); }
  queries::Words rest() const { return words_; }
  void Skip(size_t count) { words_ = words_.subspan(count); }

  void Fail(std::unexpected<std::string> failure) {
    if (error_.empty()) error_ = std::move(failure.error());
  }

  void Reject(const std::string& reason) {
    Fail(Failure("Bad arguments for " + base::ToUpper(clause_) + ": " + reason));
  }

  bool Take(std::string_view lower) {
    if (!has_more() || !base::EqualsIgnoreCase(words_[0], lower)) return false;
    words_ = words_.subspan(1);
    return true;
  }

  std::string_view Word(size_t bytes_max = kMaxNameBytes) {
    if (words_.empty()) Reject("an argument is missing");
    if (!has_more()) return {};
    const std::string_view word = words_[0];
    words_ = words_.subspan(1);
    if (word.size() <= bytes_max) return word;
    Fail(Beyond(bytes_max, "bytes in an argument of " + base::ToUpper(clause_)));
    return {};
  }

  std::string Property() {
    std::string_view name = Word();
    if (name.starts_with('@')) name.remove_prefix(1);
    if (name.empty()) Reject("a property has no name");
    return std::string(name);
  }

  SortKey Key() {
    SortKey key{.property = Property()};
    key.descending = !Take("asc") && Take("desc");
    return key;
  }

  uint64_t Number() {
    const std::string_view word = Word();
    const std::optional<uint64_t> number = base::ParseNumber<uint64_t>(word);
    if (!number) Reject(Quoted(word) + " is not a count");
    return number.value_or(0);
  }

  // Takes a count and that many words.
  WordReader Counted() {
    const uint64_t count = Number();
    if (count > words_.size()) Reject("an argument is missing");
    if (count > 3 * kMaxProperties) Fail(Beyond(kMaxProperties, "properties"));
    const queries::Words counted = words_.first(error_.empty() ? count : 0);
    words_ = words_.subspan(counted.size());
    return {counted, clause_, error_};
  }

 private:
  queries::Words words_;
  std::string_view clause_;
  std::string& error_;
};

}  // namespace server::aggregation
