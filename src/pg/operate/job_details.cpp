// ql3_job_details. Every profile may call it, so it returns only the columns that are meant for operators.
#include "core/job_columns.hpp"
#include "pg/operate/job_batch.hpp"
#include "pg/server/result_set.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

namespace {

constinit statement select_detail_columns{
    "SELECT coalesce(jsonb_object_agg(key, value), '{}')::text FROM jsonb_each($1::jsonb)"
    " WHERE key = ANY ($2) AND value <> 'null'",
    TEXTOID, TEXTARRAYOID};

Datum detail_column_names() {
  bounded<std::string_view> names{wrapper_host_column, advice_column};
  for (const char* const name : job_type_columns) names.emplace_back(name);
  return text_array(names);
}

bounded<wanted_row> read_detail_request(const arguments& given) {
  bounded<wanted_row> wanted;
  for (std::string_view const id : given.texts(1, "ids")) {
    check_id(id, "ids");
    wanted.push_back({id, {}, false, {}});
  }
  if (given.is_null(2)) return wanted;
  bounded<instant> const times = given.times(2, "lost_ats");
  check_same_length(static_cast<std::int64_t>(times.size()), "lost_ats", static_cast<std::int64_t>(wanted.size()),
                    "ids");
  for (std::size_t at = 0; at < wanted.size(); ++at) wanted[at].lost_at = times[at];
  return wanted;
}

Datum sql_job_details(FunctionCallInfo fcinfo) {
  arguments const given(fcinfo);
  std::string_view const kind = given.kind(0);
  bounded<wanted_row> wanted = read_detail_request(given);
  result_set result(fcinfo);
  in_reading_session([&] {
    source_reader reader(job_source(any_profile, kind));
    reader.look_up(wanted.data(), static_cast<int>(wanted.size()));
    require_readable(reader);
    Datum const names = detail_column_names();
    for (const wanted_row& job : wanted) {
      if (!job.listed || (job.lost_at && *job.lost_at != job.now.lost_at)) continue;
      rows const found = select_detail_columns.run(params().text(job.now.further.value_or("{}")).add(names));
      result_row().text(job.id).json(found.text(0, 1)).into(result);
    }
  });
  return Datum(0);
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_job_details, ql3::pg::sql_job_details)
