#include "cli/supervise/notify/receiver.hpp"

#include <chrono>
#include <stdexcept>
#include <string_view>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "client/base/pipe_signal.hpp"
#include "client/input/typed_text.hpp"
#include "client/probe/exchange.hpp"
#include "client/probe/json.hpp"
#include "client/probe/program.hpp"

namespace ql3::cli::notify {

Receiver::Receiver(const std::string& typed, std::string ca_file) {
  const std::string address(input::unquoted_setting(typed));
  constexpr std::string_view program_mark = "exec:";
  if (address.starts_with(program_mark)) {
    path_ = runnable_path("--on-recovery", address.substr(program_mark.size()));
    environment_ = probe_environment();
    return;
  }
  const std::string scheme = scheme_of_url(address);
  if (scheme.empty()) {
    throw std::invalid_argument("--on-recovery must be exec:PROGRAM, or an http or https URL");
  }
  url_ = address;
  if (scheme == "https") ca_file_ = std::move(ca_file);
  if (!ca_file_.empty() && access(ca_file_.c_str(), R_OK) != 0) {
    throw std::invalid_argument(fmt::format("the CA file \"{}\" cannot be read", ca_file_));
  }
}

std::string Receiver::deliver(const std::string& line, Clock::Length timeout,
                              const std::stop_token& stop) const {
  try {
    if (url_.empty()) return run_program(line, timeout, stop);
    const HttpAnswer answer = fetch({.url = url_,
                                     .ca_file = ca_file_,
                                     .headers = {"Content-Type: application/json"},
                                     .said = line + "\n",
                                     .timeout = timeout,
                                     .answer_max = answer_max,
                                     .hear = {}},
                                    stop);
    return answer.status / 100 == 2 ? std::string() : answer.fault;
  } catch (const std::exception& error) {
    return error.what();
  }
}

std::string Receiver::run_program(const std::string& line, Clock::Length timeout,
                                  const std::stop_token& stop) const {
  const PipeSignalHeld quiet;
  ProbeProgram program(path_, environment_);
  program.say(line + "\n");
  program.end_input();
  const std::stop_callback wake(stop, [&program] { program.wake(); });
  const Clock::Time end = BootClock::now() + timeout;
  while (!program.has_ended()) {
    const auto left = std::chrono::ceil<Milliseconds>(end - BootClock::now());
    if (stop.stop_requested()) return program.end("the watcher has stopped");
    if (left.count() <= 0) {
      return program.end(fmt::format("the program did not end within {}",
                                     to_text(std::chrono::ceil<Milliseconds>(timeout))));
    }
    program.turn(left);
    program.output.clear();
  }
  return program.end();
}

}  // namespace ql3::cli::notify
