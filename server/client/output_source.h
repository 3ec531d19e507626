// Output that is copied into a client's queue piece by piece, as its socket drains.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "resp/writer.h"

namespace storage {
class Item;
class Keyspace;
}  // namespace storage

namespace server {

class OutputSource {
 public:
  // Each slow client holds the pieces of one write; see SessionOwner::share_bytes.
  static constexpr size_t kPieceBytes = 16 << 10;
  static constexpr size_t kWriteBytesMax = 8 * kPieceBytes;

  static std::unique_ptr<OutputSource> OfText(std::shared_ptr<const std::string> text,
                                              size_t begin = 0);

  struct ValueOptions {
    resp::Writer::Rest rest;
    int resp_version;
    size_t bytes;           // Of a string's value, or an estimate for the elements.
    size_t sent_bytes = 0;  // The part of a string that has left already.
    base::BudgetRef memory;
    size_t measured_bytes_max = 0;  // If not 0, the elements are measured until they exceed it.
  };
  // The rest of a reply, from the value as it is now. Only the keyspace's thread may use it.
  static std::unique_ptr<OutputSource> OfValue(storage::Keyspace& keyspace,
                                               const storage::Item& item,
                                               const ValueOptions& options);

  virtual ~OutputSource() = default;
  // Whether Read may be called now. If not, the source wakes its session once it may.
  virtual bool Prepare() { return true; }
  // Appends the next piece. Returns false if the output cannot be completed.
  [[nodiscard]] virtual bool Read(std::string& out) = 0;
  // It never grows, and may be an estimate. It is 0 only at the end.
  virtual size_t bytes_left() const = 0;
  virtual bool is_estimate() const { return false; }  // Then bytes_left may be too high.
  virtual size_t readers() const { return 1; }        // Of the same memory.
  virtual size_t pinned_bytes() const { return 0; }   // See FrozenValue::preserved_bytes.
};

}  // namespace server
