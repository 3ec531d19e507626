#include "server/families/json/text_stream.h"

#include <optional>
#include <utility>

namespace server::json {
namespace {

constexpr size_t kTextPieceBytes = 32 << 10;

bool Opens(char c) { return c == '[' || c == '{'; }
bool Closes(char c) { return c == ']' || c == '}'; }
char ClosingOf(char opening) { return opening == '[' ? ']' : '}'; }

// Cuts the children of a large container into batches, and lets ParseText check and pack each. A
// child that is itself a large container is added empty, and then filled in the same way.
class PieceParser {
 public:
  PieceParser(base::FunctionRef<std::string_view()> next_piece, size_t batch_bytes)
      : next_piece_(next_piece), batch_bytes_(batch_bytes) {}

  std::unique_ptr<Document> Parse() {
    if (!SkipSpace()) return nullptr;
    const char first = buffer_[0];
    const bool is_large = Opens(first) && Has(batch_bytes_);
    if (!is_large) Has(SIZE_MAX);
    const Parsed root =
        is_large ? ParseText(std::string{first, ClosingOf(first)}) : ParseText(buffer_);
    if (!root.error.empty()) return nullptr;
    document_ = std::make_unique<Document>(root.node());
    if (is_large && (!ReadChildren(TakeToken()) || SkipSpace())) return nullptr;
    return std::move(document_);
  }

 private:
  // Reads until the buffer has a byte at `offset`. Returns false if the text ends before.
  bool Has(size_t offset) {
    while (offset >= buffer_.size() && !ended_) {
      if (piece_.empty()) piece_ = next_piece_();
      ended_ = piece_.empty();
      const std::string_view taken = piece_.substr(0, kTextPieceBytes);
      buffer_ += taken;
      piece_.remove_prefix(taken.size());
    }
    return offset < buffer_.size();
  }

  bool SkipSpace() {  // False at the end.
    while (Has(0)) {
      if (!buffer_.erase(0, buffer_.find_first_not_of(" \t\r\n")).empty()) return true;
    }
    return false;
  }

  char TakeToken() {
    const char token = SkipSpace() ? buffer_[0] : '\0';
    buffer_.erase(0, 1);
    return token;
  }

  // Finds the container's end, a comma between its children, or the bracket of a large child.
  std::optional<size_t> FindEndOfBatch() {
    std::optional<size_t> comma;
    size_t child = 0;
    size_t depth = 0;
    for (size_t at = 0; Has(at); ++at) {
      const char c = buffer_[at];
      if (c == '"') {
        for (++at; Has(at) && buffer_[at] != '"';) at += buffer_[at] == '\\' ? 2u : 1u;
      }
      if (Opens(c) && depth++ == 0) child = at;
      if (Closes(c) && depth-- == 0) return at;
      if (c == ',' && depth == 0) comma = at;
      if (at >= batch_bytes_ && (comma || depth > 0)) return comma.value_or(child);
    }
    return std::nullopt;
  }

  // Fills the container at address_, and takes its closing bracket.
  bool ReadChildren(char opening) {
    for (bool is_first = true;; is_first = false) {
      const std::optional<size_t> end = FindEndOfBatch();
      if (!end) return false;
      char token = buffer_[*end];
      std::string text(1, opening);
      text.append(buffer_, 0, *end);
      buffer_.erase(0, *end + 1);
      if (Opens(token)) text.append({token, ClosingOf(token)});
      text.push_back(ClosingOf(opening));
      const Parsed batch = ParseText(text);
      if (!batch.error.empty() || address_.size() + batch.depth > kMaxDepth) return false;
      if (batch.node().entries().empty()) return is_first && token == ClosingOf(opening);
      const uint32_t position = Store(batch.node());
      if (Opens(token)) {
        address_.push_back(position);
        if (!ReadChildren(token)) return false;
        address_.pop_back();
        token = TakeToken();
      }
      if (token != ',') return token == ClosingOf(opening);
    }
  }

  // If the batch has a single child, it returns that child's position.
  uint32_t Store(Node batch) {
    Node container = document_->root();
    for (const uint32_t position : address_) container = container.At(position);
    std::vector<Edit> edits = {{.address = address_, .splices = true}};
    edits[0].address.push_back(container.CountChildren());
    for (Cursor child(batch); child.Next();) {
      if (const auto old =
              batch.kind() == Kind::kObject ? container.Find(child.name()) : std::nullopt) {
        edits.push_back({.address = address_, .bytes = std::string(child.value().bytes())});
        edits.back().address.push_back(old->position);
      } else {
        edits[0].bytes += child.entry();
      }
    }
    for (const Edit& edit : edits) {
      if (!edit.bytes.empty()) document_->Apply(edit);
    }
    return edits.back().address.back();
  }

  base::FunctionRef<std::string_view()> next_piece_;
  size_t batch_bytes_;
  std::string_view piece_;
  bool ended_ = false;
  std::string buffer_;
  Address address_;
  std::unique_ptr<Document> document_;
};

}  // namespace

std::unique_ptr<Document> ParseTextPieces(base::FunctionRef<std::string_view()> next_piece,
                                          size_t batch_bytes) {
  return PieceParser(next_piece, batch_bytes).Parse();
}

std::string_view TextWalk::Next(ReadBlock read) {
  text_.clear();
  while (!done() && text_.size() < kTextPieceBytes) {
    Level& level = levels_.back();
    if (level.offset < level.entries.size()) {
      PrintEntry();
    } else if (level.next != kNoBlock) {
      level.entries.clear();
      level.offset = 0;
      level.next = read({level.next, level.named, levels_.size() - 1}, level.entries);
    } else {
      if (levels_.size() > 1) printer_.Close(level.named ? '}' : ']');
      levels_.pop_back();
    }
  }
  return text_;
}

void TextWalk::PrintEntry() {
  Level& level = levels_.back();
  Cursor entry(std::string_view(level.entries).substr(level.offset), level.named);
  entry.Next();
  if (name_bytes_printed_ + string_bytes_printed_ == 0) printer_.Element();
  if (level.named && name_bytes_printed_ <= entry.name().size()) {
    if (!PrintPart(entry.name(), name_bytes_printed_)) return;
    text_.push_back(':');
  }
  const Node node = entry.value();
  if (node.kind() == Kind::kString && !PrintPart(node.string(), string_bytes_printed_)) return;
  name_bytes_printed_ = string_bytes_printed_ = 0;
  level.offset += entry.entry().size();
  if (node.kind() == Kind::kString) return;
  if (!node.is_container()) return printer_.Print(node);
  const bool named = node.kind() == Kind::kObject;
  printer_.Open(named ? '{' : '[');
  levels_.push_back({.entries = std::string(node.large_id() ? "" : node.entries()),
                     .next = node.large_id().value_or(kNoBlock),
                     .named = named});
}

// Returns true after the closing quote.
bool TextWalk::PrintPart(std::string_view string, size_t& printed_bytes) {
  if (printed_bytes == 0) text_.push_back('"');
  const std::string_view part = string.substr(printed_bytes, kTextPieceBytes);
  printer_.PrintUnquoted(part);
  printed_bytes += part.size();
  if (printed_bytes < string.size()) return false;
  text_.push_back('"');
  ++printed_bytes;
  return true;
}

}  // namespace server::json
