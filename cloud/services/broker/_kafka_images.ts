/** The images of Kafka by Apache, Confluent and Bitnami, and Redpanda's. */
import { KAFKA_VERSIONS } from "../../../servers/common/versions.ts";
import { CHECKED_BROKER_CONFIGS, refusedPartOf } from "../../../servers/broker/internal.ts";
import {
  type Container,
  type Image,
  readFlags,
  type Reading,
} from "../../image_settings/container.ts";
import { readYamlSettings } from "../../image_settings/yaml_settings.ts";
import { REDPANDA_ADMIN } from "./definition.ts";
import {
  idleListeners,
  type KafkaConfigs,
  parseListeners,
  readListeners,
} from "./_kafka_listeners.ts";

/** The files that the images read if they are mounted. */
const PROPERTY_FILES = [
  "/mnt/shared/config/server.properties",
  "/bitnami/kafka/config/server.properties",
];
/** The variables of the images' scripts and of Java, which are not configs. */
const NOT_A_CONFIG =
  /^KAFKA_(?:(?:\w+_)?OPTS|JMX_|LOG4J_|TOOLS_|CREATE_TOPICS|CLIENT_(?:USERS|PASSWORDS))/;
/** Configs that are read here. */
const READ =
  /^(?:(?:advertised\.)?listeners|port|listener\.security\.protocol\.map|controller\.(?:listener\.names|quorum\.(?:voters|bootstrap\.servers))|zookeeper\.connect|process\.roles|log\.dirs?)$|sasl\.(?:jaas\.config|enabled\.mechanisms)$/;
/** Redpanda's properties, as the configs of Kafka that they stand for. */
const REDPANDA_PROPERTIES: Readonly<Record<string, string>> = {
  auto_create_topics_enabled: "auto.create.topics.enable",
  default_topic_partitions: "num.partitions",
  group_initial_rebalance_delay: "group.initial.rebalance.delay.ms",
  kafka_batch_max_bytes: "message.max.bytes",
  log_cleanup_policy: "log.cleanup.policy",
  log_retention_ms: "log.retention.ms",
};
const LAST_OF_WURSTMEISTER = "2.8";
const REDPANDA_LOGINS =
  /\b(?:enable_sasl|kafka_enable_authorization)["']?\s*[=:]\s*true|authentication_method["']?\s*[=:]\s*["']?(?:sasl|mtls)/;
/** The usual ports of its HTTP servers. */
const REDPANDA_EXTRAS: Readonly<Record<string, readonly number[]>> = {
  "schema registry": [8_081, 18_081],
  "HTTP proxy": [8_082, 18_082, 28_082],
};

const REDPANDA_PORTS = { 9_644: REDPANDA_ADMIN, 33_145: "the protocol between nodes" };
const REDPANDA_FILE = "/etc/redpanda/redpanda.yaml";

/** In a variable's name, `_` stands for a dot, `__` for an underscore and `___` for a dash. */
function configNameOf(variable: string): string {
  const signs = ["", ".", "_", "-"];
  return variable.replace(/^KAFKA_(?:CFG_)?/, "").toLowerCase().replace(
    /_{1,3}/g,
    (run) => signs[run.length]!,
  );
}

/** Returns the configs of the files, the variables and `--override`, of which the later counts. */
function readConfigs(container: Container): KafkaConfigs {
  const named = container.args.filter((word) => word.endsWith(".properties")).map((path) =>
    container.resolve(path)
  );
  const text = [...PROPERTY_FILES, ...named].filter((path) => container.mounted(path))
    .map((path) => container.read(path)).join("\n").replace(/\\\r?\n\s*/g, "");
  const overrides = readFlags(container.args).flatMap(([flag, value]) =>
    flag === "--override" ? value ?? [] : []
  );
  const pairsIn = (lines: string): [string, string][] =>
    [...lines.matchAll(/^[ \t]*([\w.-]+)[ \t]*[=:][ \t]*(.*?)[ \t\r]*$/gm)].map((
      [, name, value],
    ) => [name!, value!]);

  const variables = container.variableNames(/^KAFKA_/).filter((name) => !NOT_A_CONFIG.test(name))
    .sort((a, b) => Number(a.startsWith("KAFKA_CFG_")) - Number(b.startsWith("KAFKA_CFG_")))
    .map((name): [string, string] => {
      const config = configNameOf(name);
      const isUsed = CHECKED_BROKER_CONFIGS.includes(config) || /jaas/.test(config);
      return [config, (isUsed ? container.needed(name) : container.variable(name)) ?? ""];
    });
  const entries = [...pairsIn(text), ...variables, ...pairsIn(overrides.join("\n"))];
  return new Map(entries.filter(([, value]) => value !== ""));
}

/** Reads `name:partitions:replicas:cleanup.policy`, with a separator between topics. */
function readTopics(text: string, separator = ","): Record<string, unknown> {
  return Object.fromEntries(
    text.trim().split(separator).map((topic) => {
      const [name, partitions = "1", , policy] = topic.trim().split(":");
      const config = policy ? { "cleanup.policy": policy } : {};
      return [name, { partitions: Number(partitions), config }];
    }),
  );
}

/** Returns the hosts of the quorum, or those of ZooKeeper with the path that the cluster has there. */
function peersOf(configs: KafkaConfigs): string[] {
  const quorum = configs.get("controller.quorum.voters") ??
    configs.get("controller.quorum.bootstrap.servers");
  const [, keepers, path = ""] = /^([^/]*)(\/.+)?/.exec(configs.get("zookeeper.connect") ?? "")!;
  const hostsIn = (text = "") =>
    text.split(",").map((entry) => entry.trim().replace(/^.*@|:\d+$/g, ""));
  return [
    ...hostsIn(quorum),
    ...hostsIn(keepers).map((host) => /^(?:localhost|127\..*|)$/.test(host) ? "" : host + path),
  ]
    .filter(Boolean);
}

/** Confluent's versions are four ahead of Kafka's, and Wurstmeister's tags begin with the version of Scala. */
function readVersion(container: Container): string {
  const { repository, tag, taggedVersion } = container;
  if (repository.endsWith("/redpanda")) {
    container.notes.add(`it runs as Kafka ${KAFKA_VERSIONS[0]}`);
    return KAFKA_VERSIONS[0]!;
  }
  if (repository.startsWith("wurstmeister/")) {
    return container.chooseVersion(
      KAFKA_VERSIONS,
      /-(\d+\.\d+)/.exec(tag)?.[1] ?? LAST_OF_WURSTMEISTER,
    );
  }
  if (!repository.startsWith("confluentinc/") || taggedVersion === undefined) {
    return container.chooseVersion(KAFKA_VERSIONS);
  }
  const [major, minor] = taggedVersion.split(".").map(Number) as [number, number?];
  const asked = major < 7 ? "2" : [major - 4, minor ?? []].flat().join(".");
  return container.chooseVersion(KAFKA_VERSIONS, asked);
}

function readBroker(container: Container, configs: KafkaConfigs): Reading {
  const checked = new Map<string, string>();
  for (const [name, value] of configs) {
    // Such an authorizer refuses nothing until a client creates an ACL, which fails here.
    const isIdle = name === "authorizer.class.name" &&
      configs.get("allow.everyone.if.no.acl.found")?.toLowerCase() === "true";
    if (isIdle) container.notes.add("its authorizer allows everything, and ACLs cannot be created");
    else if (CHECKED_BROKER_CONFIGS.includes(name)) checked.set(name, value);
    else if (!READ.test(name)) {
      const refused = refusedPartOf(name, value);
      if (refused !== undefined) container.refuse(refused);
      container.ignore(name);
    }
  }
  const take = (name: string): string | undefined => {
    const value = checked.get(name);
    checked.delete(name);
    return value;
  };
  const takeInteger = (name: string): number | undefined => {
    const value = take(name);
    if (value === undefined || /^\d{1,15}$/.test(value)) {
      return value === undefined ? undefined : Number(value);
    }
    container.fail(`${name} needs a whole number, not "${value}"`);
  };

  const creates = take("auto.create.topics.enable");
  const topics = container.needed("KAFKA_CREATE_TOPICS");
  const { port, twinPorts, users } = readListeners(container, configs);
  return {
    port,
    twinPorts,
    idlePorts: {
      ...idleListeners(configs, [port, ...twinPorts]),
      // Testcontainers runs ZooKeeper beside Confluent's broker, and publishes its port in any case.
      ...container.repository.startsWith("confluentinc/") && { 2_181: "ZooKeeper" },
      ...container.repository.endsWith("-local") && { 8_082: "the REST proxy" },
    },
    peers: peersOf(configs),
    isCoordinator: configs.get("process.roles")?.trim() === "controller",
    settings: {
      kafkaVersion: readVersion(container),
      users,
      autoCreateTopics: creates === undefined ? undefined : creates.toLowerCase() === "true",
      partitions: takeInteger("num.partitions"),
      rebalanceDelayMs: takeInteger("group.initial.rebalance.delay.ms"),
      kafkaConfigs: checked.size > 0 ? Object.fromEntries(checked) : undefined,
      topics: topics && readTopics(topics, container.variable("KAFKA_CREATE_TOPICS_SEPARATOR")),
    },
  };
}

/** Redpanda's own examples have a flag and its value in one item. */
function redpandaFlags(container: Container): [name: string, value?: string][] {
  const words = [container.program ?? "", ...container.args].flatMap((word) =>
    word.trim().split(/\s+/)
  );
  return readFlags(words).filter(([flag]) => flag.startsWith("-"));
}

/** Returns the listeners of redpanda.yaml as Kafka's configs, and its other nodes. */
function readNodeFile(container: Container): { configs: Map<string, string>; peers: string[] } {
  const settings = container.mounted(REDPANDA_FILE)
    ? readYamlSettings(container, REDPANDA_FILE)
    : [];
  const valuesOf = (name: string) =>
    settings.filter(([path]) => path === `redpanda.${name}`).map(([, value]) => value);
  if (valuesOf("kafka_api_tls.enabled").includes("true")) container.refuse("a listener with TLS");

  const configs = new Map<string, string>();
  const lists = { listeners: "kafka_api", "advertised.listeners": "advertised_kafka_api" };
  for (const [config, list] of Object.entries(lists)) {
    const [names, hosts] = [valuesOf(`${list}.name`), valuesOf(`${list}.address`)];
    const listeners = valuesOf(`${list}.port`)
      .map((port, index) => `${names[index] ?? "PLAINTEXT"}://${hosts[index] ?? ""}:${port}`);
    if (listeners.length > 0) configs.set(config, listeners.join());
  }
  return {
    configs,
    peers: [...valuesOf("seed_servers.host.address"), ...valuesOf("seed_servers.address")],
  };
}

function readRedpanda(container: Container): Reading {
  const files = ["redpanda.yaml", ".bootstrap.yaml"].map((name) => `/etc/redpanda/${name}`)
    .filter((path) => container.mounted(path));
  const lines = files.map((path) => container.read(path).replace(/#.*/g, ""));
  const { configs, peers } = readNodeFile(container);
  for (const [flag, value = ""] of redpandaFlags(container)) {
    if (flag === "--advertise-kafka-addr") configs.set("advertised.listeners", value);
    else if (flag === "--kafka-addr") configs.set("listeners", value);
    else if (flag === "--seeds" || flag === "-s") {
      peers.push(...parseListeners(value).map(({ host }) => host));
    } else if (flag === "--set") lines.push(value);
    else container.ignore(flag);
  }

  const text = lines.join("\n");
  if (REDPANDA_LOGINS.test(text)) container.refuse("a login for Redpanda");
  for (const [, property, value] of text.matchAll(/(\w+)[ \t]*[=:][ \t]*["']?([\w,-]+)/g)) {
    if (Object.hasOwn(REDPANDA_PROPERTIES, property!)) {
      configs.set(REDPANDA_PROPERTIES[property!]!, value!);
    }
  }
  const idlePorts: Record<number, string> = { ...REDPANDA_PORTS };
  for (const [what, ports] of Object.entries(REDPANDA_EXTRAS)) {
    const published = ports.filter((port) => container.ports.some(({ target }) => target === port));
    if (published.length > 0) container.notes.add(`there is no ${what}`);
    for (const port of [ports[0]!, ...published]) idlePorts[port] = `the ${what}`;
  }
  const broker = readBroker(container, configs);
  return { ...broker, idlePorts: { ...idlePorts, ...broker.idlePorts }, peers };
}

function kafkaDataPaths(container: Container): string[] {
  const configs = readConfigs(container);
  const given = configs.get("log.dirs") ?? configs.get("log.dir");
  if (given !== undefined) return given.split(",").map((path) => path.trim());
  if (container.isBitnami) return ["/bitnami/kafka/data"];
  // The default differs between the images and their versions.
  return ["/var/lib/kafka/data", "/tmp/kraft-combined-logs", "/tmp/kafka-logs", "/kafka"];
}

const KAFKA = {
  variables: /^KAFKA_CFG_/,
  protocol: { name: "kafka", variables: /^KAFKA_/ },
  clusterSettings: (nodes: number) => ({ maxReplicationFactor: nodes }),
};

export const KAFKA_IMAGE: Image = {
  ...KAFKA,
  names:
    /^(?:apache\/kafka(?:-native)?|confluentinc\/(?:cp-kafka|cp-server|confluent-local)|(?:bitnami(?:legacy)?|wurstmeister)\/kafka)$/,
  describe({ repository }) {
    if (repository === "wurstmeister/kafka") return { ports: [] };
    return { ports: repository === "confluentinc/confluent-local" ? [8_082, 9_092] : [9_092] };
  },
  programs: /^(?:run|run\.sh|start-kafka\.sh|kafka-server-start(?:\.sh)?)$/,
  dataPaths: kafkaDataPaths,
  read: (container) => readBroker(container, readConfigs(container)),
};

export const REDPANDA_IMAGE: Image = {
  ...KAFKA,
  names: /^(?:redpandadata|vectorized)\/redpanda$/,
  describe: () => ({ ports: [8_081, 8_082, 9_092, 9_644] }),
  programs: /^redpanda(?:\s+start\b.*)?$/s,
  dataPaths: () => ["/var/lib/redpanda/data"],
  read: readRedpanda,
};
