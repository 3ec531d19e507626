// Runs doctest. A program that has skipped a case, or has run none, does not pass.
#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>

#include <cstdio>
#include <string_view>

#include "tests/harness/skip.h"

namespace {

constexpr int kSkippedExitCode = 77;

// doctest creates the listener itself, so the results are static.
struct RunListener : doctest::IReporter {
  static inline bool skipped = false;
  static inline bool ran_none = false;

  explicit RunListener(const doctest::ContextOptions& /*options*/) {}
  void log_message(const doctest::MessageData& message) override {
    if (std::string_view(message.m_string.c_str()).starts_with(tests::kSkippedPrefix))
      skipped = true;
  }
  void test_run_end(const doctest::TestRunStats& stats) override {
    ran_none = stats.numTestCasesPassingFilters == 0;
  }

  void report_query(const doctest::QueryData& /*query*/) override {}
  void test_run_start() override {}
  void test_case_start(const doctest::TestCaseData& /*test*/) override {}
  void test_case_reenter(const doctest::TestCaseData& /*test*/) override {}
  void test_case_end(const doctest::CurrentTestCaseStats& /*stats*/) override {}
  void test_case_exception(const doctest::TestCaseException& /*exception*/) override {}
  void subcase_start(const doctest::SubcaseSignature& /*subcase*/) override {}
  void subcase_end() override {}
  void log_assert(const doctest::AssertData& /*assertion*/) override {}
  void test_case_skipped(const doctest::TestCaseData& /*test*/) override {}
};

}  // namespace

int main(int count, char** arguments) {
  doctest::registerReporter<RunListener>("run", /*priority=*/1, /*isReporter=*/false);
  if (const int failed = doctest::Context(count, arguments).run()) return failed;
  if (RunListener::ran_none) {
    std::fputs("no test case matches the filter\n", stderr);
    return 1;
  }
  return RunListener::skipped ? kSkippedExitCode : 0;
}
