#include <algorithm>
#include <utility>

#include "cli/base/log.hpp"
#include "cli/watch/bridge/bridge.hpp"
#include "client/store_error.hpp"
#include "core/limits.hpp"

namespace ql3::cli::watch {

Bridge::Bridge(const ConnectionOptions& queue, const ConnectionOptions& control,
               const std::vector<Source>& sources, std::string watcher, Findings& findings)
    : watcher_(std::move(watcher)),
      findings_(findings),
      queue_options_(queue),
      queue_(queue),
      surveys_(control),
      claims_(control),
      control_(control) {
  for (const Source& source : sources) sources_.emplace(source.kind, source);
}

Result Bridge::read(const Source& source, Findings::Read what,
                    const std::function<Result()>& query) {
  try {
    Result rows = query();
    findings_.note_success(source.kind, what);
    return rows;
  } catch (const StoreError& error) {
    if (error.code() == StoreCode::cancelled) source.note_timeout();
    findings_.note_failure(source.kind, what, failure_reason(error));
    throw;
  }
}

// A failure leaves `rows.json` empty, so it confirms no claim and does not affect other kinds.
void Bridge::refresh(const Source& source, FreshRows& rows) {
  try {
    const std::string fresh = read_ahead_[source.kind].read(
        sized(source), rows.ids, rows.lost_ats, [&](const std::string& query) {
          return read(source, Findings::Read::claimed_jobs, query);
        });
    const Parameter parameters[] = {source.kind, fresh, array_parameter(rows.ids)};
    control_.query(R"(
        SELECT ql3_watch.store($1, $2, ARRAY(
          SELECT hash FROM ql3_watch.jobs WHERE kind = $1 AND id = ANY (ARRAY(
            SELECT pg_catalog.unnest($3::text[])
            EXCEPT SELECT pg_catalog.jsonb_array_elements($2::jsonb) ->> 'id')))))",
                   parameters, control_call_limit);
    rows.json = parameters[1];
  } catch (const StoreError& error) {
    log::warn("{}: could not refresh jobs for a claim: {}", source.kind, failure_reason(error));
  }
}

// The current additional columns of each claimed job whose attempt is still running, by id.
std::map<std::string, std::string> Bridge::confirm(const Source& source, const FreshRows& named,
                                                   const std::vector<ClaimedTarget>& claimed) {
  FreshRows rows;
  std::vector<Parameter> run_ids;
  bool all_named = true;
  for (const ClaimedTarget& claim : claimed) {
    const Target& job = claim.target;
    if (job.kind != source.kind || !job.lost_at) continue;
    rows.ids.push_back(job.id);
    rows.lost_ats.push_back(*job.lost_at);
    run_ids.push_back(job.run_id);
    if (std::find(named.ids.begin(), named.ids.end(), job.id) == named.ids.end()) all_named = false;
  }
  if (rows.ids.empty()) return {};
  if (!all_named) refresh(source, rows);

  const Parameter parameters[] = {all_named ? named.json : rows.json, array_parameter(rows.ids),
                                  array_parameter(run_ids), array_parameter(rows.lost_ats)};
  const Result same = control_.query(R"(
      SELECT id, source FROM pg_catalog.jsonb_populate_recordset(NULL::ql3_watch.jobs, $1)
        JOIN unnest($2::text[], $3::text[], $4::timestamptz[]) AS claimed (id, run_id, lost_at)
       USING (id, run_id, lost_at))",
                                     parameters, control_call_limit);
  std::map<std::string, std::string> columns;
  for (int row = 0; row < same.rows(); ++row) columns.emplace(same.text(row, 0), same.text(row, 1));
  return columns;
}

// The mirror only selects the jobs. A probe gets a row that was read for this claim.
std::vector<ClaimedTarget> Bridge::claim_jobs(const ClaimRequest& request, const NamedJobs& jobs,
                                              const ClaimToken& token, Clock::Length limit) {
  for (const auto& [kind, source] : sources_) {
    findings_.note_claim(kind);
    if (read_ahead_[kind].has_backlog()) findings_.note_backlog();
    // An unreadable kind offers no job, so nothing else would repeat that read.
    FreshRows none;
    if (findings_.summary(kind).failures.contains(Findings::Read::claimed_jobs))
      refresh(source, none);
  }
  std::map<std::string, FreshRows> named;
  for (std::size_t at = 0; at < jobs.ids.size(); ++at) {
    named[jobs.kinds[at]].ids.push_back(jobs.ids[at]);
    named[jobs.kinds[at]].lost_ats.push_back(jobs.lost_ats[at]);
  }
  for (auto& [kind, rows] : named) refresh(sources_.at(kind), rows);
  std::vector<ClaimedTarget> claimed = surveys_.claim_jobs(request, jobs, token, limit);

  std::map<std::string, std::map<std::string, std::string>> columns;
  for (const auto& [kind, source] : sources_) columns[kind] = confirm(source, named[kind], claimed);
  std::vector<ClaimedTarget> confirmed;
  std::vector<Held> outdated;
  for (ClaimedTarget& claim : claimed) {
    Target& job = claim.target;
    if (columns[job.kind].contains(job.id)) {
      if (job.source) job.source = columns[job.kind][job.id];
      confirmed.push_back(std::move(claim));
    } else {
      outdated.push_back({job.kind, job.id, claim.version});
    }
  }
  if (!outdated.empty()) claims_.give_back({request.owner, token}, outdated, limit);
  last_claim_ = confirmed;
  return confirmed;
}

std::vector<Settled> Bridge::settle_page(const Holder& holder,
                                         std::span<const Settlement> settlements,
                                         Clock::Length limit) {
  std::vector<Settled> results = claims_.settle_page(holder, settlements, limit);
  for (std::size_t at = 0; at < settlements.size(); ++at) {
    const Held& held = settlements[at].held;
    const auto claim = std::ranges::find_if(last_claim_, [&](const ClaimedTarget& each) {
      return each.target.id == held.id && each.target.kind == held.kind;
    });
    if (claim == last_claim_.end() || results.at(at) != Settled::settled) continue;
    findings_.note_job_check(*claim, settlements[at]);
  }
  return results;
}

QueueCall Bridge::verdict_call(const Source& source) {
  const bool has_backlog = read_ahead_[source.kind].has_backlog();
  return [this, &source, has_backlog](const std::string& query) {
    return has_backlog ? side_reads_.call(queue_, source, query)
                       : queue_.call(source, query).optional_text(0, 0);
  };
}

Delivery Bridge::start_delivery(const Source& source, const std::string& verdicts) {
  last_reply_ = std::async(apply_verdicts, verdict_call(source), std::cref(source), verdicts);
  return [this, &source, verdicts, reply = last_reply_] {
    return finish_verdicts(control_, source, verdicts, reply.get());
  };
}

std::vector<Concluded> Bridge::conclude_page(const Holder& holder,
                                             std::span<const Conclusion> conclusions,
                                             Clock::Length limit) {
  std::vector<Concluded> results = claims_.conclude_page(holder, conclusions, limit);
  for (const auto& [kind, source] : sources_) {
    std::vector<std::string> ids;
    std::vector<std::size_t> positions;
    for (std::size_t at = 0; at < conclusions.size(); ++at) {
      if (conclusions[at].held.kind != kind || results.at(at) != Concluded::concluded) continue;
      ids.push_back(conclusions[at].held.id);
      positions.push_back(at);
    }
    if (ids.empty()) continue;
    const Parameter verdicts = take_verdicts(control_, source, array_parameter(ids), watcher_);
    if (last_reply_.valid()) last_reply_.wait();
    if (verdicts && std::ssize(ids) == page_size_max && read_ahead_[kind].has_backlog()) {
      delivery_ = start_delivery(source, *verdicts);
      break;
    }
    const auto outcomes = send_verdicts(control_, verdict_call(source), source, verdicts);
    for (const std::size_t at : positions) {
      const auto outcome = outcomes.find(conclusions[at].held.id);
      results[at] = outcome == outcomes.end() ? Concluded::stale : outcome->second;
    }
  }
  return results;
}

}  // namespace ql3::cli::watch
