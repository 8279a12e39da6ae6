// Catch2 itself is compiled here, once for all programs of cases: it takes as long as ten of them.
#define CATCH_CONFIG_RUNNER
#include "tests/support/catch_runner/run_cases.hpp"

#include <iostream>
#include <utility>

#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::catch_runner {
namespace {

#if __has_include(<catch2/catch_all.hpp>)
using Listener = Catch::EventListenerBase;
#else
using Listener = Catch::TestEventListenerBase;
#endif

// Catch2 reports each run of a case as a section that contains the other sections.
class BeforeEach : public Listener {
 public:
  using Listener::Listener;

  // Catch2 constructs the listener, so this cannot be an argument.
  static inline std::function<void()> action;

  void sectionStarting(const Catch::SectionInfo& /*section*/) override {
    if (depth_++ == 0 && action) action();
  }
  void sectionEnded(const Catch::SectionStats& /*section*/) override { --depth_; }

 private:
  int depth_ = 0;
};

}  // namespace

CATCH_REGISTER_LISTENER(BeforeEach)

int run_cases(int argc, char** argv, const std::function<std::string()>& set_up,
              std::function<void()> before_each) {
  BeforeEach::action = std::move(before_each);
  Catch::Session session;
  if (const int wrong = session.applyCommandLine(argc, argv); wrong != 0) return wrong;
  const Catch::ConfigData& config = session.configData();
  bool only_lists = config.listTests || config.listTags || config.showHelp;
#if !__has_include(<catch2/catch_all.hpp>)
  only_lists = only_lists || config.listTestNamesOnly;
#endif
  if (!only_lists) {
    if (const std::string reason = set_up(); !reason.empty()) {
      std::cerr << argv[0] << ": " << reason << '\n';
      return 2;
    }
  }
  return session.run();
}

}  // namespace lvmd::catch_runner
