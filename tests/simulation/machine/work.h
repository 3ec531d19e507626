// A move-only function that runs once. It stores typical captures, such as a message, without
// allocating, because scheduling events is most of an idle cluster's cost.
#pragma once

#include <cstddef>
#include <memory>
#include <new>
#include <type_traits>
#include <utility>

namespace sim {

class Work {
 public:
  Work() = default;
  template <typename Callable>
  requires(!std::is_same_v<std::decay_t<Callable>, Work>)
      Work(Callable&& callable) {  // NOLINT: as std::function.
    using Held = std::decay_t<Callable>;
    if constexpr (sizeof(Held) <= kInlineBytes && std::is_nothrow_move_constructible_v<Held>) {
      new (bytes_) Held(std::forward<Callable>(callable));
      actions_ = &kInline<Held>;
    } else {
      auto held = std::make_unique<Held>(std::forward<Callable>(callable));
      new (bytes_) std::unique_ptr<Held>(std::move(held));
      actions_ = &kAllocated<Held>;
    }
  }
  Work(Work&& other) noexcept { Take(other); }
  Work& operator=(Work&& other) noexcept {
    if (this == &other) return *this;
    Drop();
    Take(other);
    return *this;
  }
  ~Work() { Drop(); }

  void operator()() { actions_->run(bytes_); }

 private:
  static constexpr size_t kInlineBytes = 88;

  struct Actions {
    void (*run)(void* held);
    void (*move)(void* from, void* to);  // Destroys the object at `from`.
    void (*drop)(void* held);
  };

  template <typename Held>
  static void MoveTo(void* from, void* to) {
    new (to) Held(std::move(*static_cast<Held*>(from)));
    static_cast<Held*>(from)->~Held();
  }
  template <typename Held>
  static void Destroy(void* held) {
    static_cast<Held*>(held)->~Held();
  }
  template <typename Held>
  static constexpr Actions kInline = {[](void* held) { (*static_cast<Held*>(held))(); },
                                      MoveTo<Held>, Destroy<Held>};
  template <typename Held>
  static constexpr Actions kAllocated = {
      [](void* held) { (**static_cast<std::unique_ptr<Held>*>(held))(); },
      MoveTo<std::unique_ptr<Held>>, Destroy<std::unique_ptr<Held>>};

  void Take(Work& other) {
    actions_ = std::exchange(other.actions_, nullptr);
    if (actions_ != nullptr) actions_->move(other.bytes_, bytes_);
  }
  void Drop() {
    if (actions_ != nullptr) std::exchange(actions_, nullptr)->drop(bytes_);
  }

  const Actions* actions_ = nullptr;
  alignas(std::max_align_t) std::byte bytes_[kInlineBytes];
};

}  // namespace sim
