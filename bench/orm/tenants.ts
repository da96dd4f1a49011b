/**
 * A tenant's point select under row-level security: through `actAs()`, beside a plain select and
 * beside the transaction that Drizzle needs. It runs on a private PostgreSQL. Each way takes its turn
 * in short rounds, and the table has the medians. The server's CPU time is read on Linux only.
 */
import "../_optional_variables.ts";
import { cpuUsage } from "node:process";
import { eq as drizzleEq, sql as drizzleSql } from "npm:drizzle-orm@0.44.5";
import { drizzle } from "npm:drizzle-orm@0.44.5/node-postgres";
import * as pgCore from "npm:drizzle-orm@0.44.5/pg-core";
import pg from "npm:pg@8.16.3";
import { formatTable } from "../../_internal/cli/table.ts";
import { eq, integer, open, sql, table, text } from "../../orm/mod.ts";
import { cluster, unavailable } from "../../orm/postgres/_test_cluster.ts";

const ROUNDS = 21;
const CALLS = 1_000;
const ROWS = 10_000;
const TENANTS = 12;

const SCHEMA = `
  CREATE TABLE notes (id int PRIMARY KEY, tenant text NOT NULL, body text NOT NULL);
  INSERT INTO notes SELECT id, id % ${TENANTS}, 'note ' || id FROM generate_series(1, ${ROWS}) id;
  CREATE ROLE bench_tenant;
  GRANT SELECT ON notes TO bench_tenant;
  ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
  CREATE POLICY own ON notes USING (tenant = current_setting('app.tenant'));
  ANALYZE notes`;

const notes = table("notes", { id: integer().primaryKey(), tenant: text(), body: text() });
const drizzleNotes = pgCore.pgTable("notes", {
  id: pgCore.integer().primaryKey(),
  tenant: pgCore.text(),
  body: pgCore.text(),
});

interface Way {
  readonly name: string;
  /** The server's process that answers it. */
  readonly pid: number;
  select(id: number, tenant: string): PromiseLike<unknown[]>;
}

/** Microseconds for one call. */
interface Cost {
  readonly client: number;
  readonly server: number;
  readonly both: number;
  readonly elapsed: number;
}

function serverMicros(pid: number): number {
  if (Deno.build.os !== "linux") return NaN;
  return parseInt(Deno.readTextFileSync(`/proc/${pid}/schedstat`)) / 1_000;
}

async function costOf({ name, pid, select }: Way): Promise<Cost> {
  const serverBefore = serverMicros(pid);
  const clientBefore = cpuUsage();
  const startMs = performance.now();
  for (let call = 0; call < CALLS; call++) {
    const id = call * 7_919 % ROWS + 1;
    const rows = await select(id, String(id % TENANTS));
    if (rows.length !== 1) throw new Error(`${name} has found ${rows.length} rows`);
  }

  const elapsed = (performance.now() - startMs) * 1_000 / CALLS;
  const { user, system } = cpuUsage(clientBefore);
  const server = (serverMicros(pid) - serverBefore) / CALLS;
  const client = (user + system) / CALLS;
  return { client, server, both: client + server, elapsed };
}

function median(values: number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

async function compare(ways: readonly Way[]): Promise<void> {
  const rounds: Cost[][] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const costs: Cost[] = [];
    for (const way of ways) costs.push(await costOf(way));
    rounds.push(costs);
  }

  const rows = ways.map(({ name }, at) => [
    name,
    ...(["client", "server", "both", "elapsed"] as const).map((part) => {
      const micros = median(rounds.map((costs) => costs[at]![part]));
      const ratio = median(rounds.map((costs) => costs[at]![part] / costs[0]![part]));
      return `${micros.toFixed(0)} (${ratio.toFixed(2)})`;
    }),
  ]);
  const head = ["µs a query (ratio to plain)", "client's CPU", "server's CPU", "both", "elapsed"];
  console.log(formatTable([head, ...rows]));
}

async function measure(): Promise<void> {
  const url = await cluster.createDatabase();
  await using db = open(url, { maxConnections: 1 });
  await db.script(SCHEMA);
  const [ours] = await db.query<{ pid: number }>(sql`SELECT pg_backend_pid() AS pid`);

  const pool = new pg.Pool({ connectionString: url, max: 1, idleTimeoutMillis: 0 });
  const peer = drizzle(pool);
  const [theirs] = (await pool.query("SELECT pg_backend_pid() AS pid")).rows;

  await compare([{
    name: "plain",
    pid: ours!.pid,
    select: (id) => db.select().from(notes).where(eq(notes.id, id)).find(),
  }, {
    name: "actAs(), with a new handle each time",
    pid: ours!.pid,
    select: (id, tenant) =>
      db.actAs({ role: "bench_tenant", settings: { "app.tenant": tenant } })
        .select().from(notes).where(eq(notes.id, id)).find(),
  }, {
    name: "Drizzle, plain",
    pid: theirs.pid,
    select: (id) => peer.select().from(drizzleNotes).where(drizzleEq(drizzleNotes.id, id)),
  }, {
    name: "Drizzle, a tenant's transaction",
    pid: theirs.pid,
    select: (id, tenant) =>
      peer.transaction(async (tx) => {
        await tx.execute(drizzleSql`
          SELECT set_config('app.tenant', ${tenant}, true), set_config('role', 'bench_tenant', true)`);
        return await tx.select().from(drizzleNotes).where(drizzleEq(drizzleNotes.id, id));
      }),
  }]);
  await pool.end();
}

if (unavailable !== undefined) console.log(`Nothing is measured: ${unavailable}`);
else await measure();
