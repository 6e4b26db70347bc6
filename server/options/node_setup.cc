#include "server/options/node_setup.h"

#include <algorithm>
#include <string>

#include "io/process/random_bytes.h"
#include "io/time/clocks.h"

namespace cartwheel {

LiveOptions LiveOptionsOf(const Options& options) {
  LiveOptions live;
  static_cast<PlainOptions&>(live) = options;
  live.upgrade_delay_ms = options.upgrade_delay_s * 1000;
  live.programs = options.ForPrograms();
  live.evicts = options.maxmemory_policy.evicts;
  live.index_bytes = options.budgets().Indexes();
  live.budgets = options.budgets();
  return live;
}

NodeOptions MakeNodeOptions(const Options& options, NodeId id, bool may_have_lost) {
  NodeOptions node;
  static_cast<LiveOptions&>(node) = LiveOptionsOf(options);
  node.id = id;
  node.self.id = node.id;
  node.self.host = options.announce_host;
  node.self.port = options.announce_port;
  node.self.bus_port = options.announce_bus_port;
  node.self.zone = options.zone;
  node.site = options.site;
  node.self.weight_thousandths = options.weight_thousandths;
  if (!options.KeepsBusClosed()) node.seeds = options.seeds;  // else they all name this node
  node.bootstrap = options.bootstrap;
  node.replaces = options.replace;
  node.cluster_name = options.cluster_name;
  node.settings.n = options.n;
  node.settings.r = options.r;
  node.settings.w = options.w;
  node.settings.partitions = options.partitions;
  node.settings.placement = options.placement;
  node.settings.keys = {options.partitioner, options.together};
  node.settings.tokens = options.tokens;
  node.strict = options.StrictSet();
  node.read_lease_ms = options.ReadLeaseMs();
  node.partitions_given = options.Given("partitions");
  node.placement_given = options.Given("placement");
  node.partitioner_given = options.Given("partitioner");
  node.together_given = options.Given("together");
  node.mode = options.mode;
  node.quorum_given = options.Given("n") || options.Given("r") || options.Given("w");
  node.gossip_interval_ms = options.gossip_interval_ms;
  node.node_timeout_ms = options.node_timeout_ms;
  node.max_clock_skew_ms = options.max_clock_skew_s * 1000;
  node.siblings_warn = options.siblings_warn;
  node.object_max_bytes = options.object_max_bytes;
  node.hints_max_bytes = options.hints_max_bytes;
  node.hints_max_age_ms = options.hints_max_age_s * 1000;
  node.tombstone_min_age_ms = options.tombstone_min_age_s * 1000;
  node.stores_in_turn = options.fsync != FsyncPolicy::kAlways;
  node.shares_users = true;
  node.stopwatch = MonotonicUs;
  node.seed = RandomNumber();
  const std::string key = RandomBytes(node.context_key.size());
  std::copy(key.begin(), key.end(), node.context_key.begin());
  node.may_have_lost = may_have_lost;
  node.recovers = options.recover;
  return node;
}

Result<TlsContexts> MakeTlsContexts(const Options& options) {
  TlsSettings settings = options.tls;
  for (std::string* const path :
       {&settings.cert_file, &settings.key_file, &settings.ca_cert_file, &settings.ca_cert_dir,
        &settings.client_cert_file, &settings.client_key_file, &settings.dh_params_file}) {
    *path = ResolvePath(options, *path);
  }
  TlsContexts contexts;
  if (!options.cluster_secrets.empty()) contexts.secrets = ContextForSecrets();
  Result<void> made;
  const auto make = [&](auto maker, TlsContext* into) {
    if (made)
      made = maker(settings).transform([into](TlsContext context) { *into = std::move(context); });
  };
  if (options.tls_port != 0) make(ContextForClients, &contexts.clients);
  if (options.tls_cluster) {
    make(ContextForPeers, &contexts.peers);
    make(ContextForServers, &contexts.servers);
  }
  if (options.http_tls) {
    // Probes and scrapers show no certificate, so only the console's commands ask for one.
    settings.auth_clients =
        options.NeedsCertificates() ? ClientCertificates::kOptional : ClientCertificates::kNo;
    make(ContextForClients, &contexts.browsers);
  }
  return made.transform([&contexts] { return contexts; });
}

}  // namespace cartwheel
