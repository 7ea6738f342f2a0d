// Programs that take pages, and programs that do not, asked for pages.
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <stdexcept>

#include <gtest/gtest.h>
#include <unistd.h>

#include "client/exec_probe.hpp"
#include "client_fakes.hpp"

namespace ql3 {
namespace {

constexpr Milliseconds ample = std::chrono::seconds(60);

// Answers each line, and an empty one with an empty one. What stands before `esac` are more cases.
std::string stays(const std::string& cases = {}) {
  return "echo begun >>$0.log\n"
         "while IFS= read -r line; do\n"
         "  id=${line#*\\\"id\\\":\\\"}; id=${id%%\\\"*}\n"
         "  case $id in\n" +
         cases +
         "  '') echo;;\n"
         "  *) printf '{\"kind\":\"job\",\"id\":\"%s\",\"verdict\":\"running\"}\\n' $id;;\n"
         "  esac\n"
         "done\n"
         "echo ended >>$0.log";
}

class ExecPages : public ::testing::Test {
 protected:
  ExecPages() {
    char name[] = "/tmp/ql3-pages-XXXXXX";
    folder_ = mkdtemp(name);
  }
  ~ExecPages() override {
    kept.reset();
    std::filesystem::remove_all(folder_);
  }

  void program(const std::string& body) {
    std::ofstream(path()) << "#!/bin/sh\n" << body << "\n";
    std::filesystem::permissions(path(), std::filesystem::perms::owner_all);
    if (!probe) probe = std::make_unique<ExecProbe>(path());
  }

  // One answer of each, as a supervisor would get it first.
  ProbeAnswer alone() {
    return probe->judge(test::make_claimed("job", "first").target, {stop.get_token(), ample});
  }

  // "a=running b=unknown(not answered)", in the order of the answers; or how it broke off.
  std::string page(const std::vector<std::string>& ids, Milliseconds timeout = ample) {
    std::vector<Target> targets;
    for (const std::string& id : ids) targets.push_back(test::make_claimed("job", id).target);
    std::string said;
    const auto answer = [&](std::size_t at, const ProbeAnswer& given) {
      if (!said.empty()) said += ' ';
      said += ids.at(at) + "=" + std::string(to_text(given.verdict));
      if (given.verdict == Verdict::unknown) said += "(" + given.reason + ")";
    };
    try {
      if (!probe->judge_page(targets, {stop.get_token(), timeout, answer, kept})) return "one";
    } catch (const std::exception& error) {
      said += std::string(said.empty() ? "" : " ") + "broken: " + error.what();
    }
    return said;
  }

  std::string log() const {
    std::ifstream in(path() + ".log");
    std::string all;
    for (std::string word; in >> word;) all += word + " ";
    return all;
  }
  std::string path() const { return folder_ + "/probe"; }

  std::unique_ptr<ExecProbe> probe;
  std::shared_ptr<void> kept;
  std::stop_source stop;

 private:
  std::string folder_;
};

TEST_F(ExecPages, AProgramThatStaysIsKnownByItsFirstAnswer) {
  program(stays());
  EXPECT_EQ(page({"a", "b"}), "one");
  EXPECT_EQ(alone().verdict, Verdict::running);
  EXPECT_EQ(log(), "begun ended ");
  EXPECT_EQ(page({"a", "b"}), "a=running b=running");
  EXPECT_EQ(page({"c"}), "c=running");
  EXPECT_EQ(log(), "begun ended begun ") << "it stays";
  kept.reset();
  EXPECT_EQ(log(), "begun ended begun ended ") << "the end of its input ends it";
}

TEST_F(ExecPages, AProgramForOneIsNeverAskedForMore) {
  for (const char* body : {"echo '{\"verdict\":\"running\"}'",
                           // Blank lines behind an answer are no sign by themselves, nor is the id.
                           "cat >/dev/null; printf '{\"verdict\":\"running\"}\\n\\n\\n'",
                           "cat >/dev/null; echo '{\"id\":\"first\",\"verdict\":\"running\"}'"}) {
    program(body);
    EXPECT_EQ(alone().verdict, Verdict::running) << body;
    EXPECT_EQ(page({"a", "b"}), "one") << body;
  }
}

TEST_F(ExecPages, OneThatWasMistakenIsAskedAloneAgain) {
  // It reads a line, answers it with its id and an empty line, and ends.
  program(
      "IFS= read -r line; id=${line#*\\\"id\\\":\\\"}; id=${id%%\\\"*}\n"
      "printf '{\"id\":\"%s\",\"verdict\":\"running\"}\\n\\n' $id");
  alone();
  EXPECT_EQ(page({"a", "b", "c"}), "a=running broken: ");
  EXPECT_EQ(page({"b"}), "b=running");
  EXPECT_EQ(page({"c"}), "c=running");
}

TEST_F(ExecPages, OneThatWaitsForTheEndOfItsInputGetsIt) {
  program(stays() + "\n");
  alone();
  // As a program does that does not flush: all it has to say comes at its end.
  program("all=$(cat); printf '%s\\n' \"$all\" | { " + stays() + "; }; echo");
  EXPECT_EQ(page({"a", "b"}, Milliseconds(1000)), "a=running b=running");
  // From then on at once: with this timeout it would take half a minute.
  const auto before = BootClock::now();
  EXPECT_EQ(page({"c", "d"}), "c=running d=running");
  EXPECT_LT(BootClock::now() - before, ample / 2);
}

TEST_F(ExecPages, AnyOrderAndWhatIsMissingIsUnknown) {
  program(stays());
  alone();
  program(
      "while IFS= read -r line; do\n"
      "  [ -n \"$line\" ] && continue\n"
      "  echo '{\"id\":\"c\",\"verdict\":\"running\"}'\n"
      "  echo '{\"id\":\"stranger\",\"verdict\":\"running\"}'\n"
      "  echo '{\"id\":\"a\",\"kind\":\"other\",\"verdict\":\"running\"}'\n"
      "  echo\n"
      "done");
  EXPECT_EQ(page({"a", "b", "c"}),
            "c=running a=unknown(the response is for another job: its kind differs) "
            "b=unknown(not answered; a line named no job: "
            "the response names no requested job)");
}

TEST_F(ExecPages, WhatIsGarbledCostsItsOwnTargetOnly) {
  program(
      stays("  bad) echo '{\"id\":\"bad\",\"verdict\":';;\n"
            "  odd) echo '{\"id\":\"odd\",\"verdict\":\"lost\"}';;\n"
            "  nobody) echo '{\"verdict\":\"not_running\"}';;\n"));
  alone();
  EXPECT_EQ(page({"a", "bad", "b", "odd", "nobody", "c"}),
            "a=running b=running odd=unknown(the verdict \"lost\" is not known) c=running "
            "bad=unknown(not answered; a line named no job: the response is not valid JSON) "
            "nobody=unknown(not answered; a line named no job: the response is not valid JSON)");
  EXPECT_EQ(page({"nobody"}), "nobody=unknown(the response names no requested job)");
}

TEST_F(ExecPages, ACrashBreaksThePageOffAndNotTheNext) {
  program(stays("  bad) kill -SEGV $$;;\n"));
  alone();
  EXPECT_EQ(page({"a", "bad", "b"}), "a=running broken: signal 11");
  EXPECT_EQ(page({"bad"}), "bad=unknown(signal 11)");
  EXPECT_EQ(page({"b"}), "b=running");
}

TEST_F(ExecPages, AHangBreaksThePageOff) {
  program(stays("  bad) exec sleep 1000;;\n"));
  alone();
  EXPECT_EQ(page({"a", "bad", "b"}, Milliseconds(500)), "a=running broken: no answer within 500ms");
  EXPECT_EQ(page({"bad"}, Milliseconds(500)), "bad=unknown(no answer within 500ms)");
}

TEST_F(ExecPages, AClosedOutputBreaksThePageOff) {
  program(stays("  bad) exec >&-; exec sleep 1000;;\n"));
  alone();
  EXPECT_EQ(page({"a", "bad", "b"}, Milliseconds(500)), "a=running broken: no answer within 500ms");
}

TEST_F(ExecPages, OneThatEndsBetweenPagesIsStartedAgain) {
  program(stays("  '') echo; exit 0;;\n"));
  alone();
  for (int n = 0; n < 20; ++n) EXPECT_EQ(page({"a", "b"}), "a=running b=running") << n;
}

TEST_F(ExecPages, WhatItSaysUnaskedIsNoAnswer) {
  program(stays());
  alone();
  program(stays("  '') printf '\\n{\"id\":\"b\",\"verdict\":\"not_running\"}\\n';;\n"));
  EXPECT_EQ(page({"a"}), "a=running");
  EXPECT_EQ(page({"b"}), "b=running");
}

TEST_F(ExecPages, ALargePageToOneThatTalksMuchAndReadsLate) {
  program("head -c 3000000 /dev/zero >&2\n" + stays());
  alone();
  std::vector<std::string> ids;
  for (int n = 0; n < 128; ++n) ids.push_back(std::to_string(n) + std::string(2'000, 'x'));
  const std::string said = page(ids);
  EXPECT_EQ(std::count(said.begin(), said.end(), '='), 128);
  EXPECT_EQ(said.find("unknown"), std::string::npos);
}

TEST_F(ExecPages, AStopEndsIt) {
  program(stays("  a) exec sleep 1000;;\n"));
  alone();
  std::string said;
  std::thread judge([&] { said = page({"a", "b"}); });
  test::wait_for([&] { return log() == "begun ended begun "; });
  stop.request_stop();
  judge.join();
  EXPECT_EQ(said, "broken: stopped before it answered");
}

}  // namespace
}  // namespace ql3
