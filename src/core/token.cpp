#include "token.hpp"

#include "error.hpp"

namespace ql3 {

void check_token(const unsigned char (&bytes)[16], std::string_view argument) {
  if (is_random_uuid(bytes)) return;
  message_text<error_text_max> message;
  message << argument << " is not a random uuid";
  throw error(sqlstate::invalid_parameter, message,
              "Use a version 4 or 7 UUID, for example from gen_random_uuid().");
}

}  // namespace ql3
