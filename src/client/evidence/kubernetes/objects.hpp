// Extracts the fields that the probe needs from the objects of the Kubernetes API.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>

#include <nlohmann/json.hpp>

#include "client/evidence/kubernetes/facts.hpp"

namespace ql3::kube {

using Path = std::initializer_list<const char*>;

// A missing field, or one of another type, yields null, an empty string or nothing.
const nlohmann::json& field_at(const nlohmann::json& object, Path path);
std::string text_at(const nlohmann::json& object, Path path);
std::optional<UnixTime> time_at(const nlohmann::json& object, Path path);

Pod parse_pod(const nlohmann::json& object, const std::string& name_space);
Node parse_node(const nlohmann::json& object);

}  // namespace ql3::kube
