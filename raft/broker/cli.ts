/**
 * Runs a member of a cluster of brokers.
 *
 * @module
 */
import {
  readArguments,
  readNumber,
  runCommand,
  UsageError,
  VERSION,
} from "../../_internal/cli/command_line.ts";
import { commandName } from "../../_internal/cli/command_name.ts";
import { consoleLog } from "../../_internal/log.ts";
import { runProgram as runBroker } from "../../rpc/broker/cli.ts";
import { RaftReplication } from "./raft_replication.ts";

const SECRET = "BROKER_SECRET";
const OWN = ["id", "peers", "data", "peer-host", "peer-cert", "peer-key", "peer-ca"] as const;

const usage = (): string =>
  `Run a member of a cluster of brokers.

Usage: ${commandName("brokers")} --id N --peers LIST --data FOLDER [options]

  --id N               This broker's id.
  --peers LIST         ID=HOST:PORT of every broker, with commas between them. The brokers
                       talk to each other there, and prove that they know ${SECRET}.
  --data FOLDER        Where it keeps its logs.
  --from-copy          FOLDER is a fresh copy of another broker's, since its own is lost.
  --peer-host ADDRESS  The address to listen on for them. Default: its own in --peers.
  --peer-cert FILE --peer-key FILE [--peer-ca FILE]
                       Use TLS between the brokers.

It also takes the options of \`${commandName("broker")} serve\`, except --sync.

Exit codes: 0; 1 for a failure; 2 for wrong arguments.
Permissions: --allow-net, --allow-env, --allow-read, --allow-write and --allow-sys=statfs.`;

/** Separates this command's options from those of `serve`. */
function split(args: readonly string[]): { own: string[]; rest: string[] } {
  const [own, rest]: [string[], string[]] = [[], []];
  for (let i = 0; i < args.length; i++) {
    const arg = args[i]!;
    if (OWN.some((name) => arg === `--${name}`)) own.push(...args.slice(i, ++i + 1));
    else if (OWN.some((name) => arg.startsWith(`--${name}=`))) own.push(arg);
    else (["--from-copy", "--help", "-h", "--version"].includes(arg) ? own : rest).push(arg);
  }
  return { own, rest };
}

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

/** Runs the command line as this process's program, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  return runCommand(async () => {
    const { own, rest } = split(args);
    const read = readArguments(own, { text: OWN, flags: ["from-copy"], words: [0, 0] });
    if (typeof read === "string") {
      console.log(read === "help" ? usage() : VERSION);
      return 0;
    }
    const { data: path, peers: list, "peer-cert": cert, "peer-key": key, "peer-ca": ca } =
      read.text;
    const [id, secret] = [readNumber("id", read.text.id, 0, 65_534), Deno.env.get(SECRET)];
    if (id === undefined || !list || !path || !secret) {
      throw new UsageError(`A member needs --id, --peers, --data and ${SECRET}.`);
    }
    const peers = readPeers(list);
    if (!(id in peers)) throw new UsageError(`--peers lacks the id ${id}.`);
    if (!cert !== !key || ca && !cert) {
      throw new UsageError("TLS between the brokers needs --peer-cert and --peer-key.");
    }
    const pem = (file: string) => Deno.readTextFileSync(file);
    await using replication = await RaftReplication.start({
      ...{ id, peers, path, secret },
      fromCopy: read.flags["from-copy"],
      hostname: read.text["peer-host"],
      tls: cert && key
        ? { cert: pem(cert), key: pem(key), caCerts: ca ? [pem(ca)] : [] }
        : undefined,
      log: consoleLog({ format: "text" }),
    });
    const served = runBroker(["serve", ...rest], replication);
    return await Promise.race([served, replication.finished.then(() => served)]);
  }, console.error);
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));
