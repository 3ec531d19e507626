#include <doctest/doctest.h>

#include "server/call/family.h"
#include "storage/types/family_value.h"

namespace server {
namespace {

TEST_CASE("families: each type is found by its name, and each row is in its family's category") {
  for (const Family* family : AllFamilies()) {
    CAPTURE(family->category);
    for (const storage::FamilyType* type : family->types) {
      CHECK(type->name.size() == 9);
      CHECK(storage::FindFamilyType(type->name) == type);
      CHECK(&FamilyOf(*type) == family);
    }
    for (const Command& row : family->commands) {
      CAPTURE(row.name);
      CHECK(row.group == family->category);
    }
  }
}

}  // namespace
}  // namespace server
