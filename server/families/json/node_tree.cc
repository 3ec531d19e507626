#include "server/families/json/node_tree.h"

#include <cmath>
#include <string>
#include <vector>

#include "server/families/json/text_stream.h"

namespace server::json {
namespace {

// A node is one of these numbers, and then its content.
enum class TreeNode : uint64_t {
  kNull = 0x1,
  kString = 0x2,
  kDouble = 0x4,
  kInteger = 0x8,
  kBoolean = 0x10,  // The string "1" or "0".
  kObject = 0x20,   // count | members
  kArray = 0x40,    // count | nodes
  kMember = 0x80,   // name | node
};

// Prints the tree in pieces, so that the parser of text builds the document and checks it.
class TreeText {
 public:
  explicit TreeText(storage::rdb::ModuleReader& in) : in_(in) {}

  std::string_view Next() {
    text_.clear();
    while (ok() && !levels_.empty() && text_.size() < storage::rdb::Reader::kPieceBytes) Step();
    return text_;
  }
  bool ok() const { return ok_ && in_.ok(); }

 private:
  struct Level {
    uint64_t left;
    bool named;
  };

  void Step() {
    if (in_string_) return ContinueString();
    Level& level = levels_.back();
    if (level.left == 0) {
      if (levels_.size() > 1) printer_.Close(level.named ? '}' : ']');
      return levels_.pop_back();
    }
    --level.left;
    if (level.named) ok_ &= TreeNode{in_.Unsigned()} == TreeNode::kMember;
    level.named ? printer_.Member(in_.String()) : printer_.Element();
    BeginNode(TreeNode{in_.Unsigned()});
  }

  void ContinueString() {
    const std::string_view piece = in_.StringBytes();
    printer_.PrintUnquoted(piece);
    in_string_ = !piece.empty();
    if (!in_string_) text_ += '"';
  }

  void BeginNode(TreeNode node) {
    if (node == TreeNode::kNull) {
      text_ += "null";
    } else if (node == TreeNode::kBoolean) {
      text_ += in_.String() == "1" ? "true" : "false";
    } else if (node == TreeNode::kInteger) {
      text_ += std::to_string(in_.Signed());
    } else if (node == TreeNode::kDouble) {
      PrintNumber(in_.Double());
    } else if (node == TreeNode::kString) {
      in_.BeginString();
      in_string_ = true;
      text_ += '"';
    } else {
      const bool named = node == TreeNode::kObject;
      ok_ &= (named || node == TreeNode::kArray) && levels_.size() <= kMaxDepth;
      printer_.Open(named ? '{' : '[');
      levels_.push_back({in_.Unsigned(), named});
    }
  }

  void PrintNumber(double number) {
    ok_ &= std::isfinite(number);
    if (!ok_) return;
    std::string packed;
    PackDouble(number, packed);
    printer_.Print(Node(packed.data()));
  }

  storage::rdb::ModuleReader& in_;
  std::vector<Level> levels_ = {{1, false}};  // The first has only the root.
  bool in_string_ = false;
  bool ok_ = true;
  std::string text_;
  Printer printer_{text_, {}, SIZE_MAX, base::kUnlimitedMemory};
};

}  // namespace

std::unique_ptr<Document> ParseNodeTree(storage::rdb::ModuleReader& in) {
  TreeText text(in);
  auto document = ParseTextPieces([&] { return text.Next(); });
  return text.ok() ? std::move(document) : nullptr;
}

}  // namespace server::json
