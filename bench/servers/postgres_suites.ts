/**
 * The time of test suites on the engine and on PostgreSQL with its default settings. Each run has a fresh
 * server. A row gives the median of its rounds: the seconds, how many times as fast as PostgreSQL that is,
 * the processor time of all the server's threads, and its multiple of PostgreSQL's. A second line says why the
 * engine had to compile.
 *
 *     postgres_suites.ts [OPTIONS]                    replays the recordings, and runs TPC-B
 *     postgres_suites.ts [OPTIONS] -- COMMAND…        times a suite's own command
 *     postgres_suites.ts --record FILE -- COMMAND…    records it on PostgreSQL
 *
 * A command finds its server in `PGHOST`, `PGPORT` and `DATABASE_URL`.
 *
 *     --traffic FOLDER    the recordings [default: sql/traffic among the suites]
 *     --runtime COMMAND   `deno`, or a Node.js; may be repeated [default: node]
 *     --before CLONE      also measures the engine of another clone
 *     --testing           serves with `startPostgres()` in place of an `EngineServer`, which does not warm up
 *     --only PATTERN      only the rows whose "work, server" matches
 *     --pause MS          before a replay, which stands for the start of a test runner [default: 1000]
 *     --rounds COUNT      for work of less than some seconds [default: 3]
 */
import { parseArgs } from "node:util";
import { existsSync, readdirSync } from "node:fs";
import { fromFileUrl, join, resolve } from "@std/path";
import { formatTable } from "../../_internal/cli/table.ts";
import { sleep } from "../../_internal/time.ts";
import { SUITES } from "../../_internal/testing/suites.ts";
import { run } from "../../orm/testdata/run.ts";
import { POSTGRES_PROGRAMS, type Server, startEngine, startPostgres } from "./postgres/servers.ts";
import { FIRST_STATEMENTS, record, replay } from "./postgres/traffic.ts";

const TPCB = { scale: 4, clients: 4, transactions: 10_000 };
/** Work whose first round takes longer than this on all servers together is not repeated. */
const MAX_REPEATED_SECONDS = 5;

interface Outcome {
  seconds: number;
  note: string;
}

interface Work {
  name: string;
  /** Is not measured. */
  prepare?(port: number): Promise<unknown>;
  run(port: number): Promise<Outcome>;
}

type Measured = Outcome & { cpuSeconds: number; compilations: Record<string, number> };

const { values: options, positionals: command } = parseArgs({
  args: Deno.args,
  allowPositionals: true,
  options: {
    traffic: { type: "string", default: join(SUITES, "sql", "traffic") },
    runtime: { type: "string", multiple: true, default: ["node"] },
    before: { type: "string" },
    testing: { type: "boolean" },
    only: { type: "string", default: "" },
    pause: { type: "string", default: "1000" },
    rounds: { type: "string", default: "3" },
    record: { type: "string" },
  },
});

function urlOf(port: number): string {
  return `postgres://postgres@127.0.0.1:${port}/postgres`;
}

function recordedWorks(folder: string): Work[] {
  const files = existsSync(folder) ? readdirSync(folder) : [];
  return files.filter((file) => file.endsWith(".jsonl.gz")).map((file) => ({
    name: file.split(".")[0]!,
    prepare: () => sleep(Number(options.pause)),
    async run(port) {
      const { seconds, firstSeconds, statements, errors, rows } = await replay(
        join(folder, file),
        port,
      );
      const first = `first ${FIRST_STATEMENTS}: ${(1000 * firstSeconds).toFixed(0)} ms`;
      return {
        seconds,
        note: `${first}; ${statements} statements, ${errors} errors, ${rows} rows`,
      };
    },
  }));
}

const pgbench = (port: number, ...args: (string | number)[]) =>
  run(`${POSTGRES_PROGRAMS}/pgbench`, [...args.map(String), urlOf(port)]);

const TPCB_WORK: Work = {
  name: `TPC-B, ${TPCB.clients} clients`,
  prepare: (port) => pgbench(port, "-i", "-q", "-s", TPCB.scale),
  async run(port) {
    const output = await pgbench(port, "-c", TPCB.clients, "-t", TPCB.transactions / TPCB.clients);
    const perSecond = Number(/^tps = (?<rate>\S+)/m.exec(output)!.groups!.rate);
    return { seconds: TPCB.transactions / perSecond, note: `${Math.round(perSecond)} a second` };
  },
};

const COMMAND_WORK: Work = {
  name: command.join(" "),
  async run(port) {
    const env = { PGHOST: "127.0.0.1", PGPORT: String(port), DATABASE_URL: urlOf(port) };
    const startMs = performance.now();
    const { code } = await new Deno.Command(command[0]!, { args: command.slice(1), env }).output();
    return { seconds: (performance.now() - startMs) / 1000, note: `exit code ${code}` };
  },
};

/** The functions that start each server, PostgreSQL first. */
async function contenders(): Promise<Map<string, () => Promise<Server>>> {
  const starters = new Map([["PostgreSQL", () => startPostgres()]]);
  const entry = options.testing ? "cloud/testing" : "servers/postgres";
  const clones = {
    before: options.before && resolve(options.before),
    groundwork: fromFileUrl(new URL("../..", import.meta.url)),
  };
  for (const [name, clone] of Object.entries(clones)) {
    if (!clone) continue;
    for (const runtime of options.runtime) {
      if (runtime !== "deno" && !existsSync(join(clone, "dist"))) {
        throw new Error(`${clone} has no dist/; run deno task pack --build there`);
      }
      const label = runtime === "deno" ? "Deno" : `Node.js ${(await run(runtime, ["-v"])).trim()}`;
      starters.set(`${name} on ${label}`, () => startEngine(clone, runtime, entry));
    }
  }
  return starters;
}

async function measure(work: Work, start: () => Promise<Server>): Promise<Measured> {
  await using server = await start();
  await work.prepare?.(server.port);
  const cpuBefore = server.cpuSeconds();
  const outcome = await work.run(server.port);
  const cpuSeconds = server.cpuSeconds() - cpuBefore;
  return { ...outcome, cpuSeconds, compilations: await server.finish?.() ?? {} };
}

function median(rounds: Measured[]): Measured {
  return rounds.toSorted((a, b) => a.seconds - b.seconds)[rounds.length >> 1]!;
}

/** The servers take turns, so that a change in the machine's load reaches all alike. */
async function compare(work: Work, all: Map<string, () => Promise<Server>>): Promise<void> {
  const wanted = [...all].filter(([name]) =>
    new RegExp(options.only).test(`${work.name}, ${name}`)
  );
  if (wanted.length === 0) return;
  const results = new Map(wanted.map(([name]) => [name, [] as Measured[]]));
  for (let round = 0; round < Number(options.rounds); round++) {
    for (const [name, start] of wanted) results.get(name)!.push(await measure(work, start));
    const firstSeconds = [...results.values()].reduce((sum, [first]) => sum + first!.seconds, 0);
    if (work !== COMMAND_WORK && firstSeconds > MAX_REPEATED_SECONDS) break;
  }

  const peer = results.has("PostgreSQL") ? median(results.get("PostgreSQL")!) : undefined;
  const rows = [...results].flatMap(([name, rounds]) => {
    const { seconds, cpuSeconds, note, compilations } = median(rounds);
    const speed = peer ? (peer.seconds / seconds).toFixed(2) : "";
    const cost = peer ? `${(cpuSeconds / peer.cpuSeconds).toFixed(2)} times` : "";
    const figures = [`${seconds.toFixed(3)} s`, speed, `${cpuSeconds.toFixed(2)} s CPU`, cost];
    const reasons = Object.entries(compilations).map((entry) => entry.join(" ")).join(", ");
    const row = [`  ${name}`, ...figures, note];
    return reasons === "" ? [row] : [row, ["", ...figures.map(() => ""), `compiled: ${reasons}`]];
  });
  console.log(`${work.name}\n${formatTable(rows)}`);
}

if (options.record) {
  await using server = await startPostgres();
  await record(options.record, server.port, async (port) => {
    console.log((await COMMAND_WORK.run(port)).note);
  });
} else {
  const servers = await contenders();
  const works = command.length > 0
    ? [COMMAND_WORK]
    : [...recordedWorks(options.traffic), TPCB_WORK];
  for (const work of works) await compare(work, servers);
}
