#include "server/commands/session/session_settings.h"

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "resp/writer.h"
#include "server/api/node_apis.h"
#include "server/api/services.h"
#include "server/call/errors.h"
#include "server/call/replies.h"
#include "server/commands/session/session_call.h"
#include "server/commands/setting_definitions.h"
#include "server/platform/config/setting_table.h"
#include "server/platform/config/settings.h"

namespace server::commands {

void SetOnThisNode(Services& node, std::span<const std::string_view> words,
                   const std::function<void(std::string)>& answer) {
  if (words.size() % 2 != 0) return answer(ErrorReply(kSyntaxError));
  ConfigApi::Pairs pairs;
  for (size_t i = 0; i < words.size(); i += 2) pairs.emplace_back(words[i], words[i + 1]);
  if (node.settings().cluster_enabled && PasswordIn(pairs)) {
    return answer(
        ErrorReply("ERR All nodes have the same password: use CONFIG SET to change 'requirepass'"));
  }
  node.config.ConfigSet(std::move(pairs), /*whole_cluster=*/false, answer);
}

void ConfigSetLocal(SessionCall& call) {
  SetOnThisNode(call.node, call.args.subspan(2), call.session.Defer());
}

// An edit that changes nothing sees the newest definitions, or this node's copy without a leader.
void ConfigShared(SessionCall& call) {
  auto values = std::make_shared<std::optional<SharedValues>>();
  call.node.config.ChangeDefinitions(
      [values](const DefinitionSet& present) {
        *values = SharedValuesIn(present);
        return DefinitionChanges();
      },
      [answer = call.session.Defer(), version = call.reply.version(),
       values](const std::string& error) {
        if (!*values) return answer(ErrorReply(error));
        std::string text;
        resp::Writer reply(text, version);
        reply.Map((*values)->size());
        for (const auto& [name, shared] : **values) {
          reply.Bulk(name);
          reply.Bulk(shared.value);
        }
        answer(std::move(text));
      });
}

void ConfigUnset(SessionCall& call) {
  std::set<std::string> names;
  for (const std::string_view given : call.args.subspan(2)) {
    const Setting* const setting = FindSetting(given);
    names.insert(setting != nullptr ? std::string(setting->name) : base::ToLower(given));
  }
  auto dropped = std::make_shared<size_t>(0);
  call.node.config.ChangeDefinitions(
      [names = std::move(names), dropped](const DefinitionSet& present) -> DefinitionChanges {
        std::vector<DefinitionChange> changes;
        for (const std::string& name : names) {
          std::string definition = std::string(kSettingDefinitions) + name;
          // Another version may have shared a setting that this one lacks.
          if (present.Find(definition) != nullptr) {
            changes.push_back({std::move(definition), std::nullopt});
          } else if (!IsSharedSetting(name)) {
            return std::unexpected("ERR '" + name.substr(0, 128) + "' is not a shared setting");
          }
        }
        *dropped = changes.size();
        return changes;
      },
      [answer = call.session.Defer(), dropped](const std::string& error) {
        answer(error.empty() ? IntegerReply(*dropped) : ErrorReply(error));
      });
}

}  // namespace server::commands
