#include "server/families/json/target.h"

#include <algorithm>
#include <utility>

#include "server/call/errors.h"
#include "server/call/numbers.h"

namespace server::json {
namespace {

// What a path with many matches may add to a reply or a document, beyond its input.
constexpr size_t kMaxAmplificationBytes = size_t{64} << 20;

}  // namespace

std::string_view KindName(Kind kind) {
  static constexpr std::string_view kNames[] = {"null",   "boolean", "integer", "number",
                                                "string", "array",   "object"};
  return kNames[static_cast<size_t>(kind)];
}

std::string NoSuchPath(std::string_view path, std::string_view or_else) {
  return std::string("ERR Path '").append(path).append("' does not exist").append(or_else);
}

std::string WrongKind(Kind expected, Node found) {
  return std::string("WRONGTYPE wrong type of path value - expected ")
      .append(KindName(expected))
      .append(" but found ")
      .append(KindName(found.kind()));
}

std::string_view PathArgument(const Call& call, size_t index) {
  return index < call.args.size() ? call.args[index] : ".";
}

std::optional<Path> ParsePathOrReply(Call& call, std::string_view text) {
  Path path = ParsePath(text);
  if (path.error.empty()) return path;
  call.reply.Error(path.error);
  return std::nullopt;
}

std::optional<Parsed> ParseTextOrReply(Call& call, std::string_view text) {
  Parsed parsed = ParseText(text);
  if (parsed.error.empty()) return parsed;
  call.reply.Error(parsed.error);
  return std::nullopt;
}

std::optional<int64_t> ParseIntegerOrReply(Call& call, std::string_view text) {
  const std::optional<int64_t> integer = commands::ParseInteger(text);
  if (!integer) call.reply.Error(commands::kNotAnInteger);
  return integer;
}

// A stored byte takes up to six in text.
size_t MaxReplyBytes(size_t document_bytes) { return kMaxAmplificationBytes + 8 * document_bytes; }

Target::Target(Call& call, std::string_view key, size_t input_bytes)
    : call_(call), key_(call.Hash(key)), item_(call.Find(key_)), input_bytes_(input_bytes) {
  if (item_ == nullptr) return;
  if (item_->type() != storage::Type::kFamily || &item_->family().type() != &Document::kType) {
    Fail(commands::kWrongType);
    return;
  }
  document_ = static_cast<Document*>(&item_->family());
  if (!call.applying()) budget_ = Budget(Budget::StepsFor(document_->memory_bytes() + input_bytes));
}

bool Target::Open(std::string_view path_text) {
  const Path path = ParsePath(path_text);
  Fail(path.error);
  budget_.Spend(path.compile_steps);
  Evaluate(path);
  if (failed()) call_.reply.Error(error());
  return !failed();
}

bool Target::OpenExisting(std::string_view path_text) {
  if (!Open(path_text)) return false;
  if (document_ == nullptr) call_.reply.Error(kNoDocument);
  return document_ != nullptr;
}

void Target::Evaluate(const Path& path) {
  legacy_ = path.legacy;
  if (document_ != nullptr && !failed()) {
    selection_ = Select(path.segments, document_->root(), budget_);
  }
}

Address Target::AddressOf(const Match& match) const {
  const std::span<const uint32_t> address = selection_.AddressOf(match);
  return {address.begin(), address.end()};
}

void Target::Fail(std::string_view error) {
  if (!failed()) error_ = error;
}

std::string_view Target::error() const {
  return error_.empty() && budget_.exhausted() ? kTooMuchWork : std::string_view(error_);
}

void Target::Replace(Address address, std::string_view bytes, size_t depth) {
  Add({.address = std::move(address)}, bytes, depth);
}

void Target::Splice(Address container, uint32_t position, uint32_t removed, std::string_view bytes,
                    size_t depth) {
  container.push_back(position);
  Add({.address = std::move(container), .splices = true, .removed = removed}, bytes, depth);
}

void Target::Add(Edit edit, std::string_view bytes, size_t depth) {
  if (edit.address.size() + depth > kMaxDepth) Fail(kTooDeep);
  added_bytes_ += bytes.size();
  if (!call_.applying() && !bytes.empty()) {
    const size_t present = document_->memory_bytes();
    if ((edit.address.empty() ? 0 : present) + added_bytes_ > kMaxDocumentBytes) Fail(kTooLarge);
    if (added_bytes_ > kMaxAmplificationBytes + present + input_bytes_) {
      Fail(commands::kTooMuchAtOnce);
    }
  }
  if (failed()) return;
  edit.bytes = bytes;
  edits_.push_back(std::move(edit));
}

// An edit shifts only the addresses after its own, so they are applied from the last to the first.
void Target::Apply(std::string_view event) {
  if (edits_.size() > 1) {
    std::stable_sort(edits_.begin(), edits_.end(),
                     [](const Edit& a, const Edit& b) { return a.address > b.address; });
  }
  {
    const Change change(call_, item_, key_);
    for (size_t i = 0; i < edits_.size(); ++i) {
      if (i == 0 || edits_[i].address != edits_[i - 1].address) document_->Apply(edits_[i]);
    }
  }
  call_.Notify(KeyEvent::kModule, event, key_.key);
}

bool Target::Commit(std::string_view event) {
  if (failed()) {
    call_.reply.Error(error());
    return false;
  }
  if (!has_edits()) return true;
  Apply(event);
  call_.LogAsIs();
  return true;
}

}  // namespace server::json
