import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { http2, Http2Client } from "../http2/mod.ts";
import { activeSpan, type FinishedSpan, HttpClient, type LogEntry, serve, Tracer } from "../mod.ts";

ifAllowed.test("`serve({ tracer })` continues the traces of `HttpClient` and `Http2Client`", async () => {
  const spans: FinishedSpan[] = [];
  const tracer = new Tracer({ exporter: { export: (span) => spans.push(span) } });
  await using server = serve(
    { port: 0, tracer, http2: http2() },
    () => new Response(activeSpan()?.traceId),
  );
  await using first = new HttpClient();
  await using second = await Http2Client.connect(server.url);
  for (const send of [() => first.request(server.url), () => second.fetch("/")]) {
    const seen = await tracer.run("job", async () => await (await send()).text());
    const [served, sent, job] = spans.splice(0) as [FinishedSpan, FinishedSpan, FinishedSpan];
    assertEquals([served.kind, served.parentSpanId, sent.parentSpanId, seen], [
      "server",
      sent.spanId,
      job.spanId,
      job.traceId,
    ]);
  }
});

ifAllowed.test("`serve()` does not run requests in the trace in which it was started", async () => {
  const handler = () => new Response(activeSpan()?.traceId ?? "none");
  await using server = await new Tracer().run("start", () => serve({ port: 0 }, handler));
  await using client = new HttpClient();
  assertEquals(await (await client.request(server.url)).text(), "none");
});

ifAllowed.test("`serve({ clock })` dates its log and times HTTP/2 by that clock", async () => {
  const clock = new ManualClock(0);
  const entries: LogEntry[] = [];
  const log = (entry: LogEntry) => void entries.push(entry);
  const options = { port: 0, clock, log, http2: http2({ limits: { idleTimeoutMs: 3_600 } }) };
  await using server = serve(options, () => Promise.reject(new Error("on purpose")));
  await using client = await Http2Client.connect(server.url);
  const response = await client.fetch("/");
  await response.text();
  assertEquals([response.headers.get("date"), entries[0]?.time], [
    new Date(0).toUTCString(),
    new Date(0),
  ]);
  await clock.advance(10_000);
  await client.closed;
  assertEquals(client.isOpen, false);
});
