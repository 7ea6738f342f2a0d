#include "cli/watch/server/server_programs.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <stdexcept>
#include <string_view>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <grp.h>
#include <pwd.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/base/process.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::watch {

namespace {

#ifdef QL3_STATIC
constexpr bool static_build = true;
#else
constexpr bool static_build = false;
#endif

std::vector<std::filesystem::path> server_program_candidates() {
  const auto prefix = std::filesystem::read_symlink("/proc/self/exe").parent_path().parent_path();
  std::vector<std::filesystem::path> found;
  std::error_code ignored;
  for (const char* parent : {"/usr/lib/postgresql", "/usr"}) {
    for (const auto& entry : std::filesystem::directory_iterator(parent, ignored)) {
      found.push_back(entry.path() / "bin");
    }
  }
  std::sort(found.rbegin(), found.rend());  // the newest version first
  // The tarball, the npm package and a build tree have their own copy, and so has the wheel.
  found.insert(found.begin(), {prefix / "pgroot/bin", prefix / "lib/ql3/pgroot/bin"});
  for (const std::filesystem::path program : program_paths("postgres")) {
    found.push_back(program.parent_path());
  }
  std::erase_if(found, [&](const std::filesystem::path& bin) {
    const auto has = [&](const char* file) { return std::filesystem::exists(bin / file, ignored); };
    return !has("initdb") || !(has("../lib/ql3.so") || has("../lib/postgresql/ql3.so") ||
                               has("../lib64/pgsql/ql3.so"));
  });
  return found;
}

constexpr const char* without_glibc =
    ": it needs glibc, which this system lacks; use a glibc-based image, or pass --control";

bool has_glibc_loader() {
  return access("/lib64/ld-linux-x86-64.so.2", F_OK) == 0 ||
         access("/lib/ld-linux-aarch64.so.1", F_OK) == 0 || !static_build;
}

// Empty if the server's account cannot run the program, or if the dynamic loader prints a warning.
std::string server_major_version(const std::filesystem::path& bin,
                                 std::vector<std::string> variables = {}) {
  Pipe pipe = Pipe::make();
  const pid_t child = start_server_program({bin / "postgres", "-V"}, STDIN_FILENO,
                                           pipe.write_end.number(), std::move(variables));
  pipe.write_end.close();
  waitpid(child, nullptr, 0);
  constexpr std::string_view start = "postgres (PostgreSQL) ";
  std::string line(128, '\0');
  if (read(pipe.read_end.number(), line.data(), line.size()) < 0 || !line.starts_with(start)) {
    return {};
  }
  line.erase(0, start.size());
  return line.substr(0, line.find_first_not_of("0123456789"));
}

}  // namespace

ServerAccount server_account() {
  if (geteuid() != 0) return {geteuid(), getegid()};
  for (const char* name : {"ql3", "nobody"}) {
    if (const passwd* const entry = getpwnam(name)) return {entry->pw_uid, entry->pw_gid};
  }
  throw std::invalid_argument("PostgreSQL cannot run as root; create a user named ql3");
}

std::filesystem::path find_server_programs(const std::string& major) {
  const char* const chosen = std::getenv("QL3_POSTGRES_BIN");
  const auto candidates = chosen != nullptr && *chosen != '\0'
                              ? std::vector{std::filesystem::absolute(chosen)}
                              : server_program_candidates();
  std::filesystem::path other;
  for (const std::filesystem::path& bin : candidates) {
    const std::string version = server_major_version(bin);
    if (version.empty()) continue;
    if (major.empty() || version == major) return bin;
    if (other.empty()) other = bin;
  }
  if (!other.empty()) return other;
  if (!candidates.empty()) {
    throw std::invalid_argument(fmt::format("user {} cannot run {}{}", server_account().user,
                                            (candidates.front() / "postgres").string(),
                                            has_glibc_loader() ? "" : without_glibc));
  }
  throw StoreError(
      StoreCode::not_ready,
      "this command starts a private PostgreSQL server with the ql3 extension, and found none; "
      "install the ql3 tarball, wheel or npm package, or set QL3_POSTGRES_BIN");
}

std::vector<std::string> passwd_substitute(const std::filesystem::path& bin,
                                           const std::filesystem::path& state) {
  const ServerAccount account = server_account();
  if (getpwuid(account.user) != nullptr) return {};
  // Only the server's own loader knows whether it finds the library. A bundle has a copy.
  const std::string library = "libnss_wrapper.so";
  if (server_major_version(bin, {"LD_PRELOAD=" + library}).empty()) {
    // The server that comes with the static CLI needs no entry (packaging/parts/server).
    if (static_build) return {};
    throw std::invalid_argument(fmt::format(
        "user ID {} has no passwd entry, which PostgreSQL needs; add one, or install {}",
        account.user, library));
  }
  std::ofstream(state / "passwd") << fmt::format("ql3:x:{}:{}::/:/bin/sh\n", account.user,
                                                 account.group);
  std::ofstream(state / "group") << fmt::format("ql3:x:{}:\n", account.group);
  return {"LD_PRELOAD=" + library, "NSS_WRAPPER_PASSWD=" + (state / "passwd").string(),
          "NSS_WRAPPER_GROUP=" + (state / "group").string()};
}

pid_t start_server_program(std::vector<std::string> command, int input, int output,
                           std::vector<std::string> variables) {
  std::vector<char*> arguments;
  arguments.reserve(command.size() + 1);
  for (std::string& word : command) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  variables.emplace_back("TZ=GMT");
  // The allocator's settings, with which the tests poison freed memory.
  if (const char* const tunables = std::getenv("GLIBC_TUNABLES"))
    variables.push_back(std::string("GLIBC_TUNABLES=") + tunables);
  std::vector<char*> environment;
  environment.reserve(variables.size() + 1);
  for (std::string& variable : variables) environment.push_back(variable.data());
  environment.push_back(nullptr);
  const ServerAccount account = server_account();
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child < 0) throw std::system_error(errno, std::generic_category(), "cannot start PostgreSQL");
  if (child > 0) return child;

  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  std::signal(SIGINT, SIG_DFL);
  if (setsid() < 0 || chdir("/") != 0 || dup2(input, STDIN_FILENO) < 0 ||
      dup2(output, STDOUT_FILENO) < 0 || dup2(output, STDERR_FILENO) < 0) {
    _exit(126);
  }
  if (geteuid() == 0 &&
      (setgroups(0, nullptr) != 0 || setgid(account.group) != 0 || setuid(account.user) != 0)) {
    _exit(126);
  }
  // A change of user clears this setting, so it comes last.
  if (prctl(PR_SET_PDEATHSIG, SIGINT) != 0 || getppid() != parent) _exit(126);
  execve(arguments[0], arguments.data(), environment.data());
  _exit(127);
}

}  // namespace ql3::cli::watch
