#include "cli/run/death_proof.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <thread>

#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "cli/run/processes.hpp"
#include "cli/run/shell_above.hpp"
#include "cli/run/survivors.hpp"

namespace ql3::cli::wrapper {

namespace {

constexpr const char* hidden_processes =
    "/proc hides other processes, as with ProtectProc=invisible or hidepid";

// On NFS, SMB and FUSE, a live process can lose its lock, or hold it for one client only.
bool has_local_locks(const Descriptor& file) {
  // From statfs(2) and OpenZFS: ext2 to ext4, XFS, Btrfs, tmpfs, ramfs, OverlayFS, F2FS and ZFS.
  constexpr std::uint32_t local[] = {0xEF53,     0x58465342, 0x9123683E, 0x01021994,
                                     0x858458F6, 0x794C7630, 0xF2F52010, 0x2FC12FC1};
  struct statfs system {};
  return fstatfs(file.number(), &system) == 0 &&
         std::ranges::count(local, static_cast<std::uint32_t>(system.f_type)) > 0;
}

std::string current_boot_id() {
  return proc_entry_file("sys", "kernel/random/boot_id").value_or("").substr(0, 36);
}

// Within one boot, no other file has these numbers while the wrapper keeps this one open.
std::string locked_file_identity(const Descriptor& file) {
  struct stat status {};
  fstat(file.number(), &status);
  return fmt::format("{}/{}/{}", current_boot_id(), status.st_dev, status.st_ino);
}

std::string own_pid_namespace() {
  std::error_code error;
  return std::filesystem::read_symlink("/proc/self/ns/pid", error);
}

}  // namespace

bool container_ends_with_wrapper() {
  if (getpid() == 1) return true;
  if (getppid() != 1 || own_proc_entry() != std::to_string(getpid())) return false;
  // With an older sibling, the wrapper is an orphan that the init program has adopted.
  return is_minimal_init("1") &&
         std::ranges::count(all_proc_entries(), "1", &ProcessEntry::parent) == 1;
}

std::string obstacle_to_proof(const Descriptor& file, const std::string& tag) {
  if (!has_local_locks(file)) return "the directory is not on a local file system";
  if (current_boot_id().empty() || own_pid_namespace().empty()) return "/proc is not mounted";
  if (!container_ends_with_wrapper() && !can_mark_descendants(tag)) {
    return "the hard limit on file locks is set";
  }
  return {};
}

std::string doubt_about_proof() {
  if (container_ends_with_wrapper()) return {};
  if (!proc_shows_every_process()) return hidden_processes;
  // The shell form of a Dockerfile's CMD: the next container cannot see this one's processes.
  if (getppid() != 1 || !is_shell("1")) return {};
  return "a shell is the container's first process; start ql3 run with exec";
}

nlohmann::json place_of_proof(const Descriptor& file) {
  return {{"file", locked_file_identity(file)},
          {"pid_namespace", own_pid_namespace()},
          {"ends_container", container_ends_with_wrapper()}};
}

std::string gap_in_proof(const nlohmann::json& place, const Descriptor& file,
                         const std::string& tag) {
  // A copied directory, a disk snapshot or an image layer has a free lock while the wrapper lives.
  // After a reboot, the disk cannot be told from its clone on another machine.
  if (!place.is_object()) return "its wrapper has warned that it could leave no proof";
  if (place.at("file") != locked_file_identity(file)) {
    return "the host has restarted, or the file is a copy";
  }

  // On a host, or in a pod that shares its PID namespace, a child in another process group
  // outlives the wrapper. A namespace's number is reused only when that namespace is empty.
  const bool sees_tree = place.at("pid_namespace") == own_pid_namespace();
  const bool ends_container = place.at("ends_container").get<bool>();
  if (!ends_container && !sees_tree) return "its processes ran in another PID namespace";
  if (!ends_container && !proc_shows_every_process()) return hidden_processes;

  // The kernel releases the wrapper's lock just before it kills the rest of the container.
  std::this_thread::sleep_for(std::chrono::milliseconds(100));
  // One scan can miss a process that forks and exits.
  for (int scan = 0; scan < 2; ++scan) {
    if (has_tagged_process(tag)) return "one of its processes is still running";
  }
  return {};
}

}  // namespace ql3::cli::wrapper
