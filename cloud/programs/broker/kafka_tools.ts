/** `kafka-topics`, `kafka-broker-api-versions`, and Confluent's `cub kafka-ready`. */
import { Buffer } from "node:buffer";
import type { TopicAdmin, TopicLayout } from "../../../servers/broker/client/internal.ts";
import { KafkaError } from "../../../servers/broker/client/mod.ts";
import type { Process, Program } from "../_process.ts";
import { decode } from "../_text.ts";
import { Failure, Unsupported } from "../errors.ts";
import { connectTo, type Login, readConfigs, readCount } from "./_kafka.ts";
import { type OptionsOf, readCommandLine } from "./syntax.ts";

/** Kafka's `default.api.timeout.ms`. */
const WAIT_MS = 60_000;
const PROPERTY = /^[ \t]*(?<name>[\w.]+)[ \t]*[=:][ \t]*(?<value>.*?)[ \t\r]*$/gm;

type Options = OptionsOf<"kafka-topics">;

/** The brokers to ask, the file with the login, and how long to wait for them. */
interface Place {
  readonly servers: string | undefined;
  readonly file: string | undefined;
  readonly waitMs?: number;
}

/** Returns the lines to print. */
type Action = (admin: TopicAdmin, options: Options) => Promise<string[]>;

/** Reads the login in a file of a client's properties. */
function readLogin({ files }: Process, file: string | undefined): Login | undefined {
  if (file === undefined) return undefined;
  const text = decode(files.read(file)).replace(/\\\r?\n\s*/g, "");
  const properties = new Map(
    [...text.matchAll(PROPERTY)].map(({ groups }) => [groups!["name"], groups!["value"]!]),
  );

  const protocol = properties.get("security.protocol")?.toUpperCase() ?? "PLAINTEXT";
  if (protocol === "PLAINTEXT") return undefined;
  if (protocol !== "SASL_PLAINTEXT") throw new Unsupported(`security.protocol=${protocol}`);

  const jaas = properties.get("sasl.jaas.config") ?? "";
  const field = (name: string) =>
    new RegExp(`\\b${name}\\s*=\\s*["']?([^"';\\s]*)`).exec(jaas)?.[1];
  const mechanism = properties.get("sasl.mechanism") ?? "GSSAPI";
  return { user: field("username") ?? "", password: field("password") ?? "", mechanism };
}

async function withAdmin(
  process: Process,
  { servers, file, waitMs = WAIT_MS }: Place,
  use: (admin: TopicAdmin) => Promise<string[]>,
): Promise<void> {
  if (servers === undefined) throw new Failure("the bootstrap server is missing");
  using admin = await connectTo(process, servers, readLogin(process, file), waitMs);
  const lines = await use(admin).catch((error) => {
    throw error instanceof KafkaError ? new Failure(error.message) : error;
  });
  await process.stdout.write(lines.map((line) => `${line}\n`).join(""));
}

function required(options: Options, name: "topic" | "partitions"): string {
  const value = options.get(name);
  if (value === undefined) throw new Failure(`--${name} is missing`);
  return value;
}

/** Except for `--create`, `--topic` is a regular expression, in which a comma means "or". */
function patternOf(text: string): RegExp {
  try {
    return new RegExp(`^(?:${text.replaceAll(",", "|").replaceAll(" ", "")})$`);
  } catch {
    throw new Failure(`${text} is not a regular expression`);
  }
}

async function matchingTopics(admin: TopicAdmin, options: Options): Promise<TopicLayout[]> {
  const pattern = patternOf(options.get("topic") ?? ".*");
  return (await admin.topics()).filter(({ name, isInternal }) =>
    pattern.test(name) && !(isInternal && options.has("exclude-internal"))
  );
}

async function existingTopics(admin: TopicAdmin, options: Options): Promise<TopicLayout[]> {
  const topics = await matchingTopics(admin, options);
  if (topics.length > 0 || !options.has("topic") || options.has("if-exists")) return topics;
  throw new Failure(`Topic '${options.get("topic")}' does not exist`);
}

const create: Action = async (admin, options) => {
  const name = required(options, "topic");
  try {
    await admin.create({
      name,
      partitions: readCount("partitions", options.get("partitions")),
      replicas: readCount("replication-factor", options.get("replication-factor")),
      configs: readConfigs(options.all("config")),
    });
    return [`Created topic ${name}.`];
  } catch (error) {
    const exists = error instanceof KafkaError && error.code === "topic_already_exists";
    if (exists && options.has("if-not-exists")) return [];
    throw error;
  }
};

const list: Action = async (admin, options) => {
  return [(await matchingTopics(admin, options)).map(({ name }) => name).join("\n")];
};

const describe: Action = async (admin, options) => {
  const lines: string[] = [];
  for (const { name, id, partitions } of await existingTopics(admin, options)) {
    const configs = (await admin.configs(name)).map(({ name, value }) => `${name}=${value}`);
    lines.push([
      `Topic: ${name}`,
      `TopicId: ${Buffer.from(id, "hex").toString("base64url")}`,
      `PartitionCount: ${partitions.length}`,
      `ReplicationFactor: ${partitions[0]!.replicas.length}`,
      `Configs: ${configs}`,
    ].join("\t"));

    for (const { partition, leader, replicas, inSync } of partitions) {
      const brokers = `Leader: ${leader}\tReplicas: ${replicas}\tIsr: ${inSync}`;
      lines.push(`\tTopic: ${name}\tPartition: ${partition}\t${brokers}`);
    }
  }
  return lines;
};

const alter: Action = async (admin, options) => {
  required(options, "topic");
  if (options.has("config")) throw new Failure("--alter changes only --partitions");
  const count = readCount("partitions", required(options, "partitions"))!;
  for (const { name } of await existingTopics(admin, options)) {
    await admin.setPartitions(name, count);
  }
  return [];
};

const remove: Action = async (admin, options) => {
  required(options, "topic");
  for (const { name } of await existingTopics(admin, options)) await admin.delete(name);
  return [];
};

const ACTIONS = { create, list, describe, alter, delete: remove } as const;

export const kafkaTopics: Program = (process) => {
  const { options } = readCommandLine("kafka-topics", process);
  const names = Object.keys(ACTIONS) as (keyof typeof ACTIONS)[];
  const [name, another] = names.filter((name) => options.has(name));
  if (name === undefined || another !== undefined) {
    throw new Failure(`give exactly one of ${names.map((name) => `--${name}`).join(", ")}`);
  }

  const place = { servers: options.get("bootstrap-server"), file: options.get("command-config") };
  return withAdmin(process, place, (admin) => ACTIONS[name](admin, options));
};

/** Scripts use it to wait for a broker, so it prints the brokers without their versions. */
export const brokerApiVersions: Program = (process) => {
  const { options } = readCommandLine("kafka-broker-api-versions", process);
  const place = { servers: options.get("bootstrap-server"), file: options.get("command-config") };
  return withAdmin(
    process,
    place,
    async (admin) =>
      (await admin.brokers()).map(({ id, hostname, port }) =>
        `${hostname}:${port} (id: ${id} rack: null)`
      ),
  );
};

/** One server answers for all brokers of a cluster, so their expected number is not compared. */
export const cub: Program = (process) => {
  const { options } = readCommandLine("cub", process);
  const seconds = parseInt(options.operands[1] ?? "");
  if (Number.isNaN(seconds)) {
    throw new Failure("kafka-ready needs a number of brokers and a timeout");
  }

  const place = {
    servers: options.get("bootstrap-servers"),
    file: options.get("config"),
    waitMs: seconds * 1_000,
  };
  return withAdmin(process, place, (admin) => admin.brokers().then(() => []));
};
