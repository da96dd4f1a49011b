/**
 * The broker's command line, whose `serve` can also run a member of a cluster.
 *
 * @module
 */
import { readNumber, UsageError } from "../../_internal/cli/command_line.ts";
import { type Given, type Group, optionsOf } from "../../_internal/cli/commands.ts";
import { decodeText } from "../../_internal/decode_text.ts";
import type { Log } from "../../_internal/log.ts";
import { brokerCommands, type CommandContext, runTable } from "../broker/cli.ts";
import type { RaftReplication } from "./raft_replication.ts";

const SECRET = "BROKER_SECRET";

const options = {
  "--id <number>": "In a cluster: this broker's id.",
  "--peers <id=host:port,…>": "Every broker of the cluster. The brokers talk to each other " +
    `there, and prove that they know ${SECRET}.`,
  "--from-copy": "The data folder is a fresh copy of another broker's, since its own is lost.",
  "--peer-host <address>": "The address to listen on for brokers. [default: its own in --peers]",
  "--peer-cert <file>": "Use TLS between the brokers, with this certificate.",
  "--peer-key <file>": "Its private key.",
  "--peer-ca <file>": "The authority of the other brokers' certificates.",
};

function readPeers(list: string): Record<number, string> {
  const peers: Record<number, string> = {};
  for (const peer of list.split(",")) {
    const [, id, address] = /^(\d+)=(.+:\d+)$/.exec(peer.trim()) ?? [];
    if (address === undefined || Number(id) in peers) {
      throw new UsageError(`--peers needs ID=HOST:PORT once for each broker, not "${peer}".`);
    }
    peers[Number(id)] = address;
  }
  return peers;
}

async function start({ text, flags }: Given, log: Log): Promise<RaftReplication | undefined> {
  if (!optionsOf({ options }).some(({ name }) => text[name] ?? flags[name])) return undefined;
  const { data: path, peers: list, "peer-cert": cert, "peer-key": key, "peer-ca": ca } = text;
  const id = readNumber("id", text.id, 0, 65_534);
  const secret = Deno.env.get(SECRET);
  if (id === undefined || !list || !path || !secret) {
    throw new UsageError(`A member needs --id, --peers, --data and ${SECRET}.`);
  }
  const peers = readPeers(list);
  if (!(id in peers)) throw new UsageError(`--peers lacks the id ${id}.`);
  if (!cert !== !key || ca && !cert) {
    throw new UsageError("TLS between the brokers needs --peer-cert and --peer-key.");
  }
  const pem = (file: string) => decodeText(Deno.readFileSync(file), file);
  const { RaftReplication } = await import("./raft_replication.ts");
  return await RaftReplication.start({
    id,
    peers,
    path,
    secret,
    log,
    fromCopy: flags["from-copy"],
    hostname: text["peer-host"],
    tls: cert && key ? { cert: pem(cert), key: pem(key), caCerts: ca ? [pem(ca)] : [] } : undefined,
  });
}

function groupOf(protocol?: "amqp" | "kafka"): Group<CommandContext> {
  return { ...brokerCommands(protocol, { options, start }), fallback: "serve" };
}

const BROKER = groupOf();

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<CommandContext> = {
  ...BROKER,
  commands: { ...BROKER.commands, kafka: groupOf("kafka"), rabbitmq: groupOf("amqp") },
};

/** Runs the command line as this process's program, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return runTable(COMMANDS, args);
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));
