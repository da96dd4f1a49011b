import { assertEquals, assertInstanceOf, assertRejects, assertStringIncludes } from "@std/assert";
import "../../servers/postgres/mod.ts"; // Without it, the engine needs --allow-read.
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { formatTextLog, type Log, type LogEntry } from "../../_internal/log.ts";
import type { FinishedSpan } from "../../_internal/trace/span.ts";
import { activeSpan, Tracer } from "../../_internal/trace/tracer.ts";
import { Engine, EngineServer } from "../../servers/postgres/mod.ts";
import { integer, memory, open, sql, table } from "../mod.ts";
import { PostgresConnection, PostgresPool } from "../postgres/mod.ts";

function recorder(): { tracer: Tracer; spans: FinishedSpan[] } {
  const spans: FinishedSpan[] = [];
  return { tracer: new Tracer({ exporter: { export: (span) => spans.push(span) } }), spans };
}

const textOf = ({ attributes }: FinishedSpan) => attributes["db.query.text"];
const items = table("items", { id: integer() });

for (const [url, system] of [["sqlite::memory:", "sqlite"], ["engine::memory:", "postgresql"]]) {
  Deno.test(`A query on ${system} has one span in the active trace, without its values`, async () => {
    const { tracer, spans } = recorder();
    await using db = open(url!);
    await db.createTables(items);
    await tracer.run("request", async () => {
      await db.insert(items).values({ id: 987654321 });
      assertEquals(await Array.fromAsync(db.select().from(items).stream()), [{ id: 987654321 }]);
      await assertRejects(() => db.query(sql`SELECT * FROM missing`));
    });
    await db.ping();
    const root = spans.pop()!;
    assertEquals(
      spans.map(({ name, kind, parentSpanId, attributes, error }) => [
        name,
        kind,
        parentSpanId,
        attributes["db.system.name"],
        error !== undefined,
      ]),
      ["INSERT", "SELECT", "SELECT"].map((
        name,
        i,
      ) => [name, "client", root.spanId, system, i === 2]),
    );
    assertEquals(textOf(spans[2]!), "SELECT * FROM missing");
    assertEquals(JSON.stringify(spans.map(textOf)).includes("987654321"), false);
  });
}

ifAllowed.test("PostgresPool traces its callers' statements, not its own, and sends them unchanged", async () => {
  const [client, served] = [recorder(), recorder()];
  await using engine = await Engine.open();
  await using server = await EngineServer.start({ engine, tracer: served.tracer });
  await using pool = new PostgresPool(server.url, {
    max: 1,
    onConnect: (connection) => connection.script("CREATE TABLE IF NOT EXISTS t (n int)"),
  });
  await client.tracer.run("request", async () => {
    await pool.script("SET work_mem = '8MB'; SELECT 0");
    await pool.batch([{ text: "SELECT 1" }, { text: "SELECT 2" }]);
    await pool.copyIn("COPY t FROM STDIN", ["1\n"]);
    await Array.fromAsync(await pool.copyOut("COPY t TO STDOUT"));
    await pool.query("SELECT $1::int", [3]);
  });
  assertEquals(client.spans.slice(0, -1).map(textOf), [
    "SET work_mem = '8MB'; SELECT 0",
    "SELECT 1; SELECT 2",
    "COPY t FROM STDIN",
    "COPY t TO STDOUT",
    "SELECT $1::int",
  ]);
  assertEquals(client.spans[0]!.attributes["server.port"], server.port);
  const last = served.spans.at(-1)!;
  assertEquals([last.kind, textOf(last), last.parentSpanId], [
    "server",
    "SELECT $1::int",
    undefined,
  ]);
});

ifAllowed.test("EngineServer continues the trace in sqlcommenter's comment", async () => {
  const { tracer, spans } = recorder();
  const [traceId, spanId] = ["4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"];
  const comment = `/*action='a%2Cb',traceparent='00-${traceId}-${spanId}-01',tracestate='k%3Dv'*/`;
  await using engine = await Engine.open();
  await engine.createFunction("trace_id() RETURNS text", () => activeSpan()?.traceId ?? "none");
  for (const options of [{ tracer }, {}]) {
    await using server = await EngineServer.start({ engine, ...options });
    await using connection = await PostgresConnection.connect(server.url);
    const results = [
      await connection.query(`SELECT trace_id() ${comment}`),
      ...await connection.script(`SELECT trace_id() ${comment};\n`),
      await connection.query(`SELECT trace_id() /*traceparent='%zz'*/`),
    ];
    assertEquals(results.map(({ rows }) => rows[0]!.trace_id === traceId), [true, true, false]);
  }
  assertEquals(spans.map((span) => [span.name, span.parentSpanId, span.traceState]), [
    ["SELECT", spanId, "k=v"],
    ["SELECT", spanId, "k=v"],
    ["SELECT", undefined, ""],
  ]);
});

Deno.test("A database's log entries have the common form and the active trace", async () => {
  const entries: LogEntry[] = [];
  const log: Log = (entry) => entries.push(entry);
  await using db = memory({ log, slowMs: Infinity });
  const traceId = await new Tracer().run("request", async ({ traceId }) => {
    await db.query(sql`SELECT ${2n ** 60n}`);
    return traceId;
  });
  await assertRejects(() => db.query(sql`SELECT * FROM missing`));
  assertEquals(
    entries.map(({ level, message, traceId, text }) => [level, message, traceId, text]),
    [
      ["debug", "statement", traceId, "SELECT ?"],
      ["error", "statement", undefined, "SELECT * FROM missing"],
    ],
  );
  assertInstanceOf(entries[0]!.time, Date);
  assertStringIncludes(formatTextLog(entries[0]!), String(2n ** 60n));
});
