// Reads the tokens of a query, substitutes its parameters and enforces its limits. It keeps the
// first error, and is at the end of the text from then on, so a parser need not check every step.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <unordered_map>

#include "server/families/search/queries/query.h"

namespace server::queries {

constexpr bool IsBlank(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

class Scanner {
 public:
  Scanner(const Schema& schema, const QueryText& text);  // Both must outlive it.

  std::string_view rest() const { return rest_; }
  bool failed() const { return !error_.empty(); }
  const std::string& error() const { return error_; }

  void Fail(std::string error);
  void FailSyntax();
  template <typename T>
  T Check(Result<T> result) {
    if (result) return std::move(*result);
    Fail(result.error());
    return T{};
  }
  void CountClause();
  void CountTerm();

  void Skip(size_t size) { rest_ = rest_.substr(size < rest_.size() ? size : rest_.size()); }
  void SkipBlanks();
  bool TakeAdjacent(char c);

  // These skip white space first.
  bool Sees(std::string_view symbol);
  bool Take(std::string_view symbol);
  void Expect(std::string_view symbol);
  bool TakeKeyword(std::string_view lower);
  bool SeesArrow(char bracket);  // `=>` and then the bracket.
  std::string Name();            // Of a field or an attribute.
  std::string Value();           // A number, a name or a parameter.

  // These read at the current position.
  std::string Word();              // Without the backslashes that escape.
  std::string_view Substitute();   // The value of the parameter whose name follows.
  bool SeesQuoted() const;         // A quote that is closed later.
  std::string_view QuotedBytes();  // What is between the quotes, with all backslashes.

  // Returns null and fails unless the schema has the field.
  const Field* FindField(std::string_view name);
  uint32_t IndexOf(const Field& field) const { return schema_.IndexOf(field); }
  bool RequireType(const Field& field, FieldType type);

 private:
  std::string Until(std::string_view delimiters);
  size_t ClosingQuote() const;

  const Schema& schema_;
  std::string_view text_;
  std::string_view rest_;
  std::unordered_map<std::string_view, std::string_view> parameters_;
  size_t clauses_ = 0;
  size_t terms_ = 0;
  size_t substituted_bytes_ = 0;
  std::string error_;
};

}  // namespace server::queries
