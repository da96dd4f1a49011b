import { assert, assertArrayIncludes, assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { type FinishedSpan, type LogEntry, Tracer } from "../../web/mod.ts";
import { startBoxOffice } from "./box_office.ts";

ifAllowed.test("The box office records one trace for each request, and logs its id", async (t) => {
  const spans: FinishedSpan[] = [];
  const entries: LogEntry[] = [];
  const tracer = new Tracer({ exporter: { export: (span) => spans.push(span) } });
  await using office = await startBoxOffice(tracer, (entry) => entries.push(entry));

  async function book(seat: number) {
    entries.length = 0;
    const response = await fetch(new URL(`/seats/${seat}`, office.url), { method: "POST" });
    const root = spans.findLast(({ name }) => name === "POST /seats/:seat")!;
    const trace = spans.filter(({ traceId }) => traceId === root.traceId);
    const orphans = trace.filter(({ parentSpanId }) =>
      !trace.some(({ spanId }) => spanId === parentSpanId)
    );
    assertEquals(orphans, [root]);
    assertEquals(new Set(entries.map(({ traceId }) => traceId)), new Set([root.traceId]));
    const failed = trace.filter(({ error }) => error !== undefined).map(({ name }) => name);
    return { status: response.status, text: await response.text(), trace, failed };
  }

  await t.step("through the lock, RPC, SQL and Redis", async () => {
    const { status, text, trace, failed } = await book(12);
    assertEquals([status, JSON.parse(text), failed], [201, { seat: 12, cents: 4500, sold: 1 }, []]);
    assertArrayIncludes(trace.map(({ kind, name }) => `${kind} ${name}`), [
      "client v3lockpb.Lock/Lock",
      "server v3lockpb.Lock/Lock",
      "client Pricing/quote",
      "server Pricing/quote",
      "client INSERT",
      "client INCR",
    ]);
  });

  await t.step("an expected error fails only its own span", async () => {
    const { status, text, failed } = await book(12);
    assertEquals([status, text, failed], [409, "Seat 12 is taken", ["INSERT"]]);
  });

  await t.step("an unexpected error is in the trace and the log, not in the response", async () => {
    const { status, text, failed } = await book(101);
    assertEquals([status, text], [500, "Internal Server Error"]);
    assertEquals(failed, ["Pricing/quote", "Pricing/quote", "POST /seats/:seat"]);
    assert(Deno.inspect(entries).includes("There is no price for seat 101"));
  });
});
