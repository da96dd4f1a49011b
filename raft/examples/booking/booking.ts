/**
 * A seat-booking service that is replicated with Raft.
 *
 * Usage: `deno task booking --help`
 *
 * @internal
 * @module
 */
import {
  type Arguments,
  readArguments,
  readPort,
  runCommand,
  UsageError,
  VERSION,
} from "../../../_internal/cli/command_line.ts";
import { onStopSignal } from "../../../_internal/platform.ts";
import { type Remote, RpcClient } from "../../../rpc/mod.ts";
import { type MemberId, recoverCluster, restoreBackup } from "../../mod.ts";
import { connectBooking } from "./booking_client.ts";
import type { ClusterService } from "./cluster_service.ts";
import { startMember } from "./start_member.ts";

const USAGE = `Run or use a seat-booking service that is replicated with Raft.

Usage:
  booking serve --id <id> --members <list> --data <folder> --port <number> [--host <address>] [--join]

  booking book <customer> <seat>... --servers <urls> [--note <text>]
  booking show <seat>... --servers <urls>
  booking watch --servers <urls>

  booking status --server <url>
  booking add <id>=<address> --server <url>      Add a member that runs with --join.
  booking remove <id> --server <url>
  booking backup <file> --server <url>

  booking restore <file> --id <id> --members <list> --data <folder>
                                                 Fill a new cluster's folder from a backup.
  booking recover --data <folder> [--dry-run]    Make a stopped survivor the only member.

Options:
  --members <list>   Raft's addresses, such as 1=10.0.0.1:8001,2=10.0.0.2:8001.
  --port <number>    The port for clients; 0 for any.
  --host <address>   The address for clients, who need no password.  [default: 127.0.0.1]
  --servers <urls>   Such as tcp://10.0.0.1:4000,tcp://10.0.0.2:4000.
  -h, --help         Show this.

Permissions: --allow-net --allow-read --allow-write
`;

const TEXT = ["id", "members", "data", "port", "host", "servers", "server", "note"] as const;
const FLAGS = ["join", "dry-run"] as const;
type Given = Arguments<typeof TEXT[number], typeof FLAGS[number], never>;

function required(value: string | undefined, name: string): string {
  if (value === undefined) throw new UsageError(`${name} is missing.`);
  return value;
}

function readId(text: string): MemberId {
  if (!/^[1-9]\d*$/.test(text)) throw new UsageError(`"${text}" is not a member's id, such as 1.`);
  return BigInt(text);
}

function readMember(text: string): [MemberId, string] {
  const [id, address] = text.split("=");
  return [readId(id!), required(address, `The address in "${text}"`)];
}

function readPlace({ text }: Given) {
  return {
    id: readId(required(text.id, "--id")),
    members: new Map(required(text.members, "--members").split(",").map(readMember)),
    dataDir: required(text.data, "--data"),
  };
}

function connect({ text }: Given) {
  return connectBooking(required(text.servers, "--servers").split(","));
}

async function operate<Result>(
  { text }: Given,
  act: (cluster: Remote<ClusterService>) => Promise<Result>,
): Promise<Result> {
  await using client = await RpcClient.connect(required(text.server, "--server"));
  return await act(client.service<ClusterService>("Cluster"));
}

function print(value: unknown): void {
  const plain = (_key: string, part: unknown) => {
    if (part instanceof Map) return Object.fromEntries(part);
    return typeof part === "bigint" ? String(part) : part;
  };
  console.log(JSON.stringify(value, plain));
}

const COMMANDS: Readonly<Record<string, (given: Given) => Promise<void>>> = {
  async serve(given) {
    const { port, host = "127.0.0.1" } = given.text;
    const member = await startMember({
      ...readPlace(given),
      join: given.flags.join,
      port: readPort("port", required(port, "--port"))!,
      hostname: host,
    });
    // `finished` reports a failure.
    using _listening = onStopSignal(() => void member.close().catch(() => {}));
    console.log(`Listening on ${member.url}`);
    await member.finished;
  },
  async book(given) {
    const [customer, ...seats] = given.words;
    await using client = await connect(given);
    const result = await client.booking.book({
      bookingId: crypto.randomUUID(),
      customer: required(customer, "The customer"),
      seats: seats.map(Number),
      note: given.text.note ?? "",
    });
    if (!result.ok) throw new Error(`These seats are taken: ${result.taken.join(", ")}`);
    console.log("Booked");
  },
  async show(given) {
    await using client = await connect(given);
    print(await client.booking.tickets(given.words.map(Number)));
  },
  async watch(given) {
    await using client = await connect(given);
    for await (const { data } of client.watch()) print(data);
  },
  async status(given) {
    print(await operate(given, (cluster) => cluster.status()));
  },
  async add(given) {
    const [id, address] = readMember(required(given.words[0], "The member"));
    await operate(given, (cluster) => cluster.add(id, address));
  },
  async remove(given) {
    const id = readId(required(given.words[0], "The id"));
    await operate(given, (cluster) => cluster.remove(id));
  },
  async backup(given) {
    const path = required(given.words[0], "The file");
    // A backup that breaks off must not replace the previous one.
    await operate(given, async (cluster) => {
      await Deno.writeFile(`${path}.part`, ReadableStream.from(await cluster.backup()));
    });
    await Deno.rename(`${path}.part`, path);
  },
  async restore(given) {
    await restoreBackup({ path: required(given.words[0], "The file") }, readPlace(given));
  },
  async recover({ text, flags }) {
    print(await recoverCluster(required(text.data, "--data"), { dryRun: flags["dry-run"] }));
  },
};

/** Runs a command; returns the exit code. */
export async function main(args: readonly string[]): Promise<number> {
  return await runCommand(async () => {
    const given = readArguments(args, { text: TEXT, flags: FLAGS });
    if (typeof given === "string") {
      console.log(given === "help" ? USAGE : VERSION);
      return 0;
    }

    const [name, ...words] = given.words;
    const command = required(name, "The command");
    if (!Object.hasOwn(COMMANDS, command)) throw new UsageError(`Unknown command "${command}".`);
    await COMMANDS[command]!({ ...given, words });
    return 0;
  });
}

if (import.meta.main) Deno.exit(await main(Deno.args));
