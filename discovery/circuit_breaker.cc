#include "discovery/circuit_breaker.h"

#include <cassert>

namespace discovery {

CircuitBreaker::CircuitBreaker(const Options& options)
    : options_(options),
      backoff_({.first_ms = options.open_first_ms,
                .max_ms = options.open_max_ms,
                .seed = options.seed}) {
  assert(options.failures_max >= 1);
  assert(options.probe_ms >= 1);
}

bool CircuitBreaker::Admit(uint64_t now_ms) {
  if (closed_) return true;
  if (now_ms < retry_at_ms_ || now_ms < probe_until_ms_) return false;
  if (probe_until_ms_ != 0) {  // The probe timed out.
    Open(now_ms);
    return false;
  }
  probe_until_ms_ = now_ms + options_.probe_ms;
  return true;
}

void CircuitBreaker::OnGood() {
  closed_ = true;
  failures_ = 0;
  retry_at_ms_ = probe_until_ms_ = 0;
  backoff_.Reset();
}

void CircuitBreaker::OnFailure(uint64_t now_ms) {
  if (closed_) {
    if (++failures_ >= options_.failures_max) Open(now_ms);
    return;
  }
  // Failures while open come from earlier requests or from dials, so they do not extend the wait.
  if (now_ms >= retry_at_ms_) Open(now_ms);
}

void CircuitBreaker::OnSuspected(uint64_t now_ms) {
  if (closed_) Open(now_ms);
}

void CircuitBreaker::Open(uint64_t now_ms) {
  times_opened_ += closed_ ? 1 : 0;
  closed_ = false;
  failures_ = 0;
  probe_until_ms_ = 0;
  retry_at_ms_ = now_ms + backoff_.Next();
}

CircuitBreaker::State CircuitBreaker::StateAt(uint64_t now_ms) const {
  if (closed_) return State::kClosed;
  return now_ms < retry_at_ms_ ? State::kOpen : State::kHalfOpen;
}

std::string_view WordOf(CircuitBreaker::State state) {
  switch (state) {
    case CircuitBreaker::State::kClosed:
      return "closed";
    case CircuitBreaker::State::kOpen:
      return "open";
    case CircuitBreaker::State::kHalfOpen:
      return "half-open";
  }
  return "";
}

}  // namespace discovery
