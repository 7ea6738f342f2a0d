// Keeps structured bindings compiling for a struct whose members have changed since a release.
// The struct lists the released ones in a static function, released_members(self).
#pragma once

#include <cstddef>
#include <tuple>
#include <type_traits>
#include <utility>

namespace ql3::bindings {

template <class Struct>
using Members = decltype(Struct::released_members(std::declval<Struct&>()));

template <std::size_t index, class Struct>
using Element = std::remove_reference<std::tuple_element_t<index, Members<Struct>>>;

// The member, with the constness and value category of `self`.
template <std::size_t index, class Self>
constexpr auto&& member(Self&& self) {
  auto& found = std::get<index>(std::remove_cvref_t<Self>::released_members(self));
  if constexpr (std::is_lvalue_reference_v<Self>) {
    return found;
  } else {
    return std::move(found);
  }
}

template <class Self, class Struct>
concept RefersTo = std::is_same_v<std::remove_cvref_t<Self>, Struct>;

}  // namespace ql3::bindings
