// The application's name for what a job does, such as send_invoice.
#pragma once

#include <string>
#include <string_view>

namespace ql3::cli {

// `columns` is a JSON object of a source's additional columns. Empty if they name no type.
std::string job_type_of(std::string_view columns);

}  // namespace ql3::cli
