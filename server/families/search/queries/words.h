// Turns text into the words that an index stores and a query looks for.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/function_ref.h"

struct sb_stemmer;

namespace server::queries {

// Words consist of letters, digits, underscores and all characters beyond ASCII.
constexpr bool IsWordByte(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         static_cast<unsigned char>(c) >= 0x80;
}

// In a tag or a parameter, a backslash before a letter or a digit is an ordinary character.
constexpr bool StartsWithEscape(std::string_view text) {
  return text.size() > 1 && text[0] == '\\' && (!IsWordByte(text[1]) || text[1] == '_');
}
std::string Unescape(std::string_view text);

// Converts to lower case by Unicode's rules. Bytes that are not UTF-8 stay as they are.
std::string FoldCase(std::string_view text);

// Splits at white space and punctuation that no backslash escapes, and folds the case.
void SplitWords(std::string_view text, base::FunctionRef<void(std::string_view word)> visit);
// The same, with the offsets of each word in the text.
void LocateWords(std::string_view text,
                 base::FunctionRef<void(std::string_view word, size_t begin, size_t end)> visit);

// One thread uses it at a time.
class Stemmer {
 public:
  static bool Knows(const std::string& language);

  explicit Stemmer(const std::string& language);  // It must be known.

  std::string_view Stem(std::string_view word);  // Valid until the next call.

 private:
  std::unique_ptr<sb_stemmer, void (*)(sb_stemmer*)> stemmer_;
  std::string long_word_;  // A word that is too long to have a stem.
};

}  // namespace server::queries
