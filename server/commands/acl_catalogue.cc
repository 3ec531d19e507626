#include "server/commands/acl_catalogue.h"

#include <algorithm>
#include <cassert>

#include "server/call/family.h"
#include "server/commands/command_info.h"
#include "server/commands/docs/command_doc.h"

namespace server {
namespace {

using acl::CommandEntry;

std::vector<std::string_view> AllCategories() {
  std::vector<std::string_view> names(std::begin(acl::kCategories), std::end(acl::kCategories));
  for (const Family* family : AllFamilies()) names.push_back(family->category);
  return names;
}

uint32_t CategoriesOf(const Command& row) {
  const std::vector<std::string_view> all = AllCategories();
  uint32_t bits = 0;
  for (const std::string_view name : commands::CategoryNames(row)) {
    bits |= uint32_t{1} << (std::ranges::find(all, name) - all.begin());
  }
  return bits;
}

acl::Channels ChannelsOf(Verb verb) {
  if (verb == Verb::kPublish) return acl::Channels::kFirst;
  if (verb == Verb::kSubscribe) return acl::Channels::kAll;
  return verb == Verb::kSubscribePatterns ? acl::Channels::kPatterns : acl::Channels::kNone;
}

// Derives the access mode of each key specification from its flags in COMMAND INFO.
std::vector<uint8_t> KeyAccessOf(const Command& row) {
  std::vector<uint8_t> access;
  for (const commands::KeyDoc& key : commands::DocOf(row.name).key_specs()) {
    // SORT's patterns stand for no key argument. MayReadAllKeys checks them.
    if (key.kind == commands::KeyDoc::Kind::kUnknown && !key.writes()) continue;
    access.push_back(
        static_cast<uint8_t>((key.reads() ? acl::kReads : 0) | (key.writes() ? acl::kWrites : 0)));
  }
  if (access.empty()) access = {(row.flags & kWrite) != 0 ? acl::kReadsAndWrites : acl::kReads};
  return access;
}

CommandEntry EntryOf(const Command& row) {
  return {.name = std::string(row.name),
          .categories = CategoriesOf(row),
          .always_allowed = (row.flags & kNoAuth) != 0,
          .channels = ChannelsOf(row.verb()),
          .key_access = KeyAccessOf(row),
          .rows = {&row}};
}

}  // namespace

acl::CataloguePtr MakeCatalogue() {
  std::vector<CommandEntry> entries;
  std::vector<const Command*> granted;  // By the rule for another command.
  for (const Command* row : AllCommands()) {
    if (!row->granted_as.empty()) {
      granted.push_back(row);
      continue;
    }
    const auto container = static_cast<acl::CommandId>(entries.size());
    entries.push_back(EntryOf(*row));
    if (IsInternal(*row)) entries.back().categories = 0;
    for (const Command& subcommand : row->subcommands) {
      if (!subcommand.granted_as.empty()) {
        granted.push_back(&subcommand);
        continue;
      }
      entries.push_back(EntryOf(subcommand));
      entries.back().container = container;
    }
  }
  for (const Command* row : granted) {
    const auto granting = std::ranges::find(entries, row->granted_as, &CommandEntry::name);
    assert(granting != entries.end());
    granting->rows.push_back(row);
  }
  for (CommandEntry& entry : entries) {
    const std::string_view original = commands::DocOf(entry.name).variant_of;
    if (original.empty()) continue;
    const auto found = std::ranges::find(entries, original, &CommandEntry::name);
    assert(found != entries.end());
    entry.original = static_cast<acl::CommandId>(found - entries.begin());
  }
  return std::make_shared<const acl::Catalogue>(std::move(entries), AllCategories());
}

}  // namespace server
