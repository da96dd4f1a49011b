/** Redpanda's `rpk`, for topics and for waiting on a cluster. */
import { formatTable } from "../../../_internal/cli/table.ts";
import type { TopicAdmin } from "../../../servers/broker/client/internal.ts";
import { KafkaError } from "../../../servers/broker/client/mod.ts";
import type { Process, Program } from "../_process.ts";
import { Failure, Unsupported } from "../errors.ts";
import { connectTo, readConfigs, readCount } from "./_kafka.ts";
import { type CommandOf, type OptionsOf, readCommandLine } from "./syntax.ts";

const SETTINGS = ["brokers", "admin.hosts", "user", "pass", "sasl.mechanism"];
/** With `--watch` the real one waits without an end. */
const WATCH_MS = Infinity;
/** The time that a set-up container gives a broker to start. */
const WAIT_MS = 10_000;

type Options = OptionsOf<"rpk">;
/** The rows to print, and whether a part of the command has failed. */
type Outcome = { rows: string[][]; hasFailed?: boolean };
type Action = (admin: TopicAdmin, options: Options) => Promise<Outcome>;

function connect(process: Process, options: Options, isAdminApi: boolean): Promise<TopicAdmin> {
  const { env } = process;
  const settings = new Map(
    readConfigs(options.all("config-opt")).map(({ name, value }) => [name, value]),
  );
  const unknown = [...settings.keys()].find((name) => !SETTINGS.includes(name));
  if (unknown !== undefined) throw new Unsupported(`rpk -X ${unknown}`);

  const brokers = options.get("brokers") ?? settings.get("brokers") ?? env.RPK_BROKERS ??
    env.REDPANDA_BROKERS ?? "localhost";
  // Nothing serves the admin API, so the broker on that host answers for it.
  const adminHosts = options.get("api-urls") ?? settings.get("admin.hosts") ?? env.RPK_ADMIN_HOSTS;
  const servers = isAdminApi && adminHosts ? adminHosts.replace(/:\d+/g, "") : brokers;

  const user = options.get("user") ?? settings.get("user") ?? env.RPK_USER;
  const login = user === undefined ? undefined : {
    user,
    password: options.get("password") ?? settings.get("pass") ?? env.RPK_PASS ?? "",
    mechanism: options.get("sasl-mechanism") ?? settings.get("sasl.mechanism") ??
      env.RPK_SASL_MECHANISM ?? "SCRAM-SHA-256",
  };
  return connectTo(process, servers, login, options.has("watch") ? WATCH_MS : WAIT_MS);
}

/** Changes each named topic, and reports how that went. */
async function forEachTopic(
  { operands }: Options,
  change: (name: string) => Promise<void>,
  harmlessCode?: string,
): Promise<Outcome> {
  if (operands.length === 0) throw new Failure("a topic is missing");
  const rows: string[][] = [];
  for (const name of operands) {
    const status = await change(name).then(() => "OK", (error) => {
      if (!(error instanceof KafkaError)) throw error;
      return error.code === harmlessCode ? "OK" : `${error.code.toUpperCase()}: ${error.message}`;
    });
    rows.push([name, status]);
  }
  const hasFailed = rows.some(([, status]) => status !== "OK");
  return { rows: [["TOPIC", "STATUS"], ...rows], hasFailed };
}

const create: Action = (admin, options) => {
  const settings = {
    partitions: readCount("partitions", options.get("partitions")),
    replicas: readCount("replicas", options.get("replicas")),
    configs: readConfigs(options.all("topic-config")),
  };
  return forEachTopic(
    options,
    (name) => admin.create({ name, ...settings }, options.has("dry")),
    options.has("if-not-exists") ? "topic_already_exists" : undefined,
  );
};

/** For the commands other than `create`, `-r` means that the names are patterns. */
function refusePatterns(options: Options): void {
  if (options.has("replicas")) throw new Unsupported("rpk with patterns for topics");
}

const remove: Action = (admin, options) => {
  refusePatterns(options);
  return forEachTopic(options, (name) => admin.delete(name));
};

const list: Action = async (admin, options) => {
  refusePatterns(options);
  const { operands } = options;
  const rows = (await admin.topics())
    .filter(({ name, isInternal }) => operands.length > 0 ? operands.includes(name) : !isInternal)
    .map((
      { name, partitions },
    ) => [name, `${partitions.length}`, `${partitions[0]!.replicas.length}`]);
  return { rows: [["NAME", "PARTITIONS", "REPLICAS"], ...rows] };
};

const ACTIONS: Readonly<Record<CommandOf<"rpk">, Action>> = {
  "topic create": create,
  "topic delete": remove,
  "topic list": list,
  "topic ls": list,
  "cluster health": (admin) => admin.brokers().then(() => ({ rows: [["Healthy:", "true"]] })),
  async "cluster info"(admin) {
    const rows = (await admin.brokers()).map((
      { id, hostname, port },
    ) => [`${id}`, hostname, `${port}`]);
    return { rows: [["ID", "HOST", "PORT"], ...rows] };
  },
};

export const rpk: Program = async (process) => {
  const { command, options } = readCommandLine("rpk", process);
  if (options.has("watch") && !options.has("exit-when-healthy")) {
    throw new Unsupported("rpk --watch without --exit-when-healthy");
  }
  using admin = await connect(process, options, command === "cluster health");

  const { rows, hasFailed } = await ACTIONS[command](admin, options).catch((error) => {
    throw error instanceof KafkaError ? new Failure(error.message) : error;
  });
  await process.stdout.write(`${formatTable(rows)}\n`);
  return hasFailed ? 1 : 0;
};
