// The numbers of the gateway and of the node behind it for Prometheus, made when somebody asks.
#pragma once

#include "gateway/context/environment.hpp"

#include <prometheus/metric_family.h>

#include <string>
#include <vector>

namespace crema::gateway {

/// A counter or a gauge with one value and no labels.
prometheus::MetricFamily single_metric(std::string name, const char* help, prometheus::MetricType type, double value);

std::vector<prometheus::MetricFamily> collect_metrics(resp::environment& env);

/// The "counters" in a node's status (client_backend::status), each as crema_node_NAME; none if it does not parse.
std::vector<prometheus::MetricFamily> node_metrics(const std::string& status_json);

} // namespace crema::gateway
