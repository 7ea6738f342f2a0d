#include "cli/run/terminal_signals.hpp"

#include <array>
#include <csignal>

#include <poll.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/run/signal_relay.hpp"

namespace ql3::cli::wrapper {

Descriptor connect_terminal_sentinel(Descriptor& keeper_end) {
  std::array<int, 2> ends{};
  if (tcgetpgrp(STDIN_FILENO) < 0 ||
      socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return Descriptor();
  keeper_end = Descriptor(ends[0]);
  return Descriptor(ends[1]);
}

void report_terminal_signals(int socket) {
  pid_t group = 0;
  if (read(socket, &group, sizeof group) != sizeof group || setpgid(0, group) != 0) return;
  sigset_t keys;
  sigemptyset(&keys);
  sigaddset(&keys, SIGINT);
  sigaddset(&keys, SIGQUIT);
  const Descriptor signals(signalfd(-1, &keys, SFD_NONBLOCK));
  std::array<pollfd, 2> events{{{socket, POLLIN, 0}, {signals.number(), POLLIN, 0}}};
  // The keeper closes its end after the command's exit. A signal that caused it is pending by then.
  while (events[0].revents == 0) {
    poll(events.data(), events.size(), -1);
    for (signalfd_siginfo received{}; read(signals.number(), &received, sizeof received) > 0;) {
      // The keeper and the worker signal this group too.
      if (received.ssi_code != SI_KERNEL) continue;
      const auto byte = static_cast<unsigned char>(received.ssi_signo);
      send(socket, &byte, 1, MSG_NOSIGNAL);
    }
  }
}

TerminalSignals::TerminalSignals(int socket, pid_t worker_group) : socket_(socket) {
  if (socket_ >= 0) send(socket_, &worker_group, sizeof worker_group, MSG_NOSIGNAL);
}

std::vector<int> TerminalSignals::take(bool is_last) {
  std::vector<int> signals;
  if (socket_ < 0) return signals;
  if (is_last) shutdown(socket_, SHUT_WR);
  const int limit = is_last ? static_cast<int>(SignalRelay::window.count()) : 0;
  for (pollfd event{socket_, POLLIN, 0}; poll(&event, 1, limit) > 0;) {
    unsigned char signal = 0;
    if (read(socket_, &signal, 1) != 1) {
      socket_ = -1;
      break;
    }
    signals.push_back(signal);
  }
  if (is_last) socket_ = -1;
  return signals;
}

}  // namespace ql3::cli::wrapper
