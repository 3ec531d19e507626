// Converts between a document and its text, without holding the whole text.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "server/families/json/document.h"
#include "server/families/json/text.h"

namespace server::json {

// ToText in pieces. It copies one block for each open container, and points to no document.
class TextWalk {
 public:
  struct Request {
    uint32_t block;
    bool named;
    size_t depth;
  };
  // Fills the empty `entries`, and returns the block's successor. kFreeBlock makes the walk fail.
  using ReadBlock = base::FunctionRef<uint32_t(const Request& request, std::string& entries)>;

  explicit TextWalk(std::string_view root) { levels_.push_back({.entries = std::string(root)}); }
  TextWalk(const TextWalk&) = delete;
  TextWalk& operator=(const TextWalk&) = delete;

  std::string_view Next(ReadBlock read);  // The view is valid until the next call.
  bool done() const { return levels_.empty() || failed(); }
  bool failed() const { return !levels_.empty() && levels_.back().next == kFreeBlock; }

 private:
  struct Level {
    std::string entries;
    size_t offset = 0;
    uint32_t next = kNoBlock;
    bool named = false;
  };

  void PrintEntry();
  bool PrintPart(std::string_view string, size_t& printed_bytes);

  std::vector<Level> levels_;      // The first has only the root.
  size_t name_bytes_printed_ = 0;  // Of the current entry, with the closing quote.
  size_t string_bytes_printed_ = 0;
  std::string text_;
  Printer printer_{text_, {}, SIZE_MAX, base::kUnlimitedMemory};
};

// Accepts what ParseText accepts, and otherwise returns null. An empty piece ends the text.
std::unique_ptr<Document> ParseTextPieces(base::FunctionRef<std::string_view()> next_piece,
                                          size_t batch_bytes = 64 << 10);

}  // namespace server::json
