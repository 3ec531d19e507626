// The encoding of a value as it was when the view was opened (docs/internals/large-values.md). The
// value reports its changes to its views. It must outlive them, and must not be defragmented.
//
// Every function that changes a large value must notify its views first, and so must the steps of
// an undo. The test "frozen value: reads the value as it was, whatever happens to it" checks that,
// so add each new kind of change to it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace storage {

// A buffer that has held a longer record is freed after its use.
inline constexpr size_t kKeptBufferBytes = 512 << 10;

// By itself, it reads only what Prepend has added.
class ValueView {
 public:
  ValueView() = default;
  virtual ~ValueView() { Unlink(); }
  ValueView(const ValueView&) = delete;
  ValueView& operator=(const ValueView&) = delete;

  void Prepend(std::string_view bytes) { queued_.insert(0, bytes); }  // Before the first Read.
  // Appends up to `bytes_max` bytes, perhaps none. Returns true after the last.
  bool Read(size_t bytes_max, std::string& out);
  virtual size_t preserved_bytes() const { return 0; }
  // Afterwards the view can only be destroyed, which any thread may do.
  virtual void Close() { Unlink(); }

 protected:
  static constexpr size_t kSkippedElementBytes = 16;
  static constexpr size_t kFamilyStepBytes = 16 << 10;

  // Does a bounded amount of work with the functions below. Returns true at the end of the value.
  virtual bool Step() { return true; }

  std::string& queued() { return queued_; }  // These bytes are read before the next step.
  // Put writes a record without copying it first. If EndRecord returns false, the record was cut.
  // The next step must then put the same bytes again, and those that were read are skipped.
  void Put(std::string_view bytes);
  void PutNumber(uint64_t number);  // As a varint.
  [[nodiscard]] bool EndRecord();
  bool PutView(ValueView& inner);  // Returns true at its end.
  // These charge for work that yields no bytes.
  void CountWork(size_t bytes) { bytes_left_ -= std::min(bytes_left_, bytes); }
  void CountSkipped() { CountWork(kSkippedElementBytes); }
  size_t bytes_left() const { return bytes_left_; }
  bool is_linked() const { return link_ != nullptr; }

 private:
  template <typename View>
  friend class ViewList;

  void Link(ValueView*& first);
  void Unlink();

  ValueView* next_ = nullptr;
  ValueView** link_ = nullptr;  // The pointer that points to this view.
  std::string queued_;
  std::string* out_ = nullptr;  // During Read.
  size_t bytes_left_ = 0;
  size_t record_bytes_ = 0;
  size_t record_bytes_read_ = 0;
  bool ended_ = false;
};

// The open views of one value.
template <typename View>
class ViewList {
 public:
  ViewList() = default;
  ~ViewList() {
    while (first_ != nullptr) first_->Unlink();
  }
  ViewList(const ViewList&) = delete;
  ViewList& operator=(const ViewList&) = delete;

  bool empty() const { return first_ == nullptr; }
  void Add(ValueView& view) const { view.Link(first_); }
  template <typename Hook, typename... Arguments>
  void Notify(Hook hook, Arguments&&... arguments) const {
    for (ValueView* view = first_; view != nullptr; view = view->next_)
      [[unlikely]] (static_cast<View*>(view)->*hook)(arguments...);
  }

 private:
  mutable ValueView* first_ = nullptr;  // Opening a view does not change the value.
};

}  // namespace storage
