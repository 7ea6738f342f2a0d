// What a person can do about an error.
#pragma once

#include <string>

#include "client/store_error.hpp"

namespace ql3::cli {

// Whether a statement failed because the database has no ql3 extension.
bool lacks_extension(const StoreError& error);

// The server's own hint, else ours; empty where neither has one.
std::string hint_for(const StoreError& error);

}  // namespace ql3::cli
