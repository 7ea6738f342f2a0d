// The database behind ql3 top, which this folder has the parts of, on a thread of its own: a server
// that does not answer must not keep the keys from working.
#pragma once

#include <condition_variable>
#include <deque>
#include <mutex>
#include <string>
#include <thread>

#include "cli/base/command.hpp"
#include "cli/screens/top/model.hpp"

namespace ql3::cli {

// One look. Bounded by the views, and by `rows_max` of each. StoreError.
TopSnapshot read_snapshot(Connection& connection);

class TopFeed {
 public:
  // One thing that happened: a look, a look that failed, or the answer of a release.
  struct News {
    std::optional<TopSnapshot> seen;
    std::string lost;
    std::string told;
  };

  // `wake` is an eventfd that is written for every piece of news.
  TopFeed(const DatabaseOptions& options, Milliseconds interval, int wake);

  void look_now();
  void release(TopRelease wish);
  std::deque<News> take();
  // Nothing is being asked, so that the end need not wait.
  bool idle() const;

 private:
  void run(const std::stop_token& stop);
  void publish(News news);
  News look();
  News act(const TopRelease& wish);

  Connection reading_;
  Connection acting_;
  std::string warning_;  // of the last release, which would have ended its job
  const Milliseconds interval_;
  const int wake_;
  mutable std::mutex mutex_;
  std::condition_variable_any changed_;
  bool wanted_ = false;
  bool busy_ = false;
  std::deque<TopRelease> wishes_;
  std::deque<News> news_;
  std::jthread thread_;  // its end waits for a statement in flight
};

ConnectionOptions top_connection(const DatabaseOptions& options, bool writes = false);

}  // namespace ql3::cli
