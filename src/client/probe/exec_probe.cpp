#include "client/exec_probe.hpp"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "client/base/pipe_signal.hpp"
#include "client/base/process.hpp"
#include "client/probe/json.hpp"
#include "client/probe/page_lines.hpp"
#include "client/probe/program.hpp"

namespace ql3 {

namespace {

constexpr const char* stopped = "stopped before it answered";

std::string late(Clock::Length timeout) {
  return fmt::format("no answer within {}",
                     to_text(std::chrono::duration_cast<Milliseconds>(timeout)));
}

std::string too_large() { return fmt::format("the response has more than {} bytes", answer_max); }

Milliseconds until(Clock::Time end) {
  return std::max(std::chrono::ceil<Milliseconds>(end - BootClock::now()), Milliseconds::zero());
}

// Until the program has ended: empty then, else why it has to be ended.
std::string hear_out(ProbeProgram& program, const ProbeCall& call) {
  const std::stop_callback wake(call.stop, [&program] { program.wake(); });
  const Clock::Time end = BootClock::now() + call.timeout;
  while (!program.has_ended()) {
    if (call.stop.stop_requested()) return stopped;
    if (until(end) == Milliseconds::zero()) return late(call.timeout);
    program.turn(until(end));
    if (program.output.size() > answer_max) return too_large();
  }
  return {};
}

// Until the page is over: nothing then. Else empty when the program has ended, or why it has to be.
// After half of the time without an answer its input ends, because a program that does not flush
// what it writes waits for that.
std::optional<std::string> hear_page(ProbeProgram& program, PageLines& lines, bool may_stay,
                                     const PageCall& call) {
  const std::stop_callback wake(call.stop, [&program] { program.wake(); });
  std::size_t answered = 0;
  Clock::Time heard = BootClock::now();
  for (bool all_said = false;;) {
    if (!all_said && program.has_said_all()) {
      const std::string more = lines.next();
      program.say(more);
      all_said = more.empty();
    }
    if (all_said && (!may_stay || until(heard + call.timeout / 2) == Milliseconds::zero())) {
      program.end_input();
    }
    const bool may_help = all_said && program.may_say_more();
    const Clock::Time end = heard + (may_help ? call.timeout / 2 : call.timeout);
    if (call.stop.stop_requested()) return stopped;
    if (until(end) == Milliseconds::zero()) return late(call.timeout);
    program.turn(until(end));
    if (lines.hear(program.output)) return std::nullopt;
    if (program.output.size() > answer_max) return too_large();
    if (program.has_ended()) return std::string();
    if (lines.answered() != answered) heard = BootClock::now();
    answered = lines.answered();
  }
}

}  // namespace

ExecProbe::ExecProbe(const std::string& program)
    : path_(runnable_path("probe", program)), environment_(probe_environment()) {}

ProbeAnswer ExecProbe::judge(const Target& target, const ProbeCall& call) {
  const PipeSignalHeld quiet;
  ProbeProgram program(path_, environment_);
  program.say(candidate_json(target) + "\n\n");
  program.end_input();
  std::string fault = program.end(hear_out(program, call));
  if (!fault.empty()) return no_answer(std::move(fault));
  if (manner_ == Manner::one && answers_pages(program.output)) manner_ = Manner::stays;
  return parse_answer(program.output, target);
}

bool ExecProbe::judge_page(std::span<const Target> page, const PageCall& call) {
  const Manner manner = manner_;
  if (manner == Manner::one) return false;
  const PipeSignalHeld quiet;
  auto program = std::static_pointer_cast<ProbeProgram>(std::exchange(call.kept, nullptr));
  if (program != nullptr) program->turn(Milliseconds::zero());
  // What it said unasked would be taken for an answer.
  if (program != nullptr && (program->has_ended() || !program->output.empty())) program.reset();
  const bool stayed = program != nullptr;
  if (!stayed) program = std::make_shared<ProbeProgram>(path_, environment_);

  PageLines lines(page, call);
  const auto broken = hear_page(*program, lines, manner == Manner::stays, call);
  std::string fault;
  if (broken) {
    fault = program->end(*broken);
    // It ended between the pages, before it was asked.
    if (stayed && fault.empty() && lines.answered() == 0 && program->output.empty()) {
      return judge_page(page, call);
    }
  } else if (!program->may_say_more()) {
    manner_ = Manner::page;
  }
  const std::string rest = std::exchange(program->output, {});
  if (!broken && program->may_say_more() && rest.empty()) call.kept = std::move(program);
  lines.end(rest, std::move(fault));
  return true;
}

}  // namespace ql3
