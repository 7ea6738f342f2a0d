// Support for the update scripts (src/sql/updates/common). The SQL function exists only while one runs.
#include "pg/server/arguments.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

namespace {

// While this exists, the server attributes neither objects nor privileges to the extension.
class extension_script_pause {
 public:
  extension_script_pause() noexcept { creating_extension = false; }
  ~extension_script_pause() { creating_extension = true; }
  extension_script_pause(const extension_script_pause&) = delete;
  extension_script_pause& operator=(const extension_script_pause&) = delete;
};

Datum run_outside_extension(FunctionCallInfo fcinfo) {
  if (!creating_extension)
    throw error(sqlstate::not_in_prerequisite_state, "this function can only be called from an extension script");
  Datum const sql = arguments(fcinfo).datum(0, "statement", TEXTOID);
  extension_script_pause const paused;
  call([&] {
    SPI_connect();
    int const code = SPI_execute(TextDatumGetCString(sql), false, 0);
    if (code < 0) elog(ERROR, "a statement of the update script failed: %s", SPI_result_code_string(code));
    SPI_finish();
  });
  return Datum(0);
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_run_outside_extension, ql3::pg::run_outside_extension)
