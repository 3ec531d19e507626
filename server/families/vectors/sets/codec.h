// What the encodings of a vector set share. The functions return nothing for malformed input.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "server/families/vectors/sets/vector_set.h"

namespace server::vector_sets {

struct Shape {
  uint64_t precision;
  uint64_t dimensions;
  uint64_t degree;
  uint64_t inputs;

  size_t matrix_bytes() const { return 4 * inputs * dimensions; }
};

struct Head {
  Shape shape;
  Slot count;
  Slot entry;
  uint64_t insertions;
};

struct ElementView {
  std::string_view name;
  std::string_view attributes;
  std::string_view row;
};

std::unique_ptr<VectorSet> NewSet(const Shape& shape);
std::optional<Head> ParseHead(std::string_view bytes);  // NewSet checks the shape.
std::optional<ElementView> TakeElement(std::string_view& bytes, const vectors::Space& space);
std::optional<vectors::Node> TakeNode(std::string_view& bytes);  // Without distances.

// Chunk 0 is the projection. Each run of slots then has a chunk of elements and one of links.
size_t SlotsPerChunk(const vectors::Space& space);
size_t ChunkCount(const vectors::Space& space, size_t slots);

bool StoredToRdb(std::string_view head, storage::StoredChunks& chunks,
                 storage::rdb::ModuleWriter& out);

}  // namespace server::vector_sets
