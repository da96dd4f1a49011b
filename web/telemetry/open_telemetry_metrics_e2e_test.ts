// @ts-nocheck: tests need no type annotations
// Needs Deno: it tests OTEL_DENO.
import { assert, assertEquals } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serve } from "../server/mod.ts";

const PROGRAM = import.meta.resolve("../testdata/open_telemetry_metrics_program.ts");

/** Runs the program, and returns the last export of each metric. */
async function metricsOf(server) {
  const metrics = {};
  await using collector = serve({ port: 0 }, async (request) => {
    for (const { scopeMetrics } of (await request.json()).resourceMetrics ?? []) {
      for (const metric of scopeMetrics.flatMap((scope) => scope.metrics)) {
        const { dataPoints } = metric.histogram ?? metric.sum ?? metric.gauge;
        metrics[metric.name] = {
          unit: metric.unit,
          bounds: dataPoints[0].explicitBounds,
          values: Object.fromEntries(dataPoints.map(entryOf)),
        };
      }
    }
    return Response.json({});
  });
  const { success } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", ...STD_FLAGS, PROGRAM, server],
    env: {
      OTEL_DENO: "true",
      OTEL_EXPORTER_OTLP_ENDPOINT: collector.url,
      OTEL_EXPORTER_OTLP_PROTOCOL: "http/json",
      OTEL_METRIC_EXPORT_INTERVAL: "100",
    },
    stderr: "inherit",
  }).output();
  assert(success);
  return metrics;
}

function entryOf({ attributes, sum, asInt, asDouble }) {
  const labels = attributes.filter(({ key }) => key !== "network.protocol.version")
    .toSorted((a, b) => a.key.localeCompare(b.key))
    .map(({ value }) => Object.values(value)[0]);
  return [labels.join(" "), Number(sum ?? asInt ?? asDouble)];
}

ifAllowed.test("`OTEL_DENO` gets the metrics of `serve()` and of a `Metrics`", async () => {
  const [ours, denos] = await Promise.all(["serve", "Deno.serve"].map(metricsOf));
  const httpOf = (metrics) =>
    Object.entries(metrics).filter(([name]) => name.startsWith("http.server."))
      .map(([name, { unit, bounds }]) => [name, unit, bounds]).sort();
  assertEquals(httpOf(ours), httpOf(denos));

  const valuesOf = (name) => ours[name]?.values;
  const requests = ["GET 101 http", "GET 206 http", "GET 500 http", "POST 200 http"];
  assertEquals(Object.keys(valuesOf("http.server.request.duration")).sort(), requests);
  assertEquals(valuesOf("http.server.active_requests"), { "GET http": 0, "POST http": 0 });
  assertEquals(valuesOf("http.server.request.body.size")["POST 200 http"], 3);
  const sizes = valuesOf("http.server.response.body.size");
  assertEquals([sizes["POST 200 http"], sizes["GET 206 http"]], [5, undefined]);

  assertEquals(
    ["orders_total", "basket_size", "price", "queued", "open_files", "private_total"].map(valuesOf),
    [{ a: 2 }, { "": 3 }, { "": 9 }, { "": 4 }, { "": 7 }, undefined],
  );
  assertEquals(ours.basket_size.bounds, [1, 5]);
});
