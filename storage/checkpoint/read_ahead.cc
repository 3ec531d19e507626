#include "storage/checkpoint/read_ahead.h"

#include <array>
#include <future>
#include <optional>
#include <span>
#include <utility>

#include "base/task_threads.h"
#include "storage/checkpoint/row_batch.h"

namespace storage {
namespace {

class AheadReader final : public CheckpointReader {
 public:
  explicit AheadReader(std::unique_ptr<CheckpointReader> rows) : rows_(std::move(rows)) {
    Fill(parts_[0]);
    if (parts_[0].end) return;
    for (Part& part : std::span(parts_).subspan(1)) FillLater(part);
  }

  const CheckpointInfo& info() const override { return rows_->info(); }

  Result<std::optional<CheckpointRow>> Next() override {
    if (taken_ == parts_[current_].rows.size() && !parts_[current_].end) {
      FillLater(parts_[current_]);
      current_ = (current_ + 1) % parts_.size();
      parts_[current_].filled.get();
      taken_ = 0;
    }
    const Part& part = parts_[current_];
    if (taken_ < part.rows.size()) return std::optional(part.rows.At(taken_++));
    if (!*part.end) return std::unexpected(part.end->error());
    return std::optional<CheckpointRow>();
  }

 private:
  struct Part {
    RowBatch rows;
    std::optional<Status> end;  // Set if no rows follow.
    std::future<void> filled;
  };

  void FillLater(Part& part) {
    part.filled = thread_.Run([this, &part] { Fill(part); });
  }

  void Fill(Part& part) {
    part.rows.Clear();
    while (!end_ && !part.rows.is_full()) {
      const Result<std::optional<CheckpointRow>> row = rows_->Next();
      if (!row) {
        end_ = std::unexpected(row.error());
      } else if (!*row) {
        end_ = Status();
      } else {
        part.rows.Add(**row);
      }
    }
    part.end = end_;
  }

  const std::unique_ptr<CheckpointReader> rows_;
  std::optional<Status> end_;  // Only Fill uses it.
  std::array<Part, 4> parts_;
  size_t current_ = 0;
  size_t taken_ = 0;
  base::TaskThreads thread_{1};  // The last member, so that it ends first.
};

}  // namespace

std::unique_ptr<CheckpointReader> ReadAhead(std::unique_ptr<CheckpointReader> rows) {
  return std::make_unique<AheadReader>(std::move(rows));
}

}  // namespace storage
