// What libpq before 16 does not tell about a certificate that it refuses.
#pragma once

#include <vector>

namespace ql3 {

// Whether the server's certificate is out of date; `names` and `values` are those of
// PQconnectdbParams. It shakes hands once more without a check, and leaves before anything is
// sent to the server: no name, no password. 5 s at most.
bool certificate_has_expired(std::vector<const char*> names, std::vector<const char*> values);

}  // namespace ql3
