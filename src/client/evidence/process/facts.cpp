#include "client/evidence/process/facts.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/worker/answers.hpp"

namespace ql3 {

std::string ProcessPlace::id() const {
  return fmt::format("{}/{}/{}", boot_id, pid_namespace, created.count());
}

Sighting to_sighting(const ProcessSighting& seen) {
  const nlohmann::json facts = {{"host", seen.place.host},
                                {"machine", seen.place.machine},
                                {"boot_id", seen.place.boot_id},
                                {"pid_namespace", seen.place.pid_namespace},
                                {"created", seen.place.created.count()},
                                {"pid", seen.pid},
                                {"started", seen.started.count()},
                                {"since", seen.since.count()},
                                {"shared", seen.shared},
                                {"surely_since", seen.surely_since.count()},
                                {"job", seen.job.count()},
                                {"seen_at", seen.seen_at.count()}};
  return {fmt::format("{}/{}/{}", seen.place.id(), seen.pid, seen.started.count()),
          lenient_dump(facts)};
}

std::optional<ProcessSighting> process_sighting_of(const Sighting& sighting) {
  try {
    const auto facts = nlohmann::json::parse(sighting.facts);
    ProcessSighting seen;
    facts.at("host").get_to(seen.place.host);
    facts.at("machine").get_to(seen.place.machine);
    facts.at("boot_id").get_to(seen.place.boot_id);
    facts.at("pid_namespace").get_to(seen.place.pid_namespace);
    seen.place.created = Uptime(facts.at("created").get<std::int64_t>());
    facts.at("pid").get_to(seen.pid);
    seen.started = Uptime(facts.at("started").get<std::int64_t>());
    seen.since = UnixTime(facts.at("since").get<std::int64_t>());
    facts.at("shared").get_to(seen.shared);
    seen.surely_since = UnixTime(facts.at("surely_since").get<std::int64_t>());
    seen.job = UnixTime(facts.at("job").get<std::int64_t>());
    seen.seen_at = Uptime(facts.at("seen_at").get<std::int64_t>());
    return seen;
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

}  // namespace ql3
