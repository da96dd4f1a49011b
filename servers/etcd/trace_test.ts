import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { eventually } from "../../_internal/testing/until.ts";
import type { FinishedSpan } from "../../_internal/trace/span.ts";
import { activeSpan, Tracer } from "../../_internal/trace/tracer.ts";
import { EtcdClient } from "./client.ts";
import { EtcdServer } from "./server.ts";

function recorder(): { tracer: Tracer; spans: FinishedSpan[] } {
  const spans: FinishedSpan[] = [];
  return { spans, tracer: new Tracer({ exporter: { export: (span) => void spans.push(span) } }) };
}

ifAllowed.test("the JSON gateway continues a caller's trace", async () => {
  const { tracer, spans } = recorder();
  await using server = await EtcdServer.start({ port: 0, tracer });
  const [traceId, parentId] = ["4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"];
  const response = await fetch(`${server.url}/v3/kv/put`, {
    method: "POST",
    headers: { traceparent: `00-${traceId}-${parentId}-01` },
    body: JSON.stringify({ key: btoa("a") }),
  });
  assertEquals((await response.json()).header.revision, "2");
  assertEquals(spans.map((span) => [span.name, span.traceId, span.parentSpanId]), [
    ["POST /v3/kv/put", traceId, parentId],
  ]);
});

ifAllowed.test("`EtcdClient` and `EtcdServer` continue a trace, but their background work does not", async () => {
  const [caller, callee] = [recorder(), recorder()];
  const statusSpans = new Set<unknown>();
  await using server = await caller.tracer.run("start", () =>
    EtcdServer.start({
      port: 0,
      tracer: callee.tracer,
      onStatus: () => statusSpans.add(activeSpan()),
    }));
  await using client = await EtcdClient.connect(server.url, { timeoutMs: 60_000 });
  await using _lease = await caller.tracer.run("take a lease", () => client.lease());
  const find = ({ spans }: typeof caller, method: string) =>
    spans.find(({ name }) => name === `etcdserverpb.Lease/${method}`);
  const renewal = await eventually(() => find(callee, "LeaseKeepAlive"));
  const [sent, served] = [find(caller, "LeaseGrant")!, find(callee, "LeaseGrant")!];
  assertEquals([served.traceId, served.parentSpanId], [sent.traceId, sent.spanId]);
  assertEquals([renewal.parentSpanId, find(caller, "LeaseKeepAlive")], [undefined, undefined]);
  assertEquals([...statusSpans], [undefined]);
});
