#include "tools/copier/staged_restore.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "base/system_random.h"
#include "storage/keyspace/value_builder.h"
#include "tools/copier/payloads.h"
#include "tools/copier/servers.h"

namespace copier {
namespace {

class PieceSender {
 public:
  PieceSender(Target& target, const Command& restore) : target_(target), restore_(restore) {}

  // Returns the reply of RESTORE.FINISH, which is 0 if the target has lost the pieces.
  Result<Reply> Send(const storage::Item& item) {
    constexpr size_t kPieceBytes = 128 << 10;
    const std::string id = std::to_string(base::RandomBits() >> 1);
    const std::string size = std::to_string(storage::EncodedSizeIfKnown(item));
    uint64_t offset = 0;
    uint64_t cursor = 0;
    std::string bytes;
    do {
      cursor = storage::EncodeValuePart(item, cursor, bytes);
      std::string_view rest = bytes;
      while (rest.size() >= (cursor == 0 ? 1 : kPieceBytes)) {
        const std::string piece(rest.substr(0, kPieceBytes));
        Result<Reply> reply = SendPiece({id, std::to_string(offset), size, piece});
        if (!reply || reply->is_error()) return reply;
        rest.remove_prefix(piece.size());
        offset += piece.size();
        if (std::cmp_not_equal(reply->integer, offset)) return Reply{.type = Reply::Type::kInteger};
      }
      bytes.erase(0, bytes.size() - rest.size());
    } while (cursor != 0);
    return Ask("restore.finish", {id, std::to_string(offset)});
  }

 private:
  // The old value stays until the new one is complete, unless the target cannot hold both.
  Result<Reply> SendPiece(const Words& arguments) {
    constexpr int kPauseMs = 100;
    // The target frees a large value in the background, and a refusal may also be brief.
    constexpr int kPausesMax = 100;
    for (int pauses = 0;; ++pauses) {
      Result<Reply> reply = Ask("restore.piece", arguments);
      if (!reply || !reply->text.starts_with("OOM") || pauses == kPausesMax) return reply;
      if (!std::exchange(has_unlinked_, true)) {
        const Result<Reply> deleted = Ask("unlink", {});
        if (!deleted || deleted->is_error()) return reply;
      }
      SleepMs(kPauseMs);
    }
  }

  Result<Reply> Ask(std::string name, const Words& arguments) {
    const KeyCommand command{restore_.database,
                             OnKey(restore_.keys[0], std::move(name), arguments).words};
    Result<std::vector<Reply>> replies = target_.Run({command});
    if (!replies) return std::unexpected(replies.error());
    return std::move(replies->front());
  }

  Target& target_;
  const Command& restore_;
  bool has_unlinked_ = false;
};

}  // namespace

bool IsLargePayload(std::string_view payload) {
  if (payload.size() >= kStagedPayloadBytesMin) return true;
  if (payload.size() < kLargePayloadBytesMin) return false;
  const storage::ItemPtr item = DecodePayload(payload);
  return item && item->memory_bytes() >= kStagedMemoryBytesMin;
}

bool IsLargeRestore(const Command& command) {
  const Words& words = command.words;
  const auto has = [&words](std::string_view option) {
    return std::any_of(words.begin() + 4, words.end(), [option](const std::string& word) {
      return base::EqualsIgnoreCase(word, option);
    });
  };
  return words.size() >= 6 && base::EqualsIgnoreCase(words[0], "restore") && has("replace") &&
         has("absttl") && IsLargePayload(words[3]);
}

Result<Reply> RestoreInPieces(Target& target, const Command& command) {
  constexpr int kStartsMax = 10;
  PieceSender sender(target, command);
  const std::optional<int64_t> deadline_ms = base::ParseNumber<int64_t>(command.words[2]);
  const storage::ItemPtr item =
      deadline_ms ? DecodePayload(command.words[3], *deadline_ms) : nullptr;
  if (!item) return ErrorReply("ERR Bad data format");
  for (int start = 0; start < kStartsMax; ++start) {
    Result<Reply> reply = sender.Send(*item);
    if (!reply || reply->is_error()) return reply;
    if (reply->integer == 1) return Reply{.type = Reply::Type::kString, .text = "OK"};
  }
  return ErrorReply("ERR the pieces of this value were lost again and again");
}

}  // namespace copier
