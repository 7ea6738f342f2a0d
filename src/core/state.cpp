#include "state.hpp"

#include <iterator>

#include "error.hpp"

namespace ql3 {

namespace {

// "resolved, retry or manual"
message_text<error_text_max> all_dispositions() noexcept {
  message_text<error_text_max> list;
  std::size_t left = std::size(disposition_words);
  for (const std::string_view word : disposition_words) {
    --left;
    list << word << (left > 1 ? ", " : left == 1 ? " or " : "");
  }
  return list;
}

}  // namespace

disposition check_disposition(std::string_view word, std::string_view argument) {
  const std::optional<disposition> value = parse_disposition(word);
  if (value) return *value;
  message_text<error_text_max> message;
  message << argument << " " << quoted{word} << " is not known";
  throw error(sqlstate::invalid_parameter, message,
              (message_text<error_text_max>() << "Use " << all_dispositions().view()
                                              << ", or a verdict: running, unknown or not_running.")
                  .view());
}

void check_delay_allowed(disposition value, bool delay_given, std::string_view argument) {
  if (!delay_given || waits(value)) return;
  message_text<error_text_max> message;
  message << argument << " cannot be used with disposition " << to_text(value);
  throw error(sqlstate::invalid_parameter, message, "Omit it, or use the disposition retry.");
}

}  // namespace ql3
