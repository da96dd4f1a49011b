/**
 * The SQL engine beside `node:sqlite`, PGlite, pg-mem, alasql and PostgreSQL, each in a process of its own.
 * `deno task script bench/servers/postgres_bench.ts [basics] [socket] [pgbench] [storage] [changes] [tpch] [PEER…]` runs only some of it.
 */
import { setting } from "../../_internal/testing/settings.ts";
import { findSuite } from "../../_internal/testing/suites.ts";
import { denoRun } from "../../orm/testdata/deno_run.ts";
import type { Figure } from "./postgres/measure.ts";
import { SYSTEMS } from "./postgres/systems.ts";

/** A system is stopped after this long, and what it has not answered by then is left out. */
const TIMEOUT_MS = Number(setting("GROUNDWORK_TIMEOUT_MS") ?? 180_000);

function selected(names: string[]): string[] {
  const named = names.filter((name) => Deno.args.includes(name));
  return named.length > 0 ? named : names;
}

function print(group: string, unit: string, ours: number, peer: string, peerValue: number): void {
  console.log(JSON.stringify({ group, unit, ours, peer, peerValue, ratio: peerValue / ours }));
}

async function measure(system: string, part: string): Promise<Figure[]> {
  const [program, ...args] = denoRun("./postgres/measure.ts", import.meta);
  const { stdout, success } = await new Deno.Command(program!, {
    args: [...args, system, part],
    stdout: "piped",
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).spawn().output();
  const lines = new TextDecoder().decode(stdout).match(/^\{.*/gm) ?? [];
  const figures: Figure[] = lines.map((line) => JSON.parse(line));
  if (!success) console.error(`${system} did not finish ${part}; last: ${figures.at(-1)?.group}`);
  const queries = figures.filter(({ group, value }) => group.startsWith("TPC-H Q") && value);
  const value = queries.reduce((sum, query) => sum + query.value!, 0);
  return queries.length === 22
    ? [...figures, { group: "TPC-H, all 22", unit: "ms", value }]
    : figures;
}

function compare(ours: Figure, peer: string, { group, value, error, checksum = 0 }: Figure): void {
  const differs = Math.abs(checksum - (ours.checksum ?? 0)) > 1e-9 * Math.abs(checksum);
  const problem = ours.error ?? error ?? (differs && "the results differ");
  if (problem) console.error(`${group} beside ${peer}: ${problem}`);
  else print(group, ours.unit!, ours.value!, peer, value!);
}

for (const part of selected(["basics", "socket", "pgbench", "storage", "changes", "tpch"])) {
  if (part === "pgbench") {
    const { pgbenchRuns } = await import("./postgres/pgbench.ts");
    for await (const { name, times: [ours, theirs] } of pgbenchRuns()) {
      print(name, "ms", ours!, "PostgreSQL", theirs!);
    }
    continue;
  }
  if (part === "storage") {
    if (!Deno.args.includes(part)) continue;
    const { restoreFigures } = await import("./postgres/restore.ts");
    for await (const line of restoreFigures()) console.error(line);
    continue;
  }
  if (part === "changes") {
    if (!Deno.args.includes(part)) continue;
    const { changeFigures } = await import("./postgres/changes.ts");
    for await (const line of changeFigures()) console.error(line);
    continue;
  }
  if (part === "socket") {
    const { socketReads } = await import("./postgres/sockets.ts");
    for await (const { clients, times: [ours, theirs] } of socketReads()) {
      print(`point read over TCP, clients: ${clients}`, "ms", ours!, "PostgreSQL", theirs!);
    }
    continue;
  }
  if (part === "tpch" && findSuite("sql/tpch") === undefined) {
    console.error("Skipped: tpch needs the suite sql/tpch, which `deno task suites` fetches");
    continue;
  }
  const own = await measure("groundwork", part);
  for (const peer of selected(Object.keys(SYSTEMS).slice(1))) {
    for (const figure of await measure(peer, part)) {
      compare(own.find(({ group }) => group === figure.group)!, peer, figure);
    }
  }
}
