// The type of SupervisorOptions::page_size, which was an int in the first release and a
// std::optional<int> in the second. Source code written for either compiles with it.
#pragma once

#include <optional>

namespace ql3 {

class PageSize : public std::optional<int> {
 public:
  using std::optional<int>::optional;
  constexpr PageSize() = default;
  constexpr PageSize(std::optional<int> size) : std::optional<int>(size) {}

  // Read as an int, an unset size is the size of the first batch.
  constexpr operator const int&() const { return has_value() ? **this : initial; }
  // Keeps std::optional<int> from using that conversion, so a copy of an unset size stays unset.
  explicit operator int() const = delete;

  constexpr PageSize& operator+=(int n) { return *this = value_or(initial) + n; }
  constexpr PageSize& operator-=(int n) { return *this = value_or(initial) - n; }
  constexpr PageSize& operator*=(int n) { return *this = value_or(initial) * n; }
  constexpr PageSize& operator/=(int n) { return *this = value_or(initial) / n; }

 private:
  static constexpr int initial = 16;
};

}  // namespace ql3
