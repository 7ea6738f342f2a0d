// Proves from a state file whose lock is free that its wrapper's whole process tree is gone. A
// wrong proof requeues a live job, so every doubt means no proof.
#pragma once

#include <string>

#include <nlohmann/json_fwd.hpp>

#include "client/base/process.hpp"

namespace ql3::cli::wrapper {

// The kernel kills all processes of a PID namespace when the first one ends.
// REQUIRES: this is the outer process.
bool container_ends_with_wrapper();

// Why no successor could use the lock on this file; empty if one can.
std::string obstacle_to_proof(const Descriptor& file, const std::string& tag);

// Why a successor will probably be unable to use a file that has no such obstacle; empty if there
// is no reason to expect that.
std::string doubt_about_proof();

// What the outer process stores in its file for gap_in_proof().
nlohmann::json place_of_proof(const Descriptor& file);

// Why the death is not proven; empty if it is.
// REQUIRES: the caller holds a lock on `file`, which contains `place`.
std::string gap_in_proof(const nlohmann::json& place, const Descriptor& file,
                         const std::string& tag);

}  // namespace ql3::cli::wrapper
