#include "server/platform/acl/user.h"

#include <algorithm>

#include "base/ascii.h"
#include "resp/split_args.h"
#include "server/platform/acl/sha256.h"

namespace server::acl {
namespace {

constexpr std::string_view kBadHash =
    "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
    "characters";
constexpr std::string_view kNoSuchPassword =
    "The password you are trying to remove from the user does not exist";

bool IsHash(std::string_view text) {
  return text.size() == kHashDigits && std::all_of(text.begin(), text.end(), [](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
         });
}

// Compares in constant time. Both hashes have kHashDigits characters.
bool IsSameHash(std::string_view a, std::string_view b) {
  unsigned difference = 0;
  for (size_t i = 0; i < kHashDigits; ++i) {
    difference |= static_cast<unsigned>(static_cast<unsigned char>(a[i] ^ b[i]));
  }
  return difference == 0;
}

}  // namespace

User::User(std::string name, CataloguePtr commands, bool all_channels)
    : name_(std::move(name)),
      commands_(std::move(commands)),
      all_channels_(all_channels),
      selectors_{Selector(all_channels)} {}

std::string_view User::Apply(std::string_view rule) {
  const std::string word = base::ToLower(rule);
  if (word.empty()) return {};
  if (word == "on" || word == "off") {
    enabled_ = word == "on";
  } else if (word == "sanitize-payload" || word == "skip-sanitize-payload") {
    sanitizes_ = word == "sanitize-payload";
  } else if (word == "nopass" || word == "resetpass") {
    no_password_ = word == "nopass";
    passwords_.Clear();
  } else if (std::string_view("><#!").find(word[0]) != std::string_view::npos) {
    return ChangePassword(rule);
  } else if (word.starts_with('(') && word.ends_with(')') && word.size() > 1) {
    return AddSelector(rule);
  } else if (word == "clearselectors") {
    selectors_.erase(selectors_.begin() + 1, selectors_.end());
  } else if (word == "reset") {
    Reset();
  } else {
    return selectors_.front().Apply(*commands_, rule);
  }
  return {};
}

void User::Reset() {
  const User fresh(name_, commands_, all_channels_);
  enabled_ = false;
  no_password_ = false;
  sanitizes_ = true;
  passwords_.Clear();
  selectors_ = fresh.selectors_;
}

// ">word" and "#hash" add a password. "<word" and "!hash" remove one.
std::string_view User::ChangePassword(std::string_view rule) {
  const char sign = rule[0];
  const bool is_word = sign == '>' || sign == '<';
  if (!is_word && !IsHash(rule.substr(1))) return kBadHash;
  const std::string hash = is_word ? Sha256(rule.substr(1)) : std::string(rule.substr(1));
  if (sign == '<' || sign == '!') return passwords_.Remove(hash) ? "" : kNoSuchPassword;
  passwords_.Add(hash);
  no_password_ = false;
  return {};
}

std::string_view User::AddSelector(std::string_view rule) {
  Selector selector(all_channels_);
  const auto words = resp::SplitArgs(rule.substr(1, rule.size() - 2));
  // Redis treats a selector that it cannot split as empty.
  for (const std::string& word : words.value_or(std::vector<std::string>())) {
    if (const std::string_view why = selector.Apply(*commands_, word); !why.empty()) return why;
  }
  selectors_.push_back(std::move(selector));
  return {};
}

bool User::Accepts(std::string_view password) const {
  if (!enabled_) return false;
  if (no_password_) return true;
  const std::string given = Sha256(password);
  bool accepted = false;
  for (const auto& [hash, rule] : passwords_.by_text())
    accepted = IsSameHash(given, hash) || accepted;
  return accepted;
}

bool User::allows_all() const {
  return std::any_of(selectors_.begin(), selectors_.end(),
                     [](const Selector& selector) { return selector.allows_all(); });
}

Verdict User::Check(const Attempt& attempt) const {
  Verdict worst{Denied::kCommand};
  for (const Selector& selector : selectors_) {
    const Verdict verdict = selector.Check(*commands_, attempt);
    if (verdict.denied == Denied::kNo) return verdict;
    const bool further = verdict.denied > worst.denied ||
                         (verdict.denied == worst.denied && verdict.index > worst.index);
    if (further) worst = verdict;
  }
  return worst;
}

bool User::AllowsChannel(std::string_view channel, bool is_pattern) const {
  return std::any_of(selectors_.begin(), selectors_.end(), [&](const Selector& selector) {
    return selector.AllowsChannel(channel, is_pattern);
  });
}

bool User::AllowsWithAllKeys(const Attempt& attempt, uint8_t access) const {
  return std::any_of(selectors_.begin(), selectors_.end(), [&](const Selector& selector) {
    return selector.AllowsAllKeys(access) &&
           selector.Check(*commands_, attempt).denied == Denied::kNo;
  });
}

bool User::IsTenant() const {
  const auto writes = [](const Selector& each) { return each.AllowsSomeKeys(kWrites); };
  const auto reads_all = [](const Selector& each) { return each.AllowsAllKeys(kReads); };
  return std::ranges::any_of(selectors_, writes) && std::ranges::none_of(selectors_, reads_all);
}

std::vector<std::string_view> User::Flags() const {
  std::vector<std::string_view> flags = {enabled_ ? "on" : "off"};
  if (no_password_) flags.emplace_back("nopass");
  flags.emplace_back(sanitizes_ ? "sanitize-payload" : "skip-sanitize-payload");
  return flags;
}

std::vector<std::string> User::PasswordHashes() const {
  std::vector<std::string> hashes;
  for (const auto* password : passwords_.InOrder()) hashes.push_back(password->first);
  return hashes;
}

std::string User::Text() const {
  std::string text;
  for (const std::string_view flag : Flags()) text.append(flag).append(" ");
  for (const std::string& hash : PasswordHashes()) text.append("#").append(hash).append(" ");
  text += selectors_.front().Text();
  for (size_t i = 1; i < selectors_.size(); ++i) {
    text += " (" + selectors_[i].Text() + ")";
  }
  return text;
}

}  // namespace server::acl
