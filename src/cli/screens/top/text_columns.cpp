#include "cli/screens/top/text_columns.hpp"

#include <cwchar>

#include "core/utf8.hpp"

namespace ql3::cli {

std::string in_columns(std::string_view text, int columns) {
  std::string out;
  int used = 0;
  // Where the mark of a cut goes, should the text not fit.
  std::size_t mark = 0;
  int mark_at = 0;
  while (!text.empty()) {
    const std::string_view front = text.substr(0, utf8_character(text, 0));
    int width = front.empty() ? -1 : wcwidth(static_cast<wchar_t>(decode_code_point(front)));
    const bool shown = width >= 0;
    if (!shown) width = 1;
    if (used + width > columns) {
      if (columns < 1) return {};
      out.resize(mark);
      out += "…";
      used = mark_at + 1;
      break;
    }
    out += shown ? front : "?";
    used += width;
    text.remove_prefix(front.empty() ? 1 : front.size());
    if (used < columns) {
      mark = out.size();
      mark_at = used;
    }
  }
  out.append(static_cast<std::size_t>(columns > used ? columns - used : 0), ' ');
  return out;
}

}  // namespace ql3::cli
