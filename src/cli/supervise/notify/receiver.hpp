// The program or the URL of --on-recovery.
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "client/clock.hpp"

namespace ql3::cli::notify {

// Thread rule: any thread, also several at once.
class Receiver {
 public:
  // Throws std::invalid_argument. No message has a part of a URL, which may be a secret.
  Receiver(const std::string& typed, std::string ca_file);

  // Passes one line on. Returns why that has failed, or an empty string.
  [[nodiscard]] std::string deliver(const std::string& line, Clock::Length timeout,
                                    const std::stop_token& stop) const;

 private:
  [[nodiscard]] std::string run_program(const std::string& line, Clock::Length timeout,
                                        const std::stop_token& stop) const;

  std::string url_;
  std::string ca_file_;
  std::string path_;
  std::vector<std::string> environment_;
};

}  // namespace ql3::cli::notify
