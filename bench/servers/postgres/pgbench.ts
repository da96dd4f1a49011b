/** `pgbench` over TCP on 127.0.0.1, against the engine and against PostgreSQL with `fsync=off`. */
import { Engine, EngineServer } from "../../../servers/postgres/mod.ts";
import { cluster, unavailable } from "../../../orm/postgres/_test_cluster.ts";
import { isWanted } from "../../_only.ts";

const ROUNDS = 3, TRANSACTIONS = 4_000;

/** The name of each run, its arguments, and how to read milliseconds from its output. */
const RUNS: [string, string[], (output: string) => number][] = [
  [
    "pgbench -i, scale 4",
    ["-i", "-q", "-s", "4"],
    (output) => 1000 * figure(/done in (\S+)/, output),
  ],
  [
    "pgbench transaction, clients: 4",
    ["-c", "4", "-t", `${TRANSACTIONS / 4}`],
    (output) => 1000 / figure(/^tps = (\S+)/m, output),
  ],
];

function figure(pattern: RegExp, output: string): number {
  const found = pattern.exec(output);
  if (!found) throw new Error(`pgbench failed:\n${output}`);
  return Number(found[1]);
}

async function pgbench(args: string[]): Promise<string> {
  const { stdout, stderr } = await new Deno.Command("pgbench", { args }).output();
  return [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes)).join("");
}

/** The best of some alternating rounds, in milliseconds: the engine's, then PostgreSQL's. */
export async function* pgbenchRuns(): AsyncIterable<{ name: string; times: number[] }> {
  if (unavailable !== undefined) return console.error(`No runs of pgbench: ${unavailable}`);
  await using engine = await Engine.open();
  await using server = await EngineServer.start({ engine, port: 0 });
  const urls = [server.url, await cluster.createDatabase()];
  for (const [name, args, read] of RUNS) {
    const times = [Infinity, Infinity];
    // The first run makes the tables, and so cannot be left out.
    for (let i = 0; i < (isWanted(name) ? 2 * ROUNDS : 2); i++) {
      times[i % 2] = Math.min(times[i % 2]!, read(await pgbench([...args, urls[i % 2]!])));
    }
    yield { name, times };
  }
}
