// Commands that a node sends to a leader, mostly as part of a session command. They are not in the
// command table, so no client can call them.
#pragma once

#include "server/call/call.h"
#include "server/call/command.h"

namespace server::commands {

void DatabasesInfo(Call& call);
void DescribeObject(Call& call);
void DigestValue(Call& call);
void AwaitKeys(Call& call);
void SweepTag(Call& call);
void ListUnreadable(Call& call);
void DeleteUnreadable(Call& call);
void UploadPiece(Call& call);
void UploadFinish(Call& call);
void UploadDrop(Call& call);
inline void RefuseStep(Call& call) { call.reply.Error("ERR A transaction step cannot be nested"); }
inline void ConfirmBarrier(Call& call) { call.reply.Ok(); }

inline constexpr Command kDatabasesInfo = {
    "databases.info", 1, kRead | kInternal, {}, DatabasesInfo, nullptr, "", "", ""};
inline constexpr Command kDescribeObject = {"debug.object",
                                            2,
                                            kRead | kNoTouch | kInternal,
                                            {1, 1, 1},
                                            DescribeObject,
                                            nullptr,
                                            "",
                                            "",
                                            ""};
inline constexpr Command kDigestValue = {
    "debug.digest-value", 2, kRead | kInternal, {1, 1, 1}, DigestValue, nullptr, "", "", ""};
// The steps of calls that have an encoding of their own. They need a row only for admission.
inline constexpr Command kWatchKey = {"watch", 2, 0, {1, 1, 1}, nullptr, nullptr, "", "", ""};
inline constexpr Command kShareScript = {"script", -1, 0, {}, nullptr, nullptr, "", "", ""};
inline constexpr Command kCountReplicas = {"wait", 1, 0, {}, nullptr, nullptr, "", "", ""};
// See BarrierCall.
inline constexpr Command kBarrier = {
    "calls.fence", 1, kMayWrite | kInternal, {}, ConfirmBarrier, nullptr, "", "", ""};

// keys.await kind (key detail)...  replies 1 once a key is ready. The kind is "list", "zset",
// "stream" with the last seen id as the detail, "group" with the group's name, or "reader" with a
// GroupReader. A reader is also ready if its consumer is missing or if it can claim an entry.
inline constexpr Command kAwaitKeys = {
    "keys.await", -4, kBlocking | kNoTouch | kInternal, {2, -1, 2}, AwaitKeys, nullptr, "", "", ""};

// Carries a SweepRequest, which is one step of CACHE.INVALIDATE.
inline constexpr Command kSweepTag = {
    "cache.sweep", 2, kWrite | kAllKeys | kInternal, {}, SweepTag, nullptr, "", "", ""};

// The steps of UNREADABLE. Their argument is the most keys to take.
inline constexpr Command kListUnreadable = {
    "unreadable.keys", 2, kRead | kAllKeys | kInternal, {}, ListUnreadable, nullptr, "", "", ""};
inline constexpr Command kDeleteUnreadable = {"unreadable.delete",
                                              2,
                                              kWrite | kAllKeys | kInternal,
                                              {},
                                              DeleteUnreadable,
                                              nullptr,
                                              "",
                                              "",
                                              ""};

// The steps of an Upload. The id tells the uploads of one key apart.
//   upload.piece   key id offset size bytes    works like RESTORE.PIECE.
//   upload.finish  key id size command...      runs the command, whose string is a placeholder.
//   upload.drop    key id
inline constexpr Flags kUploadStep = kWrite | kInternal | Verb::kSparesValue;
inline constexpr Command kUploadPiece = {
    "upload.piece", 6, kUploadStep | kGrows, {1, 1, 1}, UploadPiece, nullptr, "", "", ""};
inline constexpr Command kUploadFinish = {"upload.finish", -7, kUploadStep, {1, 1, 1}, UploadFinish,
                                          nullptr,         "", "",          ""};
inline constexpr Command kUploadDrop = {"upload.drop", 3,  kUploadStep, {1, 1, 1}, UploadDrop,
                                        nullptr,       "", "",          ""};
inline constexpr std::string_view kUploadLostError =
    "TRYAGAIN The value arrived too slowly, or its key has moved meanwhile: send it again";

// Three probes that a participant answers itself.
// reply.size command...  replies how large the command's reply is, after the commands of the
// earlier such probes. It is an estimate if the participant lacks the memory to try the command.
inline constexpr Command kReplySize = {
    "reply.size", -2, kRead | kInternal, {}, RefuseStep, nullptr, "", "", ""};
// keys.awaited key...  replies whether a blocked client waits for one of them, as +yes or +no.
inline constexpr Command kAwaitedKeys = {
    "keys.awaited", -2, kRead | kInternal, {}, RefuseStep, nullptr, "", "", ""};
// standby.facts  replies with the partition's StandbyFacts.
inline constexpr Command kStandbyFacts = {
    "standby.facts", 1, kRead | kInternal, {}, RefuseStep, nullptr, "", "", ""};

// Each carries a StepRequest, which Participant runs, and then perhaps its WriteKind.
inline constexpr Command kTransactionRead = {
    "transaction.read", -2, kRead | kInternal, {}, RefuseStep, nullptr, "", "", ""};
inline constexpr Command kTransactionWrite = {
    "transaction.write", -2, kMayWrite | kInternal, {}, RefuseStep, nullptr, "", "", ""};
inline constexpr Command kTransactionReplay = {  // See StepRequest::replays.
    "transaction.replay", -2, kMayWrite | kInternal, {}, RefuseStep, nullptr, "", "", ""};

// Carries a SlotChunk.
inline constexpr Command kSlotChunk = {
    "slots.chunk", 2, kMayWrite | kInternal, {}, RefuseStep, nullptr, "", "", ""};

// Carries a ChangesStep.
inline constexpr Command kChangesStep = {
    "changes.step", 2, kMayWrite | kInternal, {}, RefuseStep, nullptr, "", "", ""};

// Carries a StandbyStep to a coordinator.
inline constexpr Command kStandbyStep = {
    "standby.step", 2, kMayWrite | kInternal, {}, RefuseStep, nullptr, "", "", ""};
// Carries a StandbyWork, as the only command of a participant's work.
inline constexpr Command kStandbyWork = {
    "standby.work", 2, kWrite | kInternal, {}, RefuseStep, nullptr, "", "", ""};

// Carries a StreamNote.
inline constexpr Command kStreamNote = {
    "stream.note", 2, kMayWrite | kInternal, {}, RefuseStep, nullptr, "", "", ""};

inline bool IsTransactionStep(const Command& command) {
  return &command == &kTransactionRead || &command == &kTransactionWrite ||
         &command == &kTransactionReplay;
}

// Those that a participant runs under its locks.
inline const Command* FindLockedCommand(std::string_view name) {
  for (const Command* command :
       {&kAwaitKeys, &kReplySize, &kAwaitedKeys, &kStandbyFacts, &kStandbyWork}) {
    if (command->name == name) return command;
  }
  return nullptr;
}

inline const Command* FindPeerCommand(std::string_view name) {
  for (const Command* command :
       {&kDatabasesInfo, &kDescribeObject, &kDigestValue, &kBarrier, &kAwaitKeys, &kSweepTag,
        &kTransactionRead, &kTransactionWrite, &kTransactionReplay, &kSlotChunk, &kListUnreadable,
        &kDeleteUnreadable, &kUploadPiece, &kUploadFinish, &kUploadDrop, &kChangesStep,
        &kStreamNote}) {
    if (command->name == name) return command;
  }
  return nullptr;
}

}  // namespace server::commands
