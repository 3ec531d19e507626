// For the targets that link the core types without the server.
#include "storage/types/family_value.h"

const storage::FamilyType* storage::FindFamilyType(std::string_view /*name*/) { return nullptr; }
