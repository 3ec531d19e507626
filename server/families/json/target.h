// What the handlers share: the nodes that a key and a path select, and the edits planned for them.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/call/call.h"
#include "server/families/json/document.h"
#include "server/families/json/path.h"
#include "server/families/json/text.h"

namespace server::json {

inline constexpr std::string_view kNoDocument =
    "ERR could not perform this operation on a key that doesn't exist";
inline constexpr std::string_view kTooMuchWork =
    "ERR the JSON path takes too much work or has too many matches";
inline constexpr std::string_view kTooLarge = "ERR a JSON document cannot exceed 512 MB";
inline constexpr std::string_view kReplyTooLarge = "ERR the reply would be too large";

std::string_view KindName(Kind kind);
std::string NoSuchPath(std::string_view path, std::string_view or_else = {});
std::string WrongKind(Kind expected, Node found);

// Returns the path argument at `index`, or the legacy root if the command ends before it.
std::string_view PathArgument(const Call& call, size_t index);

// These reply with an error if they return nothing.
std::optional<Path> ParsePathOrReply(Call& call, std::string_view text);
std::optional<Parsed> ParseTextOrReply(Call& call, std::string_view text);
std::optional<int64_t> ParseIntegerOrReply(Call& call, std::string_view text);

std::string_view ErrorOfOverflow(const Printer& printer);

// How much a command on a document may reply.
size_t MaxReplyBytes(size_t document_bytes);

// A document, the matches of a path in it, and the edits that a command plans. Nothing changes
// before Commit, so a command that fails at its last match has had no effect.
//
// Limits that depend on memory apply on the leader only, since replicas differ in their layout.
//
// The log gets the command as it came, unless a replica could then reach another result. In that
// case the log gets an effect for each match, with a path of only names and indexes.
class Target {
 public:
  // `input_bytes` is the size of the values that the command brings.
  // `granted_bytes` is memory that the caller has asked for already.
  Target(Call& call, std::string_view key, size_t input_bytes = 0, size_t granted_bytes = 0);

  // These return false after replying with an error. Open accepts a missing key.
  bool Open(std::string_view path_text);
  bool OpenExisting(std::string_view path_text);
  // Replies nothing, and leaves a failure in error().
  void Evaluate(const Path& path);

  const storage::HashedKey& key() const { return key_; }
  const Document* document() const { return document_; }  // Null: absent.
  bool legacy() const { return legacy_; }
  Selection& selection() { return selection_; }
  const std::vector<Match>& matches() const { return selection_.matches; }
  Address AddressOf(const Match& match) const;
  Budget& budget() { return budget_; }

  void Fail(std::string_view error);  // The first one counts.
  std::string_view error() const;     // Empty if all is well.
  bool failed() const { return !error().empty(); }

  // `depth` is that of the deepest value in `bytes`. Of two edits at one address, the first counts.
  void Replace(Address address, std::string_view bytes, size_t depth = 0);
  void Splice(Address container, uint32_t position, uint32_t removed, std::string_view bytes = {},
              size_t depth = 0);
  void PlanToStore(size_t bytes);  // Replace and Splice call it themselves.
  size_t added_bytes() const { return added_bytes_; }
  bool has_edits() const { return !edits_.empty(); }
  void CheckDepth(size_t outer_levels, size_t depth);  // Replace and Splice call it themselves.

  // Plans to log a JSON.SET instead of the command. Call it for all changed matches or for none.
  void PlanResult(const Match& match, Node result);
  // `command` has the path as its third word. PlanLog precedes Apply. It fails if the log has no
  // room, and returns the bytes that Log will need.
  size_t PlanLog(std::span<const std::string_view> command);
  void Log(std::span<const std::string_view> command);

  // Applies the edits and emits the event. It invalidates the matches.
  void Apply(std::string_view event);
  // Applies the edits and logs the command, or replies with the error and returns false.
  bool Commit(std::string_view event);

 private:
  struct Effect {
    std::string path;
    std::string result;  // Empty: the command is repeated with this path.
  };

  void Add(Edit edit, std::string_view bytes, size_t depth);
  void AddEffect(const Match& match, std::string result, size_t command_bytes);

  Call& call_;
  storage::HashedKey key_;
  storage::Item* item_;
  size_t input_bytes_;
  Document* document_ = nullptr;
  bool legacy_ = false;
  bool pins_matches_ = false;
  Budget budget_;
  Selection selection_;
  std::vector<Edit> edits_;
  size_t added_bytes_ = 0;
  std::vector<Effect> effects_;
  size_t effect_bytes_ = 0;
  std::string error_;
};

}  // namespace server::json
