// Keeps credentials out of messages that quote user input.
#pragma once

#include <string>
#include <string_view>

namespace ql3::input {

// Replaces with *** the password of a URL, the value after "password=", "token=" and the like, and
// JSON Web Tokens. It also works on text that was cut off in the middle of the secret.
std::string redact_secrets(std::string_view message);

}  // namespace ql3::input
