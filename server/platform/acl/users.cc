#include "server/platform/acl/users.h"

#include "base/text.h"

namespace server::acl {

JoinedRules JoinSelectors(std::span<const std::string_view> words) {
  JoinedRules joined;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if (joined.unmatched >= 0) {
      joined.rules.back().append(" ").append(word);
      if (word.ends_with(')')) joined.unmatched = -1;
      continue;
    }
    joined.rules.emplace_back(word);
    if (word.starts_with('(') && !word.ends_with(')')) joined.unmatched = static_cast<int>(i);
  }
  return joined;
}

Users::Users(CataloguePtr commands, bool all_channels_by_default)
    : commands_(std::move(commands)), all_channels_by_default_(all_channels_by_default) {
  User user(std::string(kDefaultUser), commands_, all_channels_by_default_);
  for (const std::string_view rule : {"+@all", "~*", "&*", "on", "nopass"}) (void)user.Apply(rule);
  Put(std::move(user));
}

size_t Users::BucketOf(std::string_view name) {
  return std::hash<std::string_view>()(name) % kBuckets;
}

Users::ByName& Users::CopyBucketOf(std::string_view name) {
  std::shared_ptr<const ByName>& bucket = buckets_[BucketOf(name)];
  const auto copy = std::make_shared<ByName>(bucket ? *bucket : ByName());
  bucket = copy;
  return *copy;
}

Users::ByName Users::all() const {
  ByName users;
  for (const auto& bucket : buckets_) {
    if (bucket) users.insert(bucket->begin(), bucket->end());
  }
  return users;
}

Users::ByName Users::Without(const Users& other) const {
  ByName users;
  for (size_t i = 0; i < kBuckets; ++i) {
    if (!buckets_[i] || buckets_[i] == other.buckets_[i]) continue;
    for (const auto& [name, user] : *buckets_[i]) {
      if (other.Find(name) != user) users.emplace(name, user);
    }
  }
  return users;
}

void Users::Put(User user) {
  auto shared = std::make_shared<const User>(std::move(user));
  if (shared->name() == kDefaultUser) default_ = shared;
  CopyBucketOf(shared->name())[shared->name()] = shared;
}

UserPtr Users::Find(std::string_view name) const {
  const auto& bucket = buckets_[BucketOf(name)];
  if (!bucket) return nullptr;
  const auto found = bucket->find(name);
  return found == bucket->end() ? nullptr : found->second;
}

UserPtr Users::Authenticate(std::string_view name, std::string_view password) const {
  UserPtr user = Find(name);
  return user != nullptr && user->Accepts(password) ? user : nullptr;
}

std::string Users::Set(std::string_view name, std::span<const std::string_view> rules) {
  if (HasSpaces(name)) return "Usernames can't contain spaces or null characters";
  const JoinedRules joined = JoinSelectors(rules);
  if (joined.unmatched >= 0) {
    return "Unmatched parenthesis in acl selector starting at '" +
           std::string(rules[static_cast<size_t>(joined.unmatched)]) + "'.";
  }
  const UserPtr present = Find(name);
  User user = present ? *present : User(std::string(name), commands_, all_channels_by_default_);
  for (const std::string& rule : joined.rules) {
    if (const std::string_view why = user.Apply(rule); !why.empty()) {
      return "Error in ACL SETUSER modifier '" + rule + "': " + std::string(why);
    }
  }
  Put(std::move(user));
  return {};
}

bool Users::Delete(std::string_view name) {
  if (Find(name) == nullptr || name == kDefaultUser) return false;
  CopyBucketOf(name).erase(std::string(name));
  return true;
}

void Users::SetDefaultPassword(std::string_view password) {
  User user = *default_;
  (void)user.Apply("resetpass");
  (void)user.Apply(password.empty() ? "nopass" : ">" + std::string(password));
  Put(std::move(user));
}

std::string ReadUsers(std::string_view text, const std::string& path, Users& users) {
  Users read(users.commands(), users.all_channels_by_default());
  std::map<std::string, int, std::less<>> seen;
  std::string errors;
  int number = 0;
  for (std::string_view line : base::Split(text, '\n')) {
    const std::string where = path + ":" + std::to_string(++number);
    line = base::Trim(line);
    if (line.empty()) continue;
    const std::vector<std::string_view> words = base::Split(line, ' ');
    if (words[0] != "user" || words.size() < 2) {
      errors += where + " should start with user keyword followed by the username. ";
      continue;
    }
    const std::string_view name = words[1];
    if (HasSpaces(name)) {
      errors +=
          "'" + where + ": username '" + std::string(name) + "' contains invalid characters. ";
      continue;
    }
    if (++seen[std::string(name)] > 1) {
      errors += "WARNING: Duplicate user '" + std::string(name) + "' found on line " +
                std::to_string(number) + ". ";
      continue;
    }
    const JoinedRules joined = JoinSelectors(std::span(words).subspan(2));
    if (joined.unmatched >= 0) {
      errors += where + ": Unmatched parenthesis in selector definition.";
      continue;
    }
    User user(std::string(name), read.commands(), read.all_channels_by_default());
    for (const std::string& rule : joined.rules) {
      const std::string_view why = user.Apply(base::Trim(rule));
      if (!why.empty()) errors += where + ": " + std::string(why) + ". ";
    }
    read.Put(std::move(user));
  }
  if (errors.empty()) users = std::move(read);
  return errors;
}

std::string WriteUsers(const Users& users) {
  std::string text;
  for (const auto& [name, user] : users.all()) text += "user " + name + " " + user->Text() + "\n";
  return text;
}

}  // namespace server::acl
