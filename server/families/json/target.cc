#include "server/families/json/target.h"

#include <algorithm>
#include <utility>

#include "server/call/errors.h"
#include "server/call/numbers.h"

namespace server::json {
namespace {

// What a path with many matches may add to a reply or a document, beyond its input.
constexpr size_t kMaxAmplificationBytes = size_t{64} << 20;

size_t MaxDepthFor(const Call& call) { return call.applying() ? kMaxDepth : kMaxWrittenDepth; }

// Returns a path that selects exactly the node at the address.
std::string PathTo(Node node, std::span<const uint32_t> address) {
  std::string path = "$";
  for (const uint32_t position : address) {
    Cursor child(node, position);
    child.Next();
    if (node.kind() == Kind::kArray) {
      path.append("[").append(std::to_string(position)).append("]");
    } else {
      path.append("[\"");
      for (const char c : child.name()) path.append(c == '"' || c == '\\' ? "\\" : "").push_back(c);
      path.append("\"]");
    }
    node = child.value();
  }
  return path;
}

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
  return call.reply.Fail(path.error);
}

std::optional<Parsed> ParseTextOrReply(Call& call, std::string_view text) {
  if (call.applying() && text.starts_with(kByteOrderMark))
    text.remove_prefix(kByteOrderMark.size());
  if (!call.MayUse(BytesToParse(text))) return std::nullopt;
  Parsed parsed = ParseText(text);
  if (parsed.depth > MaxDepthFor(call)) parsed.error = kTooDeep;
  if (parsed.error.empty()) return parsed;
  return call.reply.Fail(parsed.error);
}

std::optional<int64_t> ParseIntegerOrReply(Call& call, std::string_view text) {
  const std::optional<int64_t> integer = commands::ParseInteger(text);
  if (!integer) call.reply.Error(commands::kNotAnInteger);
  return integer;
}

std::string_view ErrorOfOverflow(const Printer& printer) {
  return printer.lacks_memory() ? commands::kNoMemoryForCommand : kReplyTooLarge;
}

// A stored byte takes up to six in text.
size_t MaxReplyBytes(size_t document_bytes) { return kMaxAmplificationBytes + 8 * document_bytes; }

Target::Target(Call& call, std::string_view key, size_t input_bytes, size_t granted_bytes)
    : call_(call),
      key_(call.Hash(key)),
      item_(call.Find(key_)),
      input_bytes_(input_bytes),
      budget_(Budget::kUnlimited, Allowance(call.memory(), granted_bytes)) {
  if (item_ == nullptr) return;
  if (item_->type() != storage::Type::kFamily || &item_->family().type() != &Document::kType) {
    Fail(commands::kWrongType);
    return;
  }
  document_ = static_cast<Document*>(&item_->family());
  if (!call.applying())
    budget_ = Budget(Budget::StepsFor(document_->memory_bytes() + input_bytes),
                     Allowance(call.memory(), granted_bytes));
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
  // Only 0.2.0 has logged patterns, and its classes knew only ASCII. A master's commands are
  // applied too, but with a runner.
  const bool is_replay = call_.applying() && call_.runner() == nullptr;
  pins_matches_ = !path.is_portable && !is_replay;
  if (document_ != nullptr && !failed()) {
    selection_ = Select(path.segments, document_->root(), budget_,
                        is_replay ? Alphabet::kAscii : Alphabet::kUnicode);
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
  if (error_.empty() && budget_.lacks_memory()) return commands::kNoMemoryForCommand;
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

// A scalar adds no level, so all values of the deepest stored document can still be changed.
void Target::CheckDepth(size_t outer_levels, size_t depth) {
  if (depth != 0 && outer_levels + depth > MaxDepthFor(call_)) Fail(kTooDeep);
}

// The bytes are in an edit, in the entries that are cut into blocks, and in the blocks.
void Target::PlanToStore(size_t bytes) {
  added_bytes_ += bytes;
  budget_.Use(3 * bytes);
}

void Target::Add(Edit edit, std::string_view bytes, size_t depth) {
  CheckDepth(edit.address.size(), depth);
  PlanToStore(bytes.size());
  if (!call_.applying() && !bytes.empty()) {
    const size_t present = document_->memory_bytes();
    if ((edit.address.empty() ? 0 : present) + added_bytes_ > kMaxDocumentBytes) Fail(kTooLarge);
    if (added_bytes_ > kMaxAmplificationBytes + present + input_bytes_) {
      Fail(commands::kTooMuchAtOnce);
    }
  }
  if (failed()) return;
  const size_t edit_bytes = sizeof(Edit) + sizeof(uint32_t) * edit.address.size();
  budget_.Use(2 * edit_bytes);  // Sorting takes a second copy.
  if (call_.memory().may_refuse() && call_.keyspace().has_undo_log())
    budget_.Use(2 * (edit_bytes + document_->BytesRemovedBy(edit)));
  if (failed()) return;
  edit.bytes = bytes;
  edits_.push_back(std::move(edit));
}

void Target::AddEffect(const Match& match, std::string result, size_t command_bytes) {
  std::string path = PathTo(document_->root(), selection_.AddressOf(match));
  budget_.Spend(path.size() + 32 * size_t{match.depth});
  effect_bytes_ += command_bytes + LoggedBytes(path) + LoggedBytes(result);
  if (effect_bytes_ > call_.LogBytesLeft() || path.size() > kMaxPathBytes)
    Fail(commands::kTooMuchAtOnce);
  budget_.Use(sizeof(Effect) + command_bytes + 2 * (path.size() + result.size()));
  effects_.push_back({std::move(path), std::move(result)});
}

void Target::PlanResult(const Match& match, Node result) {
  AddEffect(match, ToText(result), LoggedBytes("json.set") + LoggedBytes(key_.key));
}

// Like the edits, the effects go from the last address to the first.
size_t Target::PlanLog(std::span<const std::string_view> command) {
  size_t bytes = 0;
  for (const std::string_view word : command) bytes += LoggedBytes(word);
  if (bytes > call_.LogBytesLeft()) Fail(commands::kTooMuchAtOnce);
  if (!pins_matches_ || !has_edits()) return bytes;

  const auto follows = [this](const Match& a, const Match& b) {
    return std::ranges::lexicographical_compare(selection_.AddressOf(b), selection_.AddressOf(a));
  };
  std::vector<Match>& all = selection_.matches;
  std::sort(all.begin(), all.end(), follows);
  for (size_t i = 0; i < all.size() && !failed(); ++i) {
    if (i == 0 || follows(all[i - 1], all[i]))
      AddEffect(all[i], {}, bytes - LoggedBytes(command[2]));
  }
  return effect_bytes_;
}

void Target::Log(std::span<const std::string_view> command) {
  if (effects_.empty()) return call_.LogEffect(command);
  std::vector<std::string_view> words(command.begin(), command.end());
  for (const Effect& effect : effects_) {
    words[2] = effect.path;
    effect.result.empty() ? call_.LogEffect(words)
                          : call_.LogEffect({"json.set", key_.key, effect.path, effect.result});
  }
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
  if (pins_matches_ && has_edits() && effects_.empty()) PlanLog(call_.args);
  if (failed()) {
    call_.reply.Error(error());
    return false;
  }
  if (!call_.MayStore(added_bytes_)) return false;
  if (!has_edits()) return true;
  Apply(event);
  effects_.empty() ? call_.LogAsIs() : Log(call_.args);
  return true;
}

}  // namespace server::json
