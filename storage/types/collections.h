// The collection types. Each class has a compact encoding for small values and a full one.
// Thresholds holds the limits.
#pragma once

#include "storage/types/hash.h"
#include "storage/types/list.h"
#include "storage/types/set.h"
#include "storage/types/sorted_set.h"
