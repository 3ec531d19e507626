#include "tools/administration/overview.h"

#include <algorithm>

#include "base/json.h"
#include "tools/administration/frame/text.h"

namespace administration {
namespace {

using Type = client::Reply::Type;

constexpr size_t kIdPrefixSizeMin = 4;

std::vector<std::string> NamesOf(Field node) {
  std::vector<std::string> names = {node["id"].text(), node["name"].text()};
  const std::string hostname = node["hostname"].text();
  for (const std::string& host :
       {node["host"].text(), hostname, hostname.substr(0, hostname.find('.'))}) {
    if (host.empty()) continue;
    names.push_back(host);
    const std::string prefix = host.find(':') == std::string::npos ? host + ":" : "[" + host + "]:";
    for (const Field port : {node["port"], node["tls-port"]}) {
      if (port.known()) names.push_back(prefix + port.text());
    }
  }
  return names;
}

std::vector<std::string> ShownNames(const std::vector<Field>& nodes) {
  std::vector<std::string> names;
  for (const Field node : nodes) {
    names.push_back(node["name"].text() + " (" + node["id"].text().substr(0, 8) + ")");
  }
  return names;
}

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

base::Json Field::ToJson() const {
  if (value_->type == Type::kInteger) return value_->integer;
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

std::vector<Field> NodesNamed(Field status, std::string_view name) {
  std::vector<Field> found;
  for (const Field node : status["nodes"].items()) {
    const bool is_prefix = name.size() >= kIdPrefixSizeMin && node["id"].text().starts_with(name);
    if (is_prefix || std::ranges::count(NamesOf(node), name) != 0) found.push_back(node);
  }
  return found;
}

Result<Field> FindNode(Field status, std::string_view name) {
  const std::vector<Field> found = NodesNamed(status, name);
  if (found.size() == 1) return found.front();
  if (found.empty()) {
    return Fail("No node is called " + std::string(name) + ". The nodes are " +
                Join(ShownNames(status["nodes"].items())) + ".");
  }
  return Fail(std::string(name) + " could mean " + Join(ShownNames(found), " or ") + ".");
}

Field NodeWithId(Field status, std::string_view id) {
  for (const Field node : status["nodes"].items()) {
    if (node["id"].text() == id) return node;
  }
  return Field(nullptr);
}

}  // namespace administration
