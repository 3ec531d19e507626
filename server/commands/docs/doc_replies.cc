#include "server/commands/docs/doc_replies.h"

#include <string>

#include "server/commands/docs/argument_doc.h"

namespace server::commands {
namespace {

// A map whose length is known only when all fields are written.
class DocMap {
 public:
  explicit DocMap(resp::Writer& reply) : reply_(reply), fields_(bytes_, reply.version()) {}

  // The caller writes one value to the result.
  resp::Writer& Field(std::string_view name) {
    ++count_;
    fields_.Bulk(name);
    return fields_;
  }
  void TextIfAny(std::string_view name, std::string_view text) {
    if (!text.empty()) Field(name).Bulk(text);
  }
  void Finish() {
    reply_.Map(count_);
    reply_.Raw(bytes_);
  }

 private:
  resp::Writer& reply_;
  std::string bytes_;
  resp::Writer fields_;
  size_t count_ = 0;
};

void ReplyArgumentDocs(resp::Writer& reply, std::span<const ArgumentDoc> arguments) {
  reply.Array(arguments.size());
  for (const ArgumentDoc& argument : arguments) {
    DocMap map(reply);
    map.Field("name").Bulk(argument.name);
    map.Field("type").Bulk(argument.type);
    if (argument.type == "key" || argument.key_spec_index != 0) {
      map.Field("key_spec_index").Integer(argument.key_spec_index);
    }
    if (argument.has_token) map.Field("token").Bulk(argument.token);
    map.TextIfAny("since", argument.since);
    map.TextIfAny("deprecated_since", argument.deprecated_since);
    std::string flags;
    if (argument.optional) flags += "optional ";
    if (argument.multiple) flags += "multiple ";
    if (argument.multiple_token) flags += "multiple_token";
    if (!flags.empty()) ReplyDocFlags(map.Field("flags"), flags);
    if (!argument.arguments.empty()) ReplyArgumentDocs(map.Field("arguments"), argument.arguments);
    map.Finish();
  }
}

void ReplyDocHistory(resp::Writer& reply, std::string_view history) {
  const auto changes = SplitDocList(history, "; ");
  reply.Set(changes.size());
  for (const std::string_view change : changes) {
    const size_t space = change.find(' ');
    reply.Array(2);
    reply.Bulk(change.substr(0, space));
    reply.Bulk(change.substr(space + 1));
  }
}

// Begins the map {type: ..., spec: ...}. The caller writes the value of `spec`.
void OpenKeySearch(resp::Writer& reply, std::string_view type) {
  reply.Map(2);
  reply.Bulk("type");
  reply.Bulk(type);
  reply.Bulk("spec");
}

void ReplyBeginSearch(resp::Writer& reply, const KeyDoc& key) {
  DocMap spec(reply);
  if (key.kind == KeyDoc::Kind::kUnknown) {
    OpenKeySearch(reply, "unknown");
  } else if (key.keyword.empty()) {
    OpenKeySearch(reply, "index");
    spec.Field("index").Integer(key.index);
  } else {
    OpenKeySearch(reply, "keyword");
    spec.Field("keyword").Bulk(key.keyword);
    spec.Field("startfrom").Integer(key.index);
  }
  spec.Finish();
}

void ReplyFindKeys(resp::Writer& reply, const KeyDoc& key) {
  DocMap spec(reply);
  if (key.kind == KeyDoc::Kind::kUnknown) {
    OpenKeySearch(reply, "unknown");
  } else if (key.kind == KeyDoc::Kind::kCounted) {
    OpenKeySearch(reply, "keynum");
    spec.Field("keynumidx").Integer(0);
    spec.Field("firstkey").Integer(1);
    spec.Field("keystep").Integer(key.step);
  } else {
    OpenKeySearch(reply, "range");
    spec.Field("lastkey").Integer(key.last);
    spec.Field("keystep").Integer(key.step);
    spec.Field("limit").Integer(key.limit);
  }
  spec.Finish();
}

}  // namespace

void ReplyDocs(resp::Writer& reply, const Command& row) {
  const CommandDoc& doc = DocOf(row.name);
  reply.Bulk(row.name);
  DocMap map(reply);
  map.Field("summary").Bulk(row.summary);
  map.Field("since").Bulk(row.since);
  map.Field("group").Bulk(row.group);
  map.Field("complexity").Bulk(doc.complexity);
  if (doc.is_system || !doc.deprecated_since.empty()) {
    ReplyDocFlags(map.Field("doc_flags"), doc.is_system ? "syscmd" : "deprecated");
  }
  map.TextIfAny("deprecated_since", doc.deprecated_since);
  map.TextIfAny("replaced_by", doc.replaced_by);
  if (!doc.history.empty()) ReplyDocHistory(map.Field("history"), doc.history);
  if (!doc.arguments.empty()) {
    ReplyArgumentDocs(map.Field("arguments"), ParseArgumentDocs(doc.arguments));
  }
  if (!row.subcommands.empty()) {
    resp::Writer& subcommands = map.Field("subcommands");
    subcommands.Map(row.subcommands.size());
    for (const Command& subcommand : row.subcommands) ReplyDocs(subcommands, subcommand);
  }
  map.Finish();
}

void ReplyTips(resp::Writer& reply, const CommandDoc& doc) {
  const auto tips = SplitDocList(doc.tips);
  reply.Set(tips.size());
  for (const std::string_view tip : tips) reply.Bulk(tip);
}

void ReplyKeySpecs(resp::Writer& reply, const CommandDoc& doc) {
  reply.Set(doc.key_specs().size());
  for (const KeyDoc& key : doc.key_specs()) {
    DocMap map(reply);
    ReplyDocFlags(map.Field("flags"), key.flags);
    ReplyBeginSearch(map.Field("begin_search"), key);
    ReplyFindKeys(map.Field("find_keys"), key);
    map.Finish();
  }
}

void ReplyDocFlags(resp::Writer& reply, std::string_view flags) {
  const auto words = SplitDocList(flags);
  reply.Set(words.size());
  for (const std::string_view word : words) reply.Simple(word);
}

}  // namespace server::commands
