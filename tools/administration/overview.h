// The reply to OVERVIEW STATUS, and the ways to name its nodes.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/operations/members.h"
#include "tools/administration/frame/connector.h"

namespace administration {

// Views a part of a reply. A part that is missing or of another type reads as unknown, empty or 0.
class Field {
 public:
  explicit Field(const client::Reply* value) : value_(value) {}

  Field operator[](std::string_view name) const;
  std::vector<Field> items() const;
  bool known() const;
  std::string text() const;
  uint64_t number() const;
  double real() const;
  nlohmann::ordered_json ToJson() const;  // Leaves out the unknown parts of maps.

 private:
  const client::Reply* value_;
};

std::vector<server::operations::Member> MembersOf(Field status);
// Fails if the name is unknown or ambiguous.
Result<Field> FindNode(Field status, std::string_view name);

// Returns an unknown field if the node is no member.
Field NodeWithId(Field status, std::string_view id);

}  // namespace administration
