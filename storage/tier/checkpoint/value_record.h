// Packs values so that equal ones get equal records on all replicas. The checksum of a record that
// cannot be read therefore still identifies its value.
#pragma once

#include <string>
#include <string_view>

#include "storage/keyspace/item.h"
#include "storage/tier/location.h"

namespace storage {

// Like PackValue. It sorts the members of a hash table, whose order differs between replicas.
Location PackRecord(Type type, std::string_view payload, std::string& out);

// Whether this value has a record with that size and checksum. A hash table in blocks is too large
// to be sorted, so only the replica that wrote the record can recognize it.
bool HasRecordLike(const Location& record, Type type, std::string_view payload);

}  // namespace storage
