#include "server/commands/session/session_settings.h"

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "resp/writer.h"
#include "server/call/errors.h"
#include "server/call/replies.h"
#include "server/commands/api/node_apis.h"
#include "server/commands/api/services.h"
#include "server/commands/session/session_call.h"
#include "server/commands/setting_documents.h"

namespace server::commands {

void ConfigSetLocal(SessionCall& call) {
  const auto given = call.args.subspan(2);
  if (given.size() % 2 != 0) return call.reply.Error(kSyntaxError);
  ConfigApi::Pairs pairs;
  for (size_t i = 0; i < given.size(); i += 2) pairs.emplace_back(given[i], given[i + 1]);
  call.node.config.ConfigSet(std::move(pairs), /*whole_cluster=*/false, call.session.Defer());
}

// An edit that changes nothing sees the newest documents, or this node's copy without a leader.
void ConfigShared(SessionCall& call) {
  auto values = std::make_shared<SharedValues>();
  call.node.config.ChangeDocuments(
      [values](const DocumentSet& present) {
        *values = SharedValuesIn(present);
        return DocumentChanges();
      },
      [answer = call.session.Defer(), version = call.reply.version(),
       values](const std::string& error) {
        if (!error.empty()) return answer(ErrorReply(error));
        std::string text;
        resp::Writer reply(text, version);
        reply.Map(values->size());
        for (const auto& [name, shared] : *values) {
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
  call.node.config.ChangeDocuments(
      [names = std::move(names), dropped](const DocumentSet& present) -> DocumentChanges {
        std::vector<DocumentChange> changes;
        for (const std::string& name : names) {
          std::string document = std::string(kSettingDocuments) + name;
          // Another version may have shared a setting that this one lacks.
          if (present.Find(document) != nullptr) {
            changes.push_back({std::move(document), std::nullopt});
          } else if (!IsSharedSetting(name)) {
            return tl::unexpected("ERR '" + name.substr(0, 128) + "' is not a shared setting");
          }
        }
        *dropped = changes.size();
        return changes;
      },
      [answer = call.session.Defer(), dropped](const std::string& error) {
        answer(error.empty() ? ":" + std::to_string(*dropped) + "\r\n" : ErrorReply(error));
      });
}

}  // namespace server::commands
