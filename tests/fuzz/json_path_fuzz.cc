// libFuzzer target: the input is a path, a line feed and a document as JSON text or CBOR. Parsing
// and evaluation do no harm, the stored form reads like the flat one, and edits can be undone.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory_resource>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/families/json/cbor.h"
#include "server/families/json/document.h"
#include "server/families/json/path.h"
#include "server/families/json/text.h"
#include "server/families/json/text_stream.h"
#include "tests/fuzz/require.h"

namespace server::json {
namespace {

void RequireDecodable(const Document& document) {
  const storage::FamilyValuePtr copy = document.Clone();
  Require(ToText(static_cast<const Document&>(*copy).root()) == ToText(document.root()));
}

// In turn, a match is replaced by a string that needs a block, removed, or replaced by a number.
void RequireReversibleEdits(Document& document, const Selection& selection) {
  const std::string before = ToText(document.root());
  std::pmr::monotonic_buffer_resource arena;
  storage::Journal<storage::FamilyValue> journal(arena);
  document.set_journal(&journal);
  for (size_t i = std::min<size_t>(selection.matches.size(), 100); i > 0; --i) {
    const std::span<const uint32_t> address = selection.AddressOf(selection.matches[i - 1]);
    Edit edit = {.address = {address.begin(), address.end()}};
    const size_t turn = (i + before.size()) % 3;
    if (turn == 0) {
      PackString(std::string(kMaxPackedBytes, 'x'), edit.bytes);
    } else if (turn == 1 && !address.empty()) {
      edit.splices = true;
      edit.removed = 1;
    } else {
      PackInteger(0, edit.bytes);
    }
    document.Apply(edit);
  }
  document.set_journal(nullptr);
  RequireDecodable(document);
  journal.Undo(document);
  Require(ToText(document.root()) == before);
  RequireDecodable(document);
}

void Exercise(const Path& path, Node flat) {
  Document document(flat);
  const std::string text = ToText(flat);
  Require(ToText(document.root()) == text);
  const Parsed again = ParseText(text);
  Require(again.error.empty() && ToText(again.node()) == text);
  if (!path.error.empty()) return;

  Budget budget(200'000, server::json::Allowance(base::kUnlimitedMemory));
  Selection selection = Select(path.segments, document.root(), budget);
  const Selection expected = Select(path.segments, flat, budget);
  if (budget.exhausted()) return;
  Require(selection.positions == expected.positions);
  selection.KeepOutermost();
  RequireReversibleEdits(document, selection);
}

void Run(std::string_view input) {
  const std::string_view path = input.substr(0, input.find('\n'));
  input.remove_prefix(path.size() + (path.size() < input.size() ? 1 : 0));
  const Path compiled = ParsePath(path);
  const Parsed parsed = ParseText(input);
  if (parsed.error.empty()) Exercise(compiled, parsed.node());
  std::string_view rest = input;
  const auto pieced = ParseTextPieces([&] { return std::exchange(rest, {}); }, path.size());
  if (pieced != nullptr)
    Require(parsed.error.empty() && ToText(pieced->root()) == ToText(parsed.node()));
  rest = input;
  if (const auto cbor = ParseCborPieces([&] { return std::exchange(rest, {}); }, path.size())) {
    std::string flat;
    PackFlat(cbor->root(), flat);
    Exercise(compiled, Node(flat.data()));
  }

  // The same bytes as the head and the chunk of a checkpoint.
  const auto builder = Document::kType.build(path);
  if (builder == nullptr || (!input.empty() && !builder->Add(input))) return;
  const storage::FamilyValuePtr value = builder->Finish();
  if (value != nullptr) RequireDecodable(static_cast<const Document&>(*value));
}

}  // namespace
}  // namespace server::json

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  server::json::Run({reinterpret_cast<const char*>(data), size});
  return 0;
}
