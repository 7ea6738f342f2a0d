// The probe that is a program: `exec:PROGRAM`.
#pragma once

#include <atomic>
#include <span>
#include <string>
#include <vector>

#include "client/export.hpp"
#include "client/probe.hpp"

namespace ql3 {

// Runs the program without a shell and without arguments, in a process group of its own: the
// candidate as JSON on its standard input, the answer as JSON on its standard output, exit status
// 0. Nothing of ours is open in it but the three standard streams; of the environment it sees PATH,
// HOME, USER, LOGNAME, LANG, LC_*, TZ, TMPDIR and QL3_PROBE_*, so no database setting or password.
//
// A program whose answer names the target and has an empty line behind it is asked for whole pages
// from then on, and stays for as long as they follow one another: a line for each candidate and an
// empty one, and the same back. All others are run once for each target.
//
// When the program has ended, its time is over, or its answer is no longer wanted, the whole group
// is killed: what it left behind does not outlive the answer. It also dies with the thread that
// asked. Every end but an orderly one is no answer.
class QL3_API ExecProbe final : public Probe {
 public:
  // `program` is a path, or a name looked up in PATH now. std::invalid_argument when there is no
  // such program that may be run.
  explicit ExecProbe(const std::string& program);

  std::string identity() const override { return "exec:" + path_; }
  ProbeAnswer judge(const Target& target, const ProbeCall& call) override;
  bool judge_page(std::span<const Target> page, const PageCall& call) override;

 private:
  // What the program was seen to do. It may be another one since: then it costs time, and no
  // answer.
  enum class Manner {
    one,   // one target, and the end of its input
    page,  // a page, and the end of its input: it answers nothing before
    stays  // page after page
  };

  std::string path_;
  std::vector<std::string> environment_;
  std::atomic<Manner> manner_ = Manner::one;
};

}  // namespace ql3
