import {
  printable,
  readArguments,
  readNumber,
  readPort,
  readSize,
  UsageError,
} from "../../_internal/cli/command_line.ts";
import { consoleLog } from "../../_internal/log.ts";
import { isLoopback } from "../../_internal/net/address.ts";
import type { Command } from "./_cli_context.ts";
import { Broker } from "./broker.ts";
import type { SyncMode } from "./log/mod.ts";

const PASSWORD = "BROKER_PASSWORD";

function readAddress(text: string | undefined): { hostname: string; port?: number } | undefined {
  if (text === undefined) return undefined;
  const [, hostname, port] = /^(\[.+\]|[^:]+)(?::(\d+))?$/.exec(text) ?? [];
  if (hostname === undefined) throw new UsageError(`--advertise needs HOST[:PORT], not "${text}".`);
  const rest = port === undefined ? {} : { port: readPort("advertise", port)! };
  return { hostname: hostname.replace(/^\[|\]$/g, ""), ...rest };
}

export const SERVE: Command = {
  summary: "Run a broker.",
  help: `[options]

  --data FOLDER            Where it keeps its logs. Default: in memory.
  --amqp-port PORT         Default: 5672.
  --kafka-port PORT        Default: 9092.
  --host ADDRESS           Default: 127.0.0.1. Others need --user or --allow-anonymous.
  --user NAME              The login for both protocols, with the password in ${PASSWORD}.
                           Default: guest/guest for AMQP, and none for Kafka.
  --allow-anonymous        Keep that default on any address.
  --vhost NAME             A virtual host beside "/". May be repeated.
  --advertise HOST[:PORT]  The address that Kafka's clients are told.
  --partitions N           The partitions of a new topic. Default: 1.
  --sync WHEN              always (default), interval or never.
  --max-message SIZE       The largest AMQP message. Default: 16mb.
  --cert FILE --key FILE   Serve both ports with TLS.`,
  async run(args, context) {
    const read = readArguments(args, {
      text: [
        "data",
        "amqp-port",
        "kafka-port",
        "host",
        "user",
        "advertise",
        "partitions",
        "sync",
        "max-message",
        "cert",
        "key",
      ],
      flags: ["allow-anonymous"],
      lists: ["vhost"],
      words: [0, 0],
    });
    if (typeof read === "string") return read;
    const { data: path, host: hostname, user, sync, cert: certFile, key: keyFile } = read.text;
    const allowAnonymous = read.flags["allow-anonymous"];
    const password = context.env(PASSWORD);
    if (!user !== !password) throw new UsageError(`--user and ${PASSWORD} need each other.`);
    if (!certFile !== !keyFile) throw new UsageError("--cert and --key need each other.");
    if (hostname && !isLoopback(hostname) && !user && !allowAnonymous) {
      throw new UsageError(`--host ${hostname} needs --user, or --allow-anonymous.`);
    }
    if (sync && (!path || !["always", "interval", "never"].includes(sync))) {
      throw new UsageError("--sync needs --data, and always, interval or never.");
    }
    const maxMessageBytes = readSize("max-message", read.text["max-message"]);
    const broker = await Broker.start({
      port: readPort("amqp-port", read.text["amqp-port"]),
      kafkaPort: readPort("kafka-port", read.text["kafka-port"]) ?? 9092,
      hostname,
      path,
      replication: context.replication,
      sync: sync as SyncMode | undefined,
      ...user && { users: { [user]: password! } },
      allowAnonymous,
      vhosts: read.lists.vhost,
      advertised: readAddress(read.text.advertise),
      defaultPartitions: readNumber("partitions", read.text.partitions, 1, 10_000),
      limits: maxMessageBytes === undefined ? {} : { maxMessageBytes },
      tls: certFile && keyFile ? { certFile, keyFile } : undefined,
      log: consoleLog({ format: "text" }),
      signal: context.signal,
    });
    await broker.finished;
  },
};

export const REPAIR: Command = {
  summary: "Make a damaged data folder usable again, with what is left.",
  help: `FOLDER

The broker must be stopped. Each segment is cut at its first damage, and kept whole as NAME.damaged.`,
  async run(args, context) {
    const read = readArguments(args, { words: [1, 1] });
    if (typeof read === "string") return read;
    const changes = await Broker.repair(read.words[0]!);
    await context.write([...changes.map(printable), "The folder can be used.\n"].join("\n"));
  },
};
