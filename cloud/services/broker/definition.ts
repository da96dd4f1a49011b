import {
  KAFKA_VERSIONS,
  RABBITMQ_VERSIONS,
  versionRule,
} from "../../../servers/common/versions.ts";
import type { ServiceDefinition } from "../../stack/definition.ts";

/** The broker's user in a stack with a password. */
export const BROKER_USER = "admin";

/** The purpose of the one idle port that clients and health checks wait for by HTTP. */
export const REDPANDA_ADMIN = "Redpanda's admin API";

/** The settings of the broker, in a stack and in tests. */
export interface BrokerSettings {
  /** The password; for the broker, that of the user `admin`. A stack's own password overrides it. */
  password?: string;
  /** A bearer token for the management API, which a container's `rabbitmqctl` uses in place of a login. */
  localSecret?: string;
  /** The broker's passwords by user name, for both protocols. By default AMQP takes guest/guest, and Kafka no login. */
  users?: Readonly<Record<string, string>>;
  /** The version of RabbitMQ, such as `4` or `"3.12"`, which decides the greeting and the default limits. */
  version?: string | number;
  /** The version of Kafka, `3` or `4`, which decides its group protocols and its shortest session. */
  kafkaVersion?: string | number;
  /** AMQP's virtual hosts beside `/`. The first is in the URL. */
  virtualHosts?: readonly string[];
  /** The path of RabbitMQ's `definitions.json`, with users, virtual hosts, permissions, policies, exchanges, queues and bindings. */
  definitions?: string | URL;
  /** Kafka's topics by name, each with its number of partitions, or with that and Kafka's topic configs. */
  topics?: Readonly<
    Record<string, number | { partitions?: number; config?: Record<string, string | number> }>
  >;
  /**
   * Whether a Kafka client that asks for an unknown topic creates it.
   *
   * @default {true}
   */
  autoCreateTopics?: boolean;
  /**
   * The partitions of a topic that is created without a number.
   *
   * @default {1}
   */
  partitions?: number;
  /**
   * How long a Kafka group that was empty waits for further members.
   *
   * @default {0}
   */
  rebalanceDelayMs?: number;
  /** Kafka's broker configs by its own names, such as `log.retention.hours`. */
  kafkaConfigs?: Readonly<Record<string, string | number | boolean>>;
  /**
   * The highest replication factor that a Kafka topic may ask for. There is always one copy.
   *
   * @default {1}
   */
  maxReplicationFactor?: number;
  /** The broker's limits by name, such as `maxMessageBytes`. */
  limits?: Readonly<Record<string, number>>;
}

const USERS = {
  expected: "an object of names with passwords, which are strings that are not empty",
  test: (users: unknown) =>
    typeof users === "object" && !Array.isArray(users) &&
    Object.values(users ?? [0]).every((password) => typeof password === "string" && password),
};

function whole(least: number, most: number) {
  const test = (value: unknown) =>
    Number.isInteger(value) && Number(value) >= least && Number(value) <= most;
  return { expected: `an integer from ${least} to ${most}`, isRange: true, test };
}

/** Returns the passwords by user name. */
export function usersOf({ users, password }: BrokerSettings): Record<string, string> {
  return { ...users, ...password !== undefined && { [BROKER_USER]: password } };
}

/** Returns the URL for the first user and the first virtual host. */
function urlOf(scheme: "amqp" | "kafka", address: string, settings: BrokerSettings): string {
  const [user] = Object.entries(usersOf(settings));
  const [vhost = "/"] = scheme === "amqp" ? settings.virtualHosts ?? [] : [];
  const login = user ? `${user.map(encodeURIComponent).join(":")}@` : "";
  return `${scheme}://${login}${address}${vhost === "/" ? "" : `/${encodeURIComponent(vhost)}`}`;
}

export const BROKER = {
  name: "broker",
  aliases: ["rabbitmq", "kafka"],
  title: "Broker",
  description: "Queues and topics for the clients of RabbitMQ and Kafka.",
  page: {
    path: "/broker",
    group: "Messages",
    title: "Broker",
    icon: "M3 7h18v10H3zM8 7v10M13 7v10M17 12h4",
  },
  ports: [
    { default: 5_672, name: "rabbitmq" },
    { default: 9_092, name: "kafka" },
    { default: 15_672, name: "management" },
  ],
  settings: {
    password: {
      rule: "secret",
      flag: { value: "text", help: "Require this password, with the user admin." },
    },
    localSecret: {
      rule: "secret",
      flag: { value: "text", help: "Accept this bearer token in the management API." },
    },
    users: {
      rule: USERS,
      flag: { name: "login", value: "name=password", collects: "map", help: "Add a user." },
    },
    version: {
      rule: versionRule(RABBITMQ_VERSIONS),
      flag: { value: "version", help: "The version of RabbitMQ, such as 4 or 3.12." },
    },
    kafkaVersion: {
      rule: versionRule(KAFKA_VERSIONS),
      flag: { value: "version", help: "The version of Kafka, 3 or 4." },
    },
    virtualHosts: {
      rule: "strings",
      flag: { name: "virtual-host", value: "name", collects: "list", help: "Add a virtual host." },
    },
    definitions: {
      rule: "file",
      isPath: true,
      flag: { value: "file", help: "Load RabbitMQ's definitions.json." },
    },
    topics: {
      rule: "object",
      flag: {
        name: "topic",
        value: "name=partitions",
        collects: "map",
        parse: JSON.parse,
        help: "Create a Kafka topic.",
      },
    },
    autoCreateTopics: {
      rule: "boolean",
      flag: { value: "true|false", parse: JSON.parse, help: "Create topics at their first use." },
    },
    partitions: {
      rule: whole(1, 10_000),
      flag: { value: "n", parse: JSON.parse, help: "The partitions of a topic without a number." },
    },
    rebalanceDelayMs: {
      rule: whole(0, 2 ** 31 - 1),
      flag: { value: "ms", parse: JSON.parse, help: "How long a new group waits for members." },
    },
    kafkaConfigs: {
      rule: "object",
      flag: {
        name: "kafka-config",
        value: "name=value",
        collects: "map",
        help: "Set a config of Kafka's brokers.",
      },
    },
    maxReplicationFactor: {
      rule: whole(1, 1_000),
      flag: { value: "n", parse: JSON.parse, help: "Accept topics with this many replicas." },
    },
    limits: {
      rule: "object",
      flag: {
        name: "limit",
        value: "name=n",
        collects: "map",
        parse: JSON.parse,
        help: "Set one of the broker's limits.",
      },
    },
  },
  module: () => new URL("./service.ts", import.meta.url),
  compose: () => new URL("./compose.ts", import.meta.url),
  factory: "brokerService",
  thread: "at first use",
  // Messages expire also while no client is connected.
  startsWithData: true,
  startsWithSettings: true,
  endpoints({ address, secondAddress, thirdAddress, hasPassword, program, settings, quote }) {
    const reach = (scheme: "amqp" | "kafka", at: string, list: string) => {
      const url = `${scheme}://${hasPassword ? `${BROKER_USER}@` : ""}${at}`;
      const loginUrl = hasPassword ? url : urlOf(scheme, at, settings);
      const login = hasPassword
        ? `"${scheme}://${BROKER_USER}:$GROUNDWORK_PASSWORD@${at}"`
        : quote(loginUrl);
      const command = `${program} broker ${list} --url ${login}`;
      return { url, ...loginUrl !== url && { loginUrl }, command };
    };
    return [
      { label: "AMQP", ...reach("amqp", address, "queues"), hint: "RabbitMQ's clients" },
      { label: "Kafka", ...reach("kafka", secondAddress, "topics"), hint: "Kafka's clients" },
      { label: "Management", url: `http://${thirdAddress}`, hint: "RabbitMQ's management API" },
    ];
  },
  backup: { entries: /^(?:[\w.-]*-[0-9a-f]{24})(?:\.exists)?$|^lost$/ },
  testing: {
    driver: () => new URL("./driver.ts", import.meta.url),
    describe({ address, settings }) {
      const url = urlOf("amqp", address, settings);
      return {
        url,
        env: {
          AMQP_URL: url,
          RABBITMQ_MANAGEMENT_URL: `http://${address}`,
          KAFKA_URL: urlOf("kafka", address, settings),
          KAFKA_BROKERS: address,
        },
      };
    },
  },
} as const satisfies ServiceDefinition;
