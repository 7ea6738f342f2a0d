// The optional columns of a source that describe a job to an operator. No verdict depends on them.
#pragma once

namespace ql3 {

// The first that has a value is the job's type. Procrastinate has task_name, and pg-boss has queue.
inline constexpr const char* job_type_columns[] = {"job_kind", "task_name", "queue"};

// The host of a worker that is otherwise known only by its "ql3 run" tag.
inline constexpr const char* wrapper_host_column = "incarnation_host";

// A sentence for the operator about a job that needs attention.
inline constexpr const char* advice_column = "ql3_advice";

}  // namespace ql3
