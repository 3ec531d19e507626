#include "server/families/search/queries/words.h"

#include <libstemmer.h>
#include <utf8proc.h>

#include <cassert>

#include "base/ascii.h"

namespace server::queries {
namespace {

// No language has longer words, and some stemmers take quadratic time.
constexpr size_t kStemmedBytesMax = 256;

// Appends the first character of `text` in lower case, and returns its size in `text`.
size_t AppendFolded(std::string_view text, std::string& out) {
  if (static_cast<unsigned char>(text[0]) < 0x80) {
    out += base::ToLower(text[0]);
    return 1;
  }
  utf8proc_int32_t code_point = 0;
  const utf8proc_ssize_t size =
      utf8proc_iterate(reinterpret_cast<const utf8proc_uint8_t*>(text.data()),
                       static_cast<utf8proc_ssize_t>(text.size()), &code_point);
  if (size <= 0) {
    out += text[0];
    return 1;
  }
  utf8proc_uint8_t lower[4];
  const utf8proc_ssize_t lower_size = utf8proc_encode_char(utf8proc_tolower(code_point), lower);
  out.append(reinterpret_cast<const char*>(lower), static_cast<size_t>(lower_size));
  return static_cast<size_t>(size);
}

}  // namespace

std::string Unescape(std::string_view text) {
  std::string plain;
  for (; !text.empty(); text.remove_prefix(1)) {
    if (StartsWithEscape(text)) text.remove_prefix(1);
    plain += text[0];
  }
  return plain;
}

std::string FoldCase(std::string_view text) {
  unsigned bits = 0;
  for (const char c : text) bits |= static_cast<unsigned char>(c);
  if (bits < 0x80) return base::ToLower(text);

  std::string folded;
  folded.reserve(text.size());
  while (!text.empty()) text.remove_prefix(AppendFolded(text, folded));
  return folded;
}

void SplitWords(std::string_view text, base::FunctionRef<void(std::string_view word)> visit) {
  LocateWords(text, [visit](std::string_view word, size_t, size_t) { visit(word); });
}

void LocateWords(std::string_view text,
                 base::FunctionRef<void(std::string_view word, size_t begin, size_t end)> visit) {
  const size_t size = text.size();
  size_t begin = 0;
  std::string word;
  while (!text.empty()) {
    if (text[0] == '\\') {
      text.remove_prefix(1);
      if (!text.empty()) text.remove_prefix(AppendFolded(text, word));
    } else if (IsWordByte(text[0])) {
      text.remove_prefix(AppendFolded(text, word));
    } else {
      if (!word.empty()) visit(word, begin, size - text.size());
      text.remove_prefix(1);
      begin = size - text.size();
      word.clear();
    }
  }
  if (!word.empty()) visit(word, begin, size);
}

bool Stemmer::Knows(const std::string& language) {
  for (const char** name = sb_stemmer_list(); *name != nullptr; ++name) {
    if (language == *name) return true;
  }
  return false;
}

Stemmer::Stemmer(const std::string& language)
    : stemmer_(sb_stemmer_new(language.c_str(), "UTF_8"), sb_stemmer_delete) {
  assert(stemmer_ != nullptr);
}

std::string_view Stemmer::Stem(std::string_view word) {
  if (word.empty()) return {};
  if (word.size() > kStemmedBytesMax) return long_word_ = word;
  const sb_symbol* const stem =
      sb_stemmer_stem(stemmer_.get(), reinterpret_cast<const sb_symbol*>(word.data()),
                      static_cast<int>(word.size()));
  assert(stem != nullptr);  // It fails only for lack of memory.
  return {reinterpret_cast<const char*>(stem),
          static_cast<size_t>(sb_stemmer_length(stemmer_.get()))};
}

}  // namespace server::queries
