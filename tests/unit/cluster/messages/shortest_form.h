// A message without the optional end of its head that names a release.
#pragma once

#include <variant>

#include "cluster/api/release.h"

namespace cartwheel {

template <typename... Messages>
std::variant<Messages...> WithoutRelease(std::variant<Messages...> message) {
  std::visit(
      [](auto& m) {
        if constexpr (requires { m.release; }) m.release = Release();
        if constexpr (requires { m.imports; }) {
          m.backup_ms = 0;
          m.imports.clear();
        }
        if constexpr (requires { m.occupant; }) m.occupant = 0;
        if constexpr (requires { m.has_strict; }) m.has_strict = false;
        if constexpr (requires { m.lean; }) m.lean = false;
        if constexpr (requires { m.terms; }) m.terms = {};
        if constexpr (requires { m.is_behind&& m.is_full; }) m.is_behind = m.is_full = false;
        if constexpr (requires { m.pauses; }) m.pauses = 0;
        if constexpr (requires { m.has_sums; }) m.has_sums = false;
        if constexpr (requires { m.only_checks_names; }) m.only_checks_names = false;
        if constexpr (requires { m.is_plain; }) m.is_plain = false;
        if constexpr (requires { m.expiring; }) m.expiring = false;
        if constexpr (requires {
                        m.names;
                        m.peeks;
                      })
          m.peeks = false;
      },
      message);
  return message;
}

}  // namespace cartwheel
