import { readFileSync } from "node:fs";
import {
  printable,
  readChoice,
  readDuration,
  readNumber,
  readPort,
  readSize,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import { readVersion } from "../common/cli/read_version.ts";
import type { Command, Given, Options } from "../../_internal/cli/commands.ts";
import { readServerFlags, serverFlags } from "../../_internal/cli/server_options.ts";
import { defined } from "../../_internal/defined.ts";
import { writeLine } from "../../_internal/line_writer.ts";
import type { Log } from "../../_internal/log.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { isLoopback } from "../../_internal/net/address.ts";
import { decodeText } from "../../_internal/decode_text.ts";
import { KAFKA_VERSIONS, RABBITMQ_VERSIONS } from "../common/versions.ts";
import type { CommandContext, Protocol } from "./_cli_context.ts";
import { Broker } from "./broker.ts";
import type { Replication } from "./log/mod.ts";
import { type BrokerOptions, DEFAULT_USER } from "./options.ts";

/** Lets `serve` run a member of a cluster. */
export interface ClusterFlags {
  /** The options that make the broker a member. */
  readonly options: Options;
  /** Starts the member's logs in the folder of `--data`, if the options ask for a cluster. */
  start(
    given: Given,
    log: Log,
  ): Promise<(Replication & AsyncDisposable & { finished: Promise<void> }) | undefined>;
}

const PORTS = { amqp: 5_672, kafka: 9_092 };
const MANAGEMENT_PORT = 15_672;
const PASSWORD = "BROKER_PASSWORD";

function readAddress(text: string | undefined): { hostname: string; port?: number } | undefined {
  if (text === undefined) return undefined;
  const [, hostname, port] = /^(\[.+\]|[^:]+)(?::(\d+))?$/.exec(text) ?? [];
  if (hostname === undefined) throw new UsageError(`--advertise needs HOST[:PORT], not "${text}".`);
  const rest = port === undefined ? {} : { port: readPort("advertise", port)! };
  return { hostname: hostname.replace(/^\[|\]$/g, ""), ...rest };
}

/** `--port` is that of `protocol`, and the other one is then a free one; or that of AMQP. */
function readPorts({ text }: Given, protocol: Protocol | undefined): BrokerOptions {
  const port = readPort("port", text.port);
  const own = protocol ?? "amqp";
  if (port !== undefined && text[`${own}-port`]) {
    throw new UsageError(`Give --port or --${own}-port, not both.`);
  }
  const portOf = (name: Protocol) =>
    readPort(`${name}-port`, text[`${name}-port`]) ??
      (name === own ? port ?? PORTS[name] : protocol || port === 0 ? 0 : PORTS[name]);
  // A broker on other ports is often one of several on its machine.
  const usual = portOf("amqp") === PORTS.amqp ? MANAGEMENT_PORT : undefined;
  const managementPort = readPort("management-port", text["management-port"]) ?? usual;
  return { port: portOf("amqp"), kafkaPort: portOf("kafka"), managementPort };
}

/** Reads `NAME=VALUE` pairs. A message shows none of them, since they may be passwords. */
function readPairs(flag: string, pairs: readonly string[]): Record<string, string> {
  return Object.fromEntries(pairs.map((pair) => {
    const [, name, value] = /^([^=]+)=(.*)$/.exec(pair) ?? [];
    if (name === undefined) throw new UsageError(`--${flag} needs NAME=VALUE in each entry.`);
    return [name, value!];
  }));
}

const readText = (path: string): string => decodeText(readFileSync(path), path);

function readDefinitionsFile(path: string): object {
  const text = readText(path);
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new Error(`Cannot load ${path}: ${messageOf(cause)}`, { cause });
  }
}

async function serve(
  given: Given,
  context: CommandContext,
  protocol: Protocol | undefined,
  cluster: ClusterFlags | undefined,
): Promise<void> {
  const { text, flags, lists } = given;
  // A log in JSON is kept apart from the lines for people.
  const writeLog = text["log-format"] === "json" ? context.error : writeLine;
  const { dataDir, password = context.env(PASSWORD), ...common } = readServerFlags(text, writeLog);
  const { user = DEFAULT_USER, host } = text;
  const allowAnonymous = flags["allow-anonymous"];
  if (text.user && !password) throw new UsageError(`--user needs --password-file or ${PASSWORD}.`);
  const lines = text["users-file"] ? readText(text["users-file"]).split(/\r?\n/) : [];
  const users = {
    ...readPairs("users-file", lines.filter((line) => !/^\s*(?:#|$)/.test(line))),
    ...password && { [user]: password },
  };
  const hasUsers = Object.keys(users).length > 0;
  if (host && !isLoopback(host) && !hasUsers && !allowAnonymous) {
    throw new UsageError(`--host ${host} needs --password-file, or --allow-anonymous.`);
  }
  const sync = readChoice("sync", text.sync, ["always", "interval", "never"]);
  if (sync && (!dataDir || text.peers)) {
    throw new UsageError("--sync needs --data, and no cluster.");
  }
  const maxMessageBytes = readSize("max-message", text["max-message"]);
  const consumerTimeoutMs = readDuration("consumer-timeout", text["consumer-timeout"]);
  const creates = readChoice("auto-create-topics", text["auto-create-topics"], ["true", "false"]);
  const options: BrokerOptions = {
    ...common,
    ...readPorts(given, protocol),
    ...hasUsers && { users },
    sync,
    allowAnonymous,
    version: readVersion("rabbitmq-version", text["rabbitmq-version"], RABBITMQ_VERSIONS),
    kafkaVersion: readVersion("kafka-version", text["kafka-version"], KAFKA_VERSIONS),
    vhosts: lists.vhost,
    advertised: readAddress(text.advertise),
    defaultPartitions: readNumber("partitions", text.partitions, 1, 10_000),
    definitions: text.definitions === undefined ? undefined : readDefinitionsFile(text.definitions),
    kafkaConfigs: readPairs("kafka-config", lists["kafka-config"] ?? []),
    autoCreateTopics: creates && creates === "true",
    delayAutoCreate: flags["delay-auto-create"],
    reportedReplicas: readChoice("reported-replicas", text["reported-replicas"], [
      "all",
      "requested",
    ]),
    limits: defined({ maxMessageBytes, consumerTimeoutMs }),
    signal: context.signal,
  };
  await using member = await cluster?.start(given, common.log);
  const logs = member ? { replication: member } : { dataDir, replication: context.replication };
  await using broker = await Broker.start({ ...options, ...logs });
  const withLogin = (url: string, anonymous: string) =>
    url.replace(
      "//",
      () => `//${password ? `${encodeURIComponent(user)}@` : hasUsers ? "" : anonymous}`,
    );
  const urls = [withLogin(broker.url, "guest:guest@"), withLogin(broker.kafkaUrl, "")];
  if (protocol === "kafka") urls.reverse();
  await context.write(`Listening on ${urls.join(" and ")}\n`);
  if (broker.managementUrl) await context.write(`Management API on ${broker.managementUrl}/api\n`);
  await Promise.race([broker.finished, member?.finished ?? broker.finished]);
}

/** Returns `serve`, for both protocols or named after one. */
export function serveCommand(protocol?: Protocol, cluster?: ClusterFlags): Command<CommandContext> {
  const portHelp = (name: Protocol, title: string) =>
    name === (protocol ?? "amqp")
      ? null
      : `The port of ${title}. [default: ${protocol ? "a free one" : PORTS[name]}]`;
  return {
    summary: "Run a broker.",
    options: {
      ...serverFlags(PORTS[protocol ?? "amqp"]),
      ...!protocol &&
        { "--port <number>": `The port of AMQP; 0 picks two free ones. [default: ${PORTS.amqp}]` },
      "--password-file <file>": `Require this password on both protocols; also ${PASSWORD}. ` +
        "[default: guest/guest for AMQP, and no login for Kafka]",
      "--amqp-port <number>": portHelp("amqp", "AMQP"),
      "--kafka-port <number>": portHelp("kafka", "Kafka"),
      "--management-port <number>": "The port of RabbitMQ's management API. " +
        `[default: ${MANAGEMENT_PORT} if AMQP has ${PORTS.amqp}, or else none]`,
      "--rabbitmq-version <version>": "The version of RabbitMQ, such as 4 or 3.12.",
      "--kafka-version <version>": "The version of Kafka, 3 or 4.",
      "--users-file <file>": "Further users, as lines of NAME=PASSWORD or # comments.",
      "--definitions <file>": "Load RabbitMQ's definitions.json.",
      "--consumer-timeout <duration>":
        "How long a delivery may stay unacknowledged. [default: 30m]",
      "--auto-create-topics <true|false>": "Create topics at their first use. [default: true]",
      "--delay-auto-create": "Call such a topic unknown in the first response, as Kafka does.",
      "--reported-replicas <which>":
        "The replicas that Kafka's clients see: all or requested. [default: all in a cluster]",
      "--kafka-config <name=value>...":
        "A config of Kafka's brokers, such as log.retention.hours=24.",
      "--user <name>": `The user that has the password. [default: ${DEFAULT_USER}]`,
      "--allow-anonymous": "Allow a --host other than loopback without a password.",
      "--vhost <name>...": 'A virtual host beside "/".',
      "--advertise <host[:port]>": "The address that Kafka's clients are told.",
      "--partitions <number>": "The partitions of a new topic. [default: 1]",
      "--sync <when>": "always, interval or never. [default: always]",
      "--max-message <size>": "The largest AMQP message. [default: 16mb; 128mb for RabbitMQ 3]",
      ...cluster?.options,
    },
    examples: ["--data broker-data"],
    run: (given, context) => serve(given, context, protocol, cluster),
  };
}

export const REPAIR: Command<CommandContext> = {
  summary: "Make a damaged data folder usable again, with what is left.",
  usage: "FOLDER",
  words: [1, 1],
  details:
    "The broker must be stopped. Each segment is cut at its first damage, and kept whole in the folder lost.",
  examples: ["broker-data"],
  async run({ words }, context) {
    const changes = await Broker.repair(words[0]!);
    await context.write([...changes.map(printable), "The folder can be used.\n"].join("\n"));
  },
};
