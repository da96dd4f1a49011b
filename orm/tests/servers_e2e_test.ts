/** PostgreSQL behind a pooler, and beside replicas. */
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { blob, eq, integer, interval, open, sql, table, text } from "../mod.ts";
import { generateMigration, migrateUp } from "../migrations.ts";
import { cluster, freePort, identityOf, postgresTest } from "../postgres/_test_cluster.ts";
import { PostgresPool } from "../postgres/mod.ts";

const PGBOUNCER = findProgram("pgbouncer");

async function startPgBouncer(mode: string): Promise<{ url: string } & AsyncDisposable> {
  const url = new URL(await cluster.createDatabase());
  url.port = String(freePort());
  const file = `${cluster.socketDirectory}/${mode}.ini`;
  await Deno.writeTextFile(
    file,
    [
      "[databases]",
      `* = host=127.0.0.1 port=${cluster.port} user=${cluster.user} password=${cluster.password}`,
      "[pgbouncer]",
      "listen_addr = 127.0.0.1",
      `listen_port = ${url.port}`,
      "unix_socket_dir =",
      "auth_type = any",
      `pool_mode = ${mode}`,
      `default_pool_size = ${mode === "session" ? 8 : 2}`,
      "server_round_robin = 1",
    ].join("\n"),
  );
  const child = new Deno.Command(PGBOUNCER!, {
    args: [file],
    stderr: "piped",
    ...await identityOf(cluster.socketDirectory),
  }).spawn();
  const up = Promise.withResolvers<void>();
  let log = "";
  const logging = child.stderr.pipeThrough(new TextDecoderStream()).pipeTo(
    new WritableStream({
      write: (part) => (log += part).includes("process up") ? up.resolve() : undefined,
      close: () => up.reject(new Error(log)),
    }),
  );
  await up.promise;
  return {
    url: url.href + (mode === "transaction" ? "&pgbouncer=true" : ""),
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await Promise.all([child.status, logging]);
    },
  };
}

const jobs = table("jobs", { id: integer().primaryKey(), span: interval(), data: blob() });

for (const mode of ["session", "transaction"]) {
  const name = `Migrations, queries, streams and batches pass through PgBouncer in ${mode} mode`;
  if (PGBOUNCER === undefined) {
    ifAllowed.test({
      name: `${name} (ignored: pgbouncer is not installed)`,
      ignore: true,
      fn() {},
    });
    continue;
  }
  postgresTest(name, async () => {
    await using pooler = await startPgBouncer(mode);
    await using db = open(pooler.url, { maxConnections: 4 });
    await using pool = new PostgresPool(pooler.url, { max: 3 });
    const history = [(await generateMigration([], [jobs], "start", {}, db))!];
    assertEquals((await Promise.all([migrateUp(db, history), migrateUp(db, history)])).flat(), [
      "0001_start",
    ]);
    await Promise.all(Array.from({ length: 30 }, async (_, id) => {
      const row = { id, span: "P1DT2H", data: Uint8Array.of(id) };
      await (id % 2
        ? db.transaction((tx) => tx.insert(jobs).values(row).run())
        : db.insert(jobs).values(row));
      assertEquals(await db.select().from(jobs).where(eq(jobs.id, id)).find(), [row]);
      const [result] = await pool.batch([{ text: "SELECT $1::int[] AS ids", parameters: [[id]] }]);
      assertEquals(result!.rows, [{ ids: [id] }]);
    }));
    assertEquals(
      (await Array.fromAsync(db.select().from(jobs).stream({ batchRows: 7 }))).length,
      30,
    );
    assertEquals(
      await db.query(sql`SELECT pid FROM pg_locks JOIN pg_database d ON d.oid = database
      WHERE locktype = 'advisory' AND datname = current_database()`),
      [],
    );
  }, { needsPrivate: true });
}

postgresTest("Replicas take turns at plain selects, and the primary does the rest", async () => {
  const places = table("places", { name: text() });
  const urls: string[] = [];
  for (const name of ["primary", "a", "b"]) {
    urls.push(await cluster.createDatabase());
    await using one = open(urls.at(-1)!);
    await one.createTables(places);
    await one.insert(places).values({ name });
  }
  await using db = open(urls[0]!, { replicas: urls.slice(1) });
  await using lame = open(urls[0]!, { replicas: [`postgres://127.0.0.1:${freePort()}/down`] });
  const query = db.select().from(places);
  const rows = [
    await query.find(),
    await Array.fromAsync(query.stream()),
    await query.prepare().find(),
    await query.onPrimary().find(),
    await query.forUpdate().find(),
    await db.query(sql`TABLE places`),
    await db.transaction((tx) => tx.select().from(places).find()),
    await lame.select().from(places).find(),
    await db.delete(places).all().returning(),
  ];
  assertEquals(rows.flat().map(({ name }) => name), ["a", "b", "a", ...Array(6).fill("primary")]);
});
