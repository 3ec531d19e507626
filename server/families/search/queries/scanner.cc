#include "server/families/search/queries/scanner.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "server/families/search/queries/arguments.h"
#include "server/families/search/queries/limits.h"
#include "server/families/search/queries/words.h"

namespace server::queries {

Scanner::Scanner(const Schema& schema, const QueryText& text)
    : schema_(schema), text_(text.text), rest_(text.text) {
  if (text_.size() > kQueryBytesMax) Fail(TooMany("bytes in the query", kQueryBytesMax));
  if (text.parameters.size() > kParametersMax) Fail(TooMany("parameters", kParametersMax));
  for (const Parameter& parameter : text.parameters) {
    if (failed()) return;
    if (!parameters_.emplace(parameter.name, parameter.value).second) {
      Fail("ERR Duplicate parameter " + Quoted(parameter.name));
    }
  }
}

void Scanner::Fail(std::string error) {
  if (!failed()) error_ = std::move(error);
  rest_ = {};
}

// Libraries expect this text at the start of the reply, without an error code.
void Scanner::FailSyntax() {
  Fail("Syntax error at offset " + std::to_string(text_.size() - rest_.size()) + " near " +
       (rest_.empty() ? "the end" : Quoted(rest_)));
}

void Scanner::CountClause() {
  if (++clauses_ > kClausesMax) Fail(TooMany("clauses in the query", kClausesMax));
}

void Scanner::CountTerm() {
  if (++terms_ > kTermsMax) Fail(TooMany("terms in the query", kTermsMax));
}

void Scanner::SkipBlanks() {
  while (!rest_.empty() && IsBlank(rest_[0])) Skip(1);
}

bool Scanner::TakeAdjacent(char c) {
  if (!rest_.starts_with(c)) return false;
  Skip(1);
  return true;
}

bool Scanner::Sees(std::string_view symbol) {
  SkipBlanks();
  return rest_.starts_with(symbol);
}

bool Scanner::Take(std::string_view symbol) {
  if (!Sees(symbol)) return false;
  Skip(symbol.size());
  return true;
}

void Scanner::Expect(std::string_view symbol) {
  if (!Take(symbol)) FailSyntax();
}

bool Scanner::TakeKeyword(std::string_view lower) {
  SkipBlanks();
  if (!base::EqualsIgnoreCase(rest_.substr(0, lower.size()), lower)) return false;
  if (rest_.size() > lower.size() && IsWordByte(rest_[lower.size()])) return false;
  Skip(lower.size());
  return true;
}

bool Scanner::SeesArrow(char bracket) {
  if (!Sees("=>")) return false;
  const auto next = std::find_if_not(rest_.begin() + 2, rest_.end(), IsBlank);
  return next != rest_.end() && *next == bracket;
}

std::string Scanner::Until(std::string_view delimiters) {
  std::string token;
  while (!rest_.empty() && !IsBlank(rest_[0]) &&
         delimiters.find(rest_[0]) == std::string_view::npos) {
    if (rest_[0] == '\\' && rest_.size() > 1) Skip(1);
    token += rest_[0];
    Skip(1);
  }
  if (token.empty()) FailSyntax();
  return token;
}

std::string Scanner::Name() {
  SkipBlanks();
  return Until(":|<>=!()[]{}");
}

std::string Scanner::Value() {
  if (Take("$")) return std::string(Substitute());
  return Until(",;|=()[]{}");
}

std::string Scanner::Word() {
  std::string word;
  while (!rest_.empty() && (IsWordByte(rest_[0]) || rest_[0] == '\\')) {
    if (TakeAdjacent('\\') && rest_.empty()) break;
    word += rest_[0];
    Skip(1);
  }
  if (word.empty()) FailSyntax();
  return word;
}

std::string_view Scanner::Substitute() {
  const std::string name = Word();
  const auto found = parameters_.find(name);
  if (found == parameters_.end()) {
    Fail("ERR No such parameter " + Quoted(name));
    return {};
  }
  substituted_bytes_ += found->second.size();
  if (substituted_bytes_ <= kSubstitutedBytesMax) return found->second;
  Fail(TooMany("bytes of parameters in the query", kSubstitutedBytesMax));
  return {};
}

size_t Scanner::ClosingQuote() const {
  if (!rest_.starts_with('"') && !rest_.starts_with('\'')) return 0;
  for (size_t i = 1; i < rest_.size(); i += rest_[i] == '\\' ? 2 : 1) {
    if (rest_[i] == rest_[0]) return i;
  }
  return 0;
}

bool Scanner::SeesQuoted() const { return ClosingQuote() != 0; }

std::string_view Scanner::QuotedBytes() {
  const size_t end = ClosingQuote();
  if (end == 0) {
    FailSyntax();
    return {};
  }
  const std::string_view inner = rest_.substr(1, end - 1);
  Skip(end + 1);
  return inner;
}

const Field* Scanner::FindField(std::string_view name) {
  CountClause();
  const Field* const field = schema_.Find(name);
  if (field == nullptr) Fail("ERR Unknown field " + Quoted(name));
  return failed() ? nullptr : field;
}

bool Scanner::RequireType(const Field& field, FieldType type) {
  if (field.type == type) return true;
  Fail("ERR Expected a " + std::string(NameOf(type)) + " field, but " + Quoted(field.name) +
       " is " + std::string(NameOf(field.type)));
  return false;
}

}  // namespace server::queries
