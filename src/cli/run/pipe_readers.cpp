#include "cli/run/pipe_readers.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/ranges.h>
#include <unistd.h>

#include "cli/log.hpp"
#include "cli/run/descendants.hpp"
#include "cli/run/system.hpp"

namespace ql3::cli::wrapper {

namespace {

// A log filter needs a moment for the last lines.
constexpr std::chrono::seconds time_for_last_lines{1};

std::set<std::string> names_of_living(const std::vector<ProcessEntry>& processes) {
  std::set<std::string> names;
  for (const ProcessEntry& entry : processes) {
    if (!entry.ended) names.insert(entry.name);
  }
  return names;
}

std::map<PipeId, std::vector<std::string>> readers_by_input(const std::vector<ProcessEntry>& tree) {
  std::map<PipeId, std::vector<std::string>> readers;
  for (const ProcessEntry& entry : tree) {
    if (const auto pipe = pipe_at(entry.name, STDIN_FILENO)) readers[*pipe].push_back(entry.name);
  }
  return readers;
}

void kill_readers(const std::set<std::string>& readers) {
  if (readers.empty()) return;
  std::set<std::string> programs;
  for (const std::string& reader : readers) {
    const std::string name = proc_entry_file(reader, "comm").value_or("");
    programs.insert(name.substr(0, name.find('\n')));
  }
  kill_families(readers);
  log::warn(
      "killed {} without a stop signal, so that no pipe's reader takes a part of its input for the "
      "whole; if that was the worker, move the pipe outside the wrapper: "
      "bash -c 'exec ql3 run OPTIONS -- WORKER < <(WRITER)'",
      fmt::join(programs, ", "));
}

}  // namespace

void PipeReaders::prepare_stop(const std::vector<ProcessEntry>& orphans,
                               const Filter& is_addressed) {
  const auto is_new = [this](const ProcessEntry& entry) { return !decided_.contains(entry.name); };
  if (std::ranges::none_of(orphans, is_new)) return;
  // If a shell ended during the caller's scan, only this one has all of its pipeline.
  const std::vector<ProcessEntry> tree = descendant_proc_entries();
  std::set<std::string> new_orphans;
  for (const ProcessEntry& entry : tree) {
    if (is_addressed(entry) && is_new(entry)) new_orphans.insert(entry.name);
  }
  find_links(tree, new_orphans);
  if (new_orphans.size() > 1) hold_redirected_outputs(tree, new_orphans);

  for (const ProcessEntry& orphan : orphans) {
    if (!decided_.insert(orphan.name).second) continue;
    const std::optional<PipeId> input = pipe_at(orphan.name, STDIN_FILENO);
    if (input && pipes_.contains(*input) && !pipes_.at(*input).reader_gets_signal)
      readers_.emplace(orphan.name, *input);
  }
  if (new_orphans.size() > 1) hold_other_inputs(new_orphans);
}

void PipeReaders::hold(const std::string& writer, int descriptor, PipeId pipe) {
  if (pipes_.contains(pipe) && pipes_.at(pipe).write_end.open()) return;
  Descriptor end = open_write_end(writer, descriptor, pipe);
  if (end.open()) pipes_[pipe].write_end = std::move(end);
}

// A pipe that is nobody's standard input is no link of a pipeline. A process manager or a job
// collects a program's output from it, and waits for its end.
void PipeReaders::find_links(const std::vector<ProcessEntry>& tree,
                             const std::set<std::string>& orphans) {
  const auto inputs = readers_by_input(tree);
  if (inputs.empty()) return;
  std::map<std::string, std::string> ancestors;
  for (const ProcessEntry& writer : tree) {
    const auto above = ancestors.find(writer.parent);
    const std::string ancestor = above == ancestors.end() ? writer.name : above->second;
    ancestors[writer.name] = ancestor;
    for (const int stream : {STDOUT_FILENO, STDERR_FILENO}) {
      const std::optional<PipeId> pipe = pipe_at(writer.name, stream);
      if (!pipe || !inputs.contains(*pipe)) continue;
      for (const std::string& reader : inputs.at(*pipe)) {
        // In "worker < <(feed)", the writer is the reader's child, and so gets no signal.
        if (reader == ancestor) continue;
        if (orphans.contains(writer.name)) {
          hold(writer.name, stream, *pipe);
          break;
        }
        // Nor does any other writer that has its parent. Its reader waits, and sees a true end.
        if (orphans.contains(reader)) pipes_.try_emplace(*pipe);
      }
    }
  }
}

// In "(a >file; b) | c", the shell keeps the pipe on another descriptor while a runs. Only an older
// orphan counts, because a manager's later children can inherit its pipes to the earlier ones.
void PipeReaders::hold_redirected_outputs(const std::vector<ProcessEntry>& tree,
                                          const std::set<std::string>& orphans) {
  std::map<PipeId, std::pair<std::string, int>> writers;
  for (const ProcessEntry& entry : tree) {
    if (!orphans.contains(entry.name)) continue;
    const std::optional<PipeId> input = pipe_at(entry.name, STDIN_FILENO);
    if (input && writers.contains(*input)) {
      const auto& [writer, descriptor] = writers.at(*input);
      hold(writer, descriptor, *input);
    }
    for (const auto& [pipe, descriptor] :
         pipes_written_by(entry.name).value_or(std::map<PipeId, int>())) {
      writers.try_emplace(pipe, entry.name, descriptor);
    }
  }
}

// In "export -f >(upload)" and "upload <fifo & export fifo", the writer has the pipe on another
// descriptor, and may be the younger one. So may a program that has only inherited a worker's pipe.
// Such a reader therefore gets the signal, but not the end of its input before that.
void PipeReaders::hold_other_inputs(const std::set<std::string>& orphans) {
  std::set<PipeId> inputs;
  for (const std::string& orphan : orphans) {
    const std::optional<PipeId> input = pipe_at(orphan, STDIN_FILENO);
    if (input && !pipes_.contains(*input)) inputs.insert(*input);
  }
  if (inputs.empty()) return;
  for (const std::string& orphan : orphans) {
    for (const auto& [pipe, descriptor] :
         pipes_written_by(orphan).value_or(std::map<PipeId, int>())) {
      if (!inputs.contains(pipe)) continue;
      hold(orphan, descriptor, pipe);
      if (pipes_.contains(pipe)) pipes_.at(pipe).reader_gets_signal = true;
    }
  }
}

// Any descriptor counts, because a writer may have redirected its output for a while. A process
// that hides its descriptors may be a worker that still logs.
std::set<PipeId> PipeReaders::fed_pipes(const std::vector<ProcessEntry>& tree) const {
  std::set<PipeId> fed;
  const auto lacks_writer = [&fed](const auto& link) { return !fed.contains(link.first); };
  for (const ProcessEntry& entry : tree) {
    for (const int stream : {STDOUT_FILENO, STDERR_FILENO}) {
      if (const auto pipe = pipe_at(entry.name, stream)) fed.insert(*pipe);
    }
  }
  // This saves reading all descriptors during the usual drain.
  if (std::ranges::none_of(pipes_, lacks_writer)) return fed;
  for (const std::string& process : names_of_living(tree)) {
    if (const auto written = pipes_written_by(process)) {
      for (const auto& output : *written) fed.insert(output.first);
    } else {
      for (const auto& link : pipes_) fed.insert(link.first);
    }
  }
  return fed;
}

std::optional<Clock::Time> PipeReaders::end_unfed(bool writers_are_stuck) {
  if (pipes_.empty()) return std::nullopt;
  const std::vector<ProcessEntry> tree = descendant_proc_entries();
  const std::set<std::string> living = names_of_living(tree);
  std::erase_if(readers_, [&](const auto& reader) { return !living.contains(reader.first); });

  const std::set<PipeId> fed = writers_are_stuck ? std::set<PipeId>() : fed_pipes(tree);
  const Clock::Time now = BootClock::now();
  std::optional<Clock::Time> next;
  std::set<PipeId> due;
  for (auto& [pipe, link] : pipes_) {
    if (fed.contains(pipe)) {
      link.closes_at.reset();
    } else if (link.closes_at && now >= *link.closes_at) {
      due.insert(pipe);
    } else {
      link.closes_at = link.closes_at.value_or(now + time_for_last_lines);
      next = earliest_time(next, link.closes_at);
    }
  }

  std::set<std::string> doomed;
  for (const auto& [reader, input] : readers_) {
    if (due.contains(input)) doomed.insert(reader);
  }
  kill_readers(doomed);
  for (const std::string& reader : doomed) readers_.erase(reader);
  // A reader that still has its parent now sees the end, for which that parent may be waiting.
  for (const PipeId& pipe : due) pipes_.erase(pipe);
  return next;
}

}  // namespace ql3::cli::wrapper
