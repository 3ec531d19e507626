// How an operator names the members of a cluster, and what to ask before one is emptied. The server
// and loomcache-admin share these rules, so they use only the standard library.
#pragma once

#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace server::operations {

struct Member {
  std::string id;
  std::string name;  // As it is shown.
  std::string host;
  std::string hostname;
  uint64_t port = 0;  // 0: none, as for the next.
  uint64_t tls_port = 0;
  bool is_active = true;  // It may hold replicas.
};

// The indexes of the members that `name` may mean: by id, its first four or more digits, shown
// name, address, host or first label of the host name.
std::vector<size_t> MembersNamed(std::span<const Member> members, std::string_view name);
// The error is a sentence that lists the candidates.
std::expected<size_t, std::string> FindMember(std::span<const Member> members,
                                              std::string_view name);

struct Departure {
  enum class Kind { kDrain, kRemoval };

  Kind kind = Kind::kDrain;
  std::span<const Member> members;
  std::span<const std::string> ids;  // Of the members that give up their replicas.
  uint64_t replication_factor = 1;
};

struct Question {
  std::string text;
  bool has_cost = false;  // Without one, a tool need not ask.
};

// The error says why the departure is refused.
std::expected<Question, std::string> QuestionBefore(const Departure& departure);

}  // namespace server::operations
