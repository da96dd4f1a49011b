/** The images of RabbitMQ: the official one, and Bitnami's. */
import { RABBITMQ_VERSIONS } from "../../../servers/common/versions.ts";
import type { Container, Image, Reading } from "../../image_settings/container.ts";
import { closed, type FixedSetting, reportUnread } from "../../image_settings/fixed_settings.ts";
import { isKnownPlugin } from "../../programs/broker/plugins.ts";

const AMQP_PORT = 5_672;
const MANAGEMENT_PORT = 15_672;
const MAX_SHORT = 2 ** 16 - 1;
const MAX_INTEGER = 2 ** 31 - 1;
/** The keys of rabbitmq.conf that stand for a limit of the broker, with the value that stands for none. */
const LIMITS: readonly { names: RegExp; limit: string; off: number; scale?: number }[] = [
  { names: /^max_message_size$/, limit: "maxMessageBytes", off: 512 * 2 ** 20 },
  { names: /^consumer_timeout$/, limit: "consumerTimeoutMs", off: MAX_INTEGER },
  { names: /^handshake_timeout$/, limit: "handshakeTimeoutMs", off: MAX_INTEGER },
  { names: /^heartbeat$/, limit: "heartbeatMs", off: MAX_SHORT, scale: 1_000 },
  { names: /^(?:channel_max|max_channels_per_connection)$/, limit: "maxChannels", off: MAX_SHORT },
  {
    names: /^(?:(?:ranch_)?connection_max|max_connections)$/,
    limit: "maxConnections",
    off: MAX_INTEGER,
  },
  { names: /^cluster_queue_limit$/, limit: "maxQueues", off: MAX_INTEGER },
];
const FIXED: readonly FixedSetting[] = [
  {
    names: /^(?:listeners\.ssl|management\.ssl\.port|management\.listener\.ssl$)/,
    value: /^(?:none|false)$/,
  },
  { names: /^auth_backends/, value: /^(?:rabbit_auth_backend_)?internal$/ },
  { names: /^auth_mechanisms/, value: /^(?:(?:AMQ)?PLAIN|ANONYMOUS)$/ },
  { names: /^anonymous_login_user$/, value: /^(?:none|guest)$/ },
  // All clients come from 127.0.0.1 here, and none does in a container.
  { names: /^loopback_users/, value: /^(?:none|false)$/ },
  { names: /^password_hashing_module$/, value: /_sha256$/ },
  { names: /^default_permissions\./, value: /^\.\*$/ },
  { names: /^default_queue_type$/, value: /^classic$/ },
  { names: /^default_(?:users|limits|policies|consumer_prefetch)\b/ },
  { names: /^(?:management\.path_prefix|definitions\.https\.url|credential_validator)/ },
  { names: /^(?:runtime_parameters\.limits|message_interceptors)\./ },
  {
    names: /^(?:channel_max_per_node|consumer_max_per_channel|cluster_exchange_limit|vhost_max)$/,
    value: /^infinity$/,
  },
  { names: /^frame_max$/, limit: "131072" },
  {
    names:
      /^(?:proxy_protocol|management\.(?:disable_basic_auth|oauth_enabled|restrictions\..*)|quorum_queue\.property_equivalence\..*)$/,
    value: /^false$/,
  },
  {
    names: /^(?:default_user_tags\.administrator$|(?:queue_types|deprecated_features\.permit)\.)/,
    value: /^true$/,
  },
  {
    names: /^management\.cors\.allow_origins/,
    value: /^none$/,
    note: "its management API refuses requests from web pages",
  },
];
/** The other keys of RabbitMQ's schema that no client would miss. Those of a plug-in count only if it is on. */
const HARMLESS: readonly RegExp[] = [
  // Memory, the disk and the runtime
  /^(?:vm_memory_|total_memory_|memory_monitor_|disk_free_limit|background_gc_|hipe_compile$|sysmon_handler\.|erlang\.)/,
  /^(?:queue_index_|msg_store_|message_store_|classic_queue\.|lazy_queue_|quorum_queue\.|raft\.|stream\.|mnesia_|khepri_)/,
  /^(?:default_worker_pool_size|delegate_count|vhost_restart_strategy|channel_operation_timeout|channel_tick_interval)$/,
  // Sockets, and TLS without a listener
  /^(?:tcp_listen_options|ssl_|num_acceptors\.|socket_writer\.|reverse_dns_lookups$|initial_frame_max$)/,
  // The nodes of a cluster
  /^(?:cluster_(?:formation|name|keepalive_interval|partition_handling|tags)|node_tags|distribution\.|net_ticktime$)/,
  /^(?:mirroring_|queue_(?:master|leader)_locator$)/,
  // Logs, metrics and pages
  /^(?:log\.|collect_statistics|prometheus\.|management_agent\.|product\.|motd_file$|track_auth_attempt_source$)/,
  /^management\.(?:tcp|ssl|listener|http|cors|csp|hsts|headers|sample_retention_policies)\./,
  /^management\.(?:db_cache_multiplier|disable_stats|enable_queue_totals|http_log_dir|login_session_timeout|rates_mode)$/,
  // Parts of settings that are read or checked
  /^(?:definitions\.(?:import_backend|skip_if_unchanged|hashing\.algorithm)$|default_user_tags\.|anonymous_login_pass$)/,
  // Other protocols and ways to log in
  /^(?:(?:web_)?(?:mqtt|stomp)|amqp1_0|auth_(?:ldap|http|oauth2|cache)|trust_store|aws)\.|^(?:session|link)_max_/,
];
/** The settings that are looked for in Erlang terms. */
const ERLANG_SETTING =
  /\b(?<key>load_definitions|default_(?:user|pass|vhost)|max_message_size|(?:consumer|handshake)_timeout|heartbeat|(?:channel|connection|frame|vhost)_max)\s*[,\s]\s*(?:<<)?(?:"(?<quoted>[^"]*)"|(?<plain>[^\s,}>]+))/g;
const ERLANG_REFUSED =
  /\b(?:ssl_listeners|auth_backends|loopback_users|default_(?:permissions|consumer_prefetch)|path_prefix)\b(?![\s,]*\[\s*\])/;

function configFolder(container: Container): string {
  return container.isBitnami ? "/bitnami/rabbitmq/conf" : "/etc/rabbitmq";
}

/** Returns the lines `name = value` of the configuration files. */
function readConfFiles(container: Container): [name: string, value: string][] {
  const folder = configFolder(container);
  const main = container.variable("RABBITMQ_CONFIG_FILE")?.replace(/(?:\.conf)?$/, ".conf");
  const more = container.variable("RABBITMQ_CONFIG_FILES") ?? `${folder}/conf.d`;
  const paths = [
    main ?? `${folder}/rabbitmq.conf`,
    `${folder}/custom.conf`,
    ...container.mounts.filesIn(more),
  ]
    .filter((path) => path.endsWith(".conf") && container.mounted(path));

  const valueOf = (written: string): string => {
    const value = /^'(.*)'/.exec(written)?.[1] ?? written.replace(/\s*#.*/, "");
    return value.replace(/\$\((\w+)\)/g, (_, name) =>
      container.needed(name) ??
        container.fail(`rabbitmq.conf uses the variable ${name}, which is not set`));
  };
  const text = paths.map((path) => container.read(path)).join("\n");
  const lines = [...text.matchAll(/^[ \t]*([\w.]+)[ \t]*=[ \t]*(.*?)[ \t\r]*$/gm)];
  return lines.map(([, name, value]) => [name!, valueOf(value!)]);
}

/** Returns the settings that are given as Erlang terms: in the older files, or as flags of the runtime. */
function readErlangTerms(container: Container): [name: string, value: string][] {
  const folder = configFolder(container);
  const files = [
    `${folder}/rabbitmq.config`,
    container.variable("RABBITMQ_ADVANCED_CONFIG_FILE") ?? `${folder}/advanced.config`,
  ].filter((path) => container.mounted(path));
  const text = [
    ...files.map((path) => container.read(path).replace(/^\s*%.*/gm, "")),
    container.variable("RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS") ?? "",
  ].join("\n");
  const refused = ERLANG_REFUSED.exec(text);
  if (refused !== null) container.refuse(refused[0]);
  return [...text.matchAll(ERLANG_SETTING)]
    .map(({ groups }) => [groups!["key"]!, groups!["quoted"] ?? groups!["plain"]!]);
}

function checkPlugins(container: Container): void {
  const path = container.variable("RABBITMQ_ENABLED_PLUGINS_FILE") ??
    `${configFolder(container)}/enabled_plugins`;
  const listed = container.mounted(path) ? container.read(path).replace(/%.*/g, "") : "";
  const named = container.isBitnami && container.variable("RABBITMQ_PLUGINS") || "";
  const missing = `${listed} ${named}`.match(/\w+/g)?.find((name) => !isKnownPlugin(name));
  if (missing !== undefined) container.refuse(`the plug-in ${missing}`);
}

/** Returns the variables of Bitnami's image as the keys that they stand for. */
function bitnamiConfig(container: Container): [name: string, value: string | undefined][] {
  const isOn = (name: string) => /^(?:yes|true|1)$/i.test(container.variable(name) ?? "");
  if (isOn("RABBITMQ_ENABLE_LDAP")) container.refuse("LDAP", "RABBITMQ_ENABLE_LDAP");
  const definitions = container.variable("RABBITMQ_DEFINITIONS_FILE") ??
    "/app/load_definition.json";
  return [
    ["default_user", container.needed("RABBITMQ_USERNAME")],
    ["default_pass", container.needed("RABBITMQ_PASSWORD")],
    ["default_vhost", container.needed("RABBITMQ_VHOST")],
    ["listeners.tcp.default", container.needed("RABBITMQ_NODE_PORT_NUMBER")],
    ["management.tcp.port", container.needed("RABBITMQ_MANAGEMENT_PORT_NUMBER")],
    ["cluster_formation.classic_config.nodes.0", container.variable("RABBITMQ_CLUSTER_NODE_NAME")],
    ["load_definitions", isOn("RABBITMQ_LOAD_DEFINITIONS") ? definitions : undefined],
  ];
}

/** Bitnami's image has a login of its own. */
function defaultLogin(container: Container): [user: string, password: string] {
  return container.isBitnami ? ["user", "bitnami"] : ["guest", "guest"];
}

/** The later of two counts. */
function readConfig(container: Container): Map<string, string> {
  const entries = [
    ...readConfFiles(container),
    ...readErlangTerms(container),
    ...container.isBitnami ? bitnamiConfig(container) : [],
    ["default_user", container.needed("RABBITMQ_DEFAULT_USER")],
    ["default_pass", container.needed("RABBITMQ_DEFAULT_PASS")],
    ["default_vhost", container.needed("RABBITMQ_DEFAULT_VHOST")],
    ["listeners.tcp.default", container.needed("RABBITMQ_NODE_PORT")],
  ];
  return new Map(entries.filter((entry): entry is [string, string] => Boolean(entry[1])));
}

/** Returns the broker's limits, and reports the other keys. */
function readLimits(container: Container, config: Map<string, string>): Record<string, number> {
  const limits: Record<string, number> = {};
  for (const [name, value] of config) {
    const row = LIMITS.find(({ names }) => names.test(name));
    if (row === undefined) {
      reportUnread(container, closed(FIXED, HARMLESS), [name, value]);
      continue;
    }
    if (!/^(?:\d+|infinity|undefined|false)$/.test(value)) {
      container.fail(`${name} needs a whole number, not "${value}"`);
    }
    limits[row.limit] = Math.min(Number(value) || row.off, row.off) * (row.scale ?? 1);
  }
  return limits;
}

/** The other ports that the image exposes or listens on. */
const IDLE_PORTS = {
  4_369: "Erlang's port mapper",
  5_671: "AMQP with TLS",
  15_671: "the management API with TLS",
  15_691: "RabbitMQ's metrics with TLS",
  15_692: "RabbitMQ's metrics",
  25_672: "the protocol between nodes",
};

function read(container: Container): Reading {
  checkPlugins(container);
  const [certificate] = container.variableNames(/^RABBITMQ_(?:MANAGEMENT_)?SSL_CERTFILE$/);
  if (certificate && container.variable(certificate)) container.refuse("TLS", certificate);
  const config = readConfig(container);
  const take = (pattern: RegExp): string[] => {
    const entries = [...config].filter(([name]) => pattern.test(name));
    for (const [name] of entries) config.delete(name);
    return entries.map(([, value]) => value);
  };
  const portOf = (address: string): number =>
    Number(address.split(":").at(-1)) || container.refuse(`the listener "${address}"`);

  const [user] = take(/^default_user$/);
  const [usualUser, usualPassword] = defaultLogin(container);
  const [password = usualPassword] = take(/^default_pass$/);
  const [virtualHost] = take(/^default_vhost$/);
  const [target] = take(/^(?:(?:management\.)?load_definitions|definitions\.local\.path)$/);
  const definitions = target && container.fileAt(target);
  const [port = AMQP_PORT, ...twinPorts] = new Set(take(/^listeners\.tcp(?:\.|$)/).map(portOf));
  const [management = MANAGEMENT_PORT] = take(/^management\.(?:tcp|listener)\.port$/).map(portOf);
  const peers = take(/^cluster_formation\.classic_config\.nodes\./).map((node) =>
    node.split("@").at(-1)!
  );

  const limits = readLimits(container, config);

  // RabbitMQ creates no default user where it loads definitions.
  const users = definitions && !user ? undefined : { [user ?? usualUser]: password };
  return {
    port,
    twinPorts,
    otherPorts: { management },
    idlePorts: IDLE_PORTS,
    peers,
    settings: {
      version: container.chooseVersion(RABBITMQ_VERSIONS),
      users,
      definitions,
      virtualHosts: virtualHost && [virtualHost],
      limits: Object.keys(limits).length > 0 ? limits : undefined,
    },
  };
}

function dataPaths(container: Container): string[] {
  const given = container.variable("RABBITMQ_MNESIA_DIR", "RABBITMQ_MNESIA_BASE");
  const home = container.isBitnami ? "/bitnami/rabbitmq" : "/var/lib/rabbitmq";
  const path = given ?? `${home}/mnesia`;
  return [path, ...container.mounts.folders().filter((folder) => folder.startsWith(`${path}/`))];
}

export const RABBITMQ_IMAGE: Image = {
  names: /^(?:bitnami(?:legacy)?\/)?rabbitmq$/,
  relatives: [{
    names: /^masstransit\/rabbitmq$/,
    runsAs: (tag) => `rabbitmq:${tag}-management`,
    note: () => "it runs without the shovel plug-in",
  }, {
    names: /^heidiks\/rabbitmq-delayed-message-exchange$/,
    runsAs: (tag) => `rabbitmq:${tag === "latest" ? "management" : tag}`,
  }],
  describe: ({ repository, tag }) => ({
    ports: [
      ...[4_369, 5_671, 5_672, 15_691, 15_692, 25_672],
      ...tag.includes("management") || repository !== "rabbitmq" ? [15_671, 15_672] : [],
    ],
    ...repository === "rabbitmq" &&
      { env: { RABBITMQ_DATA_DIR: "/var/lib/rabbitmq", RABBITMQ_HOME: "/opt/rabbitmq" } },
  }),
  programs: /^(?:rabbitmq-server|run\.sh)$/,
  dataPaths,
  variables: /^RABBITMQ_DEFAULT_/,
  firstStartSettings: ["users", "virtualHosts"],
  protocol: { name: "rabbitmq", variables: /^AMQP_/ },
  read,
};
