#include "server/commands/overview/overview_settings.h"

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "server/call/errors.h"
#include "server/commands/observing/secrets.h"
#include "server/commands/overview/gathered.h"
#include "server/commands/session/session_settings.h"
#include "server/platform/config/setting_table.h"

namespace server {
namespace overview {
namespace {

using NamedValues = std::vector<std::pair<std::string, std::string>>;

// Those that CONFIG SET can change, and that are no secrets.
std::vector<std::pair<std::string_view, const Setting*>> DescribedSettingsByTopic() {
  std::vector<std::pair<std::string_view, const Setting*>> described;
  for (const SettingTopic& topic : SettingTopics()) {
    for (const Setting& setting : topic.settings) {
      const bool may_change = setting.when == When::kAnyTime || setting.when == When::kShared;
      const bool has_effect = !setting.is_refused() && !setting.help.empty() &&
                              !std::holds_alternative<IgnoredKind>(setting.kind) &&
                              !std::holds_alternative<FixedKind>(setting.kind);
      if (may_change && has_effect && !commands::IsSecretSetting(setting.name))
        described.emplace_back(topic.title, &setting);
    }
  }
  return described;
}

void WriteSettingValues(const Gathered<NamedValues>& all, std::string_view name, MapReply& map) {
  std::vector<std::pair<std::string_view, std::string_view>> by_node;
  for (const auto& answer : all.answers) {
    const auto found = std::ranges::find(answer.part, name, &NamedValues::value_type::first);
    if (found != answer.part.end()) by_node.emplace_back(answer.node, found->second);
  }
  MapReply values(map.Key("values"));
  for (const auto& [node, value] : by_node) values.Text(node, value);
}

void WriteDescribedSettings(const Gathered<NamedValues>& all, resp::Writer& out) {
  const auto described = DescribedSettingsByTopic();
  MapReply list(out);
  all.WriteMissing(list);
  list.Key("settings").Array(described.size());
  for (const auto& [topic, setting] : described) {
    MapReply map(out);
    map.Text("name", setting->name);
    map.Text("topic", topic);
    map.Text("help", setting->help);
    map.Number("shared", setting->when == When::kShared ? 1 : 0);
    WriteSettingValues(all, setting->name, map);
  }
}

}  // namespace

std::string ListSettingValues(const Settings& settings) {
  NamedValues values;
  for (const auto& [topic, setting] : DescribedSettingsByTopic())
    values.emplace_back(setting->name, FormatValue(*setting, settings));
  return Pack(values);
}

void SetHere(Services& services, const Question& question, const OnAnswer& done) {
  const std::vector<std::string_view> words(std::from_range, question.texts);
  commands::SetOnThisNode(services, words, done);
}

}  // namespace overview

void commands::ConfigDescribe(SessionCall& call) {
  overview::ReplyFromNodes<overview::NamedValues>(call, {.topic = overview::Question::kSettings},
                                                  overview::WriteDescribedSettings);
}

void commands::ConfigSetNode(SessionCall& call) {
  constexpr size_t kBytesMax = 64 << 10;  // All nodes get them.
  const std::optional<ClusterNode> node = overview::FindNamedNode(call, call.args[2]);
  if (!node) return;
  const auto words = call.args.subspan(3);
  if (std::ranges::fold_left(words | std::views::transform(std::ranges::size), words.size(),
                             std::plus()) > kBytesMax)
    return call.reply.Error("ERR CONFIG SETNODE takes up to 64 KiB");
  overview::ReplyFromNode(call, {.topic = overview::Question::kSetHere,
                                 .node = node->id,
                                 .texts = {words.begin(), words.end()}});
}

}  // namespace server
