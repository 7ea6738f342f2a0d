// ql3 bench: starts the benchmark, which is a Python program installed with the CLI.
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <unistd.h>

#include "cli/base/command.hpp"
#include "cli/base/exit_code.hpp"
#include "cli/base/log.hpp"

namespace ql3::cli {

namespace {

// Relative to PREFIX/bin, and to build/bin of a source tree.
constexpr const char* benchmark_locations[] = {"../share/ql3/bench/ql3_bench",
                                               "../../bench/ql3_bench"};

// The benchmark validates the values. The options are declared here for help and completion.
constexpr std::pair<const char*, const char*> benchmark_options[] = {
    {"--dsn", "Server to measure. The role must be a superuser."},
    {"--scale", "smoke, small (the default; a few minutes) or full."},
    {"--scenes", "Benchmarks to run, such as \"S1 S4\". The default is all."},
    {"--extra", "10million also runs S1 with ten million jobs."},
    {"--out", "Directory for the results. The default is ql3_bench."},
    {"--document", "Document in which to update the results table."}};

int start_benchmark(std::vector<std::string> arguments) {
  const std::filesystem::path self = std::filesystem::read_symlink("/proc/self/exe");
  for (const char* const location : benchmark_locations) {
    std::string path = (self.parent_path() / location).lexically_normal();
    if (access(path.c_str(), F_OK) != 0) continue;
    std::vector<char*> argv = {path.data()};
    for (std::string& argument : arguments) argv.push_back(argument.data());
    argv.push_back(nullptr);
    setenv("QL3_BIN", self.c_str(), 0);
    execv(path.c_str(), argv.data());
    log::error("cannot run {}, which needs python3 and psycopg2: {}", path, std::strerror(errno));
    return not_ready;
  }
  log::error("the benchmark is not installed beside this program");
  return not_ready;
}

const Command bench_command(
    Group::records, "bench", "benchmark ql3 in temporary databases", named_database_only,
    [](CLI::App& app) -> Run {
      const auto arguments = std::make_shared<std::vector<std::string>>();
      for (const auto& [name, description] : benchmark_options) {
        const auto forward = [arguments,
                              option = std::string(name) + "="](const std::string& value) {
          arguments->push_back(option + value);
        };
        app.add_option_function<std::string>(name, forward, description)->take_last();
      }
      app.add_flag_callback(
          "--throwaway", [arguments] { arguments->emplace_back("--throwaway"); },
          "Start a temporary server instead of using --dsn. Needs a source tree.");
      app.footer("Example: ql3 bench --dsn 'host=staging user=postgres' --scale smoke");
      return [arguments] { return start_benchmark(*arguments); };
    });

}  // namespace

}  // namespace ql3::cli
