import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serve } from "../server/mod.ts";
import { OtlpExporter, Tracer } from "./mod.ts";

/** Exports a span and closes. The collector first responds with `statuses`. Returns the paths that accepted it. */
async function exportTo(path: string, statuses: number[]): Promise<string[]> {
  const accepted: string[] = [];
  await using collector = serve({ port: 0 }, ({ url }) => {
    const status = statuses.shift() ?? 200;
    if (status === 200) accepted.push(new URL(url).pathname);
    return Response.json({}, { status, headers: { "retry-after": "0" } });
  });

  const options = { serviceName: "shop", intervalMs: 600_000, timeoutMs: 600_000, log() {} };
  const exporter = new OtlpExporter({ url: collector.url + path, ...options });
  new Tracer({ exporter }).startSpan("job").end();
  await exporter.close();
  return accepted;
}

ifAllowed.test("`OtlpExporter` takes a `url` that ends with `/v1/traces`", async () => {
  assertEquals(await exportTo("/v1/traces", []), ["/v1/traces"]);
});

ifAllowed.test("`OtlpExporter.close()` retries the last spans after a 429 or a 503", async () => {
  for (const status of [429, 503]) assertEquals(await exportTo("", [status]), ["/v1/traces"]);
});
