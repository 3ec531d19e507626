#include "tools/administration/overview.h"

#include <algorithm>
#include <cstdlib>

#include "base/json.h"

namespace administration {
namespace {

using Type = client::Reply::Type;

}  // namespace

Field Field::operator[](std::string_view name) const {
  if (!known() || value_->type != Type::kMap) return Field(nullptr);
  for (size_t i = 0; i + 1 < value_->elements.size(); i += 2) {
    if (value_->elements[i].text == name) return Field(&value_->elements[i + 1]);
  }
  return Field(nullptr);
}

std::vector<Field> Field::items() const {
  std::vector<Field> fields;
  if (!known()) return fields;
  for (const client::Reply& item : value_->elements) fields.emplace_back(&item);
  return fields;
}

bool Field::known() const { return value_ != nullptr && value_->type != Type::kNull; }

std::string Field::text() const {
  if (!known()) return {};
  return value_->type == Type::kInteger ? std::to_string(value_->integer) : value_->text;
}

uint64_t Field::number() const {
  return known() ? static_cast<uint64_t>(std::max<int64_t>(value_->integer, 0)) : 0;
}

double Field::real() const { return std::strtod(text().c_str(), nullptr); }

base::Json Field::ToJson() const {
  if (value_->type == Type::kInteger) return value_->integer;
  if (value_->type == Type::kDouble) return real();
  const std::vector<Field> parts = items();
  if (value_->type == Type::kArray) {
    base::Json array = base::Json::array();
    for (const Field item : parts) array.push_back(item.ToJson());
    return array;
  }
  if (value_->type != Type::kMap) return value_->text;
  base::Json object = base::Json::object();
  for (size_t i = 0; i + 1 < parts.size(); i += 2) {
    if (parts[i + 1].known()) object[parts[i].text()] = parts[i + 1].ToJson();
  }
  return object;
}

std::vector<server::operations::Member> MembersOf(Field status) {
  std::vector<server::operations::Member> members;
  for (const Field node : status["nodes"].items()) {
    members.push_back({.id = node["id"].text(),
                       .name = node["name"].text(),
                       .host = node["host"].text(),
                       .hostname = node["hostname"].text(),
                       .port = node["port"].number(),
                       .tls_port = node["tls-port"].number(),
                       .is_active = node["membership"].text() == "active"});
  }
  return members;
}

Result<Field> FindNode(Field status, std::string_view name) {
  const auto found = server::operations::FindMember(MembersOf(status), name);
  if (!found) return Fail(found.error());
  return status["nodes"].items()[*found];
}

Field NodeWithId(Field status, std::string_view id) {
  for (const Field node : status["nodes"].items()) {
    if (node["id"].text() == id) return node;
  }
  return Field(nullptr);
}

}  // namespace administration
