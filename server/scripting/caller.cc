#include "server/scripting/caller.h"

#include "discovery/slots.h"
#include "server/call/access.h"
#include "server/call/call.h"
#include "server/call/command_names.h"
#include "server/call/family.h"
#include "server/call/key_length.h"
#include "server/call/key_positions.h"

namespace server::scripting {
namespace {

constexpr std::string_view kNotFromScripts = "ERR This Redis command is not allowed from script";
constexpr std::string_view kNotLocal =
    "ERR Script attempted to access a non local key in a cluster node";

// A script that polls the clock has to see it advance in the end.
void RepeatTime(Repetition* repetition, std::string& reply) {
  constexpr size_t kTimesMax = 1000;
  if (repetition == nullptr || repetition->times_used == kTimesMax) return;
  if (repetition->times_used == repetition->times.size()) repetition->times.push_back(reply);
  reply = repetition->times[repetition->times_used++];
}

// A script stays in the slot or partition of its keys, or else of the first key that it uses.
std::string_view WhyElsewhere(Run& run, const Command& command,
                              std::span<const std::string_view> args) {
  CommandRunner& here = *run.call.runner();
  bool local = !run.elsewhere;
  bool same = true;
  (void)ForEachKey(command, args, [&](std::string_view key) {
    const uint16_t slot = here.SlotOf(key);
    if (!here.HasSlot(slot)) {
      // A rerun would publish the script's messages twice.
      if (local && !run.slot && !run.has_published) {
        here.WantSlot(slot);
        run.elsewhere = true;
      }
      local = false;
    }
    if (!run.slot && local) run.slot = slot;
    same = same && run.slot == slot;
  });
  if (!local) return kNotLocal;
  if (same || run.call.scope() != KeyScope::kSlot) return {};
  return "ERR Script attempted to access keys that do not hash to the same slot";
}

}  // namespace

const Command* Caller::CommandOf(std::span<const std::string_view> args) const {
  return host_ != nullptr ? host_->command_names().Resolve(args) : CommandNames().Resolve(args);
}

std::string_view Caller::Call(Run& run, std::span<std::string_view> args,
                              std::string& reply) const {
  const Command* command = CommandOf(args);
  const std::string_view why = command == nullptr ? "ERR Unknown Redis command called from script"
                                                  : Execute(run, *command, args, reply);
  // A script that belongs to another partition restarts there.
  if (!why.empty() && !run.elsewhere && host_ != nullptr) host_->OnRejected(command, why);
  return why;
}

std::string_view Caller::Execute(Run& run, const Command& command, std::span<std::string_view> args,
                                 std::string& reply) const {
  if (host_ != nullptr && !host_->command_names().has_no_renames()) {
    args[0] = NameOf(command);  // The log needs the original name.
  }
  if (const std::string_view why = WhyNot(run, command, args); !why.empty()) return why;
  if ((command.flags & kWrite) != 0) run.has_written = true;
  if ((command.flags & kPubSub) != 0) run.has_published = true;

  if (host_ != nullptr) host_->OnCommand(command, args, run.database);
  resp::Writer writer(reply, run.resp_version);
  if (command.handler != nullptr) {
    run.call.runner()->RunNested(command, args, run.database, writer);
    return {};
  }
  const bool ran =
      host_ != nullptr && host_->RunInSession(command, args, run.call.user(), run.database, writer);
  if (command.Has(kReadsClock)) RepeatTime(run.call.runner()->repetition(), reply);
  return ran ? std::string_view() : kNotFromScripts;
}

// Checks in the same order as Redis.
std::string_view Caller::WhyNot(Run& run, const Command& command,
                                std::span<const std::string_view> args) const {
  if (!ArityFits(command, args.size())) {
    return "ERR Wrong number of args calling Redis command from script";
  }
  if ((command.flags & kNoScript) != 0) return kNotFromScripts;
  if (const acl::User* user = run.call.user()) {
    const acl::Verdict verdict = CheckAccess(*user, command, args);
    if (verdict.denied != acl::Denied::kNo) {
      if (host_ != nullptr) host_->OnDenied(DenialOf(verdict, command, args, user->name()));
      run.denial = ScriptAccessError(verdict, command, *user);
      return run.denial;
    }
  }
  if (!run.may_write && (command.flags & (kWrite | kMayWrite)) != 0) {
    return "ERR Write commands are not allowed from read-only scripts.";
  }
  if ((command.flags & (kWrite | kPubSub)) != 0) {
    const std::string_view too_large = run.call.runner()->WhyTooLarge(args);
    if (!too_large.empty()) return too_large;
    if (MayCreateTooLongKey(command, args, run.call.memory())) return kKeyTooLongError;
  }
  // A script that has begun to change data is not stopped half way for any other reason.
  if ((command.flags & kWrite) != 0 && !run.has_written && !run.is_admitted) {
    const std::string_view refusal = run.call.runner()->RefusalOf(command);
    if (!refusal.empty()) return refusal;
  }
  if (run.call.scope() == KeyScope::kAll) {
    if (run.call.runner()->MayRun(command, args)) return {};
    run.elsewhere = run.call.runner()->IsAbandoned();
    return kNotLocal;
  }
  // A script sees only one partition, so the result would be incomplete.
  if ((command.flags & kAllKeys) != 0) return kNotFromScripts;
  return WhyElsewhere(run, command, args);
}

}  // namespace server::scripting
