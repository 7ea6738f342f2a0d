// The attached sources, as the table has them, and resolving one to the relation it names now.
#pragma once

#include "pg/server/arguments.hpp"
#include "pg/session/granted_kinds.hpp"

namespace ql3::pg {

// A row of ql3.recovery_sources. Views live in the memory of the call.
struct source {
  std::string_view kind;
  std::int64_t generation;
  std::string_view schema;
  std::string_view name;
  std::string_view owner;
  Oid owner_id;
  bool of_extension;  // attached by the script of one
  std::optional<std::string_view> transition_schema;
  std::optional<std::string_view> transition_name;
  std::optional<std::int32_t> max_failures;
  std::optional<std::int64_t> max_hold;
  std::int64_t version_floor;
  std::optional<std::string_view> paused;  // the reason, while it is paused
};

// Why a source cannot be read.
struct blindness {
  char sqlstate[6];
  char message[256];
};

// The built-in kind comes on top of the users' sources.
template <class T>
using per_source = boost::container::static_vector<T, sources_max + 1>;

// Every attached source, in kind order.
per_source<source> attached_sources();

// The sources of the kinds asked for, in kind order; all attached ones that are granted when `kinds` is absent.
// 42501 for a kind that is not granted; 55000 when nothing is attached; 42704 for a kind that is not.
per_source<source> sources_of(const std::optional<kind_list>& kinds, const granted_kinds& mine);

// Those that are not paused, with a warning for each that is; `all_kinds`: the caller named none. 55000 when nothing is
// left to claim: a pause must not look like an empty page.
per_source<source> unpaused(const per_source<source>& sources, bool all_kinds);
// 55000 for a paused source.
[[noreturn]] void refuse_paused(const source& which);

// The floor of a kind as committed now: read after a target was found to have no row, it is above every version that
// a pruned row of that target had.
std::int64_t current_floor(std::string_view kind);

// The source of one kind, or none when it is not attached. Never read as "any": 42704 belongs to the caller.
std::optional<source> source_of(std::string_view kind);

// The attached sources of a page's kinds, each read once.
class page_sources {
 public:
  // nullptr when the kind is not attached.
  const source* of(std::string_view kind);

 private:
  struct known {
    std::string_view kind;
    std::optional<source> from;
  };
  bounded<known> known_;
};

// 42704 for a kind that was never attached: a typo, not an empty answer.
void require_known_kind(std::string_view kind);

// Kinds argument of claim and observe: absent when NULL; each checked.
std::optional<kind_list> read_kinds(const arguments& given, int position);

// The relation that a source's name refers to now.
struct resolved_source {
  Oid relation;
  Oid owner;
};

// 42P01 when the relation is gone, 42501 when it belongs to somebody else: as blindness, never as an error. A renamed
// owner is the same one; what the script of an extension attached belongs to whoever has the extension.
std::optional<blindness> resolve(const source& from, resolved_source& to);

// The name of the preset whose view the source is, with underscores for hyphens; or nothing.
std::optional<std::string_view> preset_of(const source& from);

blindness blind(const char* sqlstate, std::string_view message);
blindness blind(const ErrorData* raised);
void warn_blind(const source& which, const blindness& why);

}  // namespace ql3::pg
