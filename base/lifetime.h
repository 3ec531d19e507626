// Tells a callback whether the object that it refers to is still alive.
//
// The object holds a Lifetime and hands out tokens. A token may be copied and destroyed on any
// thread, but only the object's own thread may test it.
#pragma once

#include <memory>
#include <utility>

namespace base {

class Lifetime {
 public:
  // True until its Lifetime ends. A token made without one is false.
  class Token {
   public:
    Token() = default;
    explicit operator bool() const { return !alive_.expired(); }

   private:
    friend class Lifetime;
    explicit Token(std::weak_ptr<const void> alive) : alive_(std::move(alive)) {}

    std::weak_ptr<const void> alive_;
  };

  Lifetime() = default;
  Lifetime(const Lifetime&) = delete;
  Lifetime& operator=(const Lifetime&) = delete;

  Token token() const { return Token(alive_); }
  // Makes all tokens false, also later ones. The destructor does the same, so declare a Lifetime as
  // the last member: it then ends before the other members are destroyed.
  void End() { alive_.reset(); }

  // Wraps `callback` so that it does nothing after the end.
  template <typename Callback>
  auto Guard(Callback callback) const {
    return [alive = token(), callback = std::move(callback)](auto&&... results) {
      if (alive) callback(std::forward<decltype(results)>(results)...);
    };
  }

 private:
  std::shared_ptr<const void> alive_ = std::make_shared<char>();
};

}  // namespace base
