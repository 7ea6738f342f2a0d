#include "cli/run/launch.hpp"

#include <cerrno>
#include <cstring>

#include <unistd.h>

#include "cli/base/log.hpp"
#include "client/input/files.hpp"

namespace ql3::cli::wrapper {

void execute_command(std::vector<std::string> command) {
  std::vector<char*> arguments;
  arguments.reserve(command.size() + 1);
  for (std::string& word : command) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  execvp(command.front().c_str(), arguments.data());
  const int error = errno;
  log::error("cannot execute \"{}\": {}", command.front(), std::strerror(error));
  const std::string problem = input::describe_script_problem(command.front());
  if (!problem.empty()) log::error("{}", problem);
  _exit(error == ENOENT ? 127 : 126);
}

void execute_unprotected(const Launch& launch, std::string_view reason) {
  log::warn("the worker is unprotected, and runs without ql3 run: {}", reason);
  execute_command(launch.command);
}

}  // namespace ql3::cli::wrapper
