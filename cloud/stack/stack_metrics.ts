/** Everything that the stack exports at `/metrics`. */
import { Metrics, type MetricSnapshot, processMetrics } from "../../web/mod.ts";
import type { Service, ServiceContext } from "./service.ts";

/** A registry of the services' health and figures, their requests, and the process. `purpose` is that of `stats()`. */
export function stackMetrics(context: ServiceContext, purpose?: "limits"): Metrics {
  const metrics = new Metrics({ log: ({ message, error }) => context.log(`${message}: ${error}`) });
  metrics.register(() => [servicesUp(context)]);
  metrics.register(() => context.metrics.registry.collect());
  metrics.register(processMetrics);
  metrics.register(() => serviceFigures(context.services, purpose));
  return metrics;
}

function servicesUp({ health, services }: ServiceContext): MetricSnapshot {
  return {
    name: "groundwork_service_up",
    type: "gauge",
    help: "Whether a service runs and can do its work.",
    points: (health?.().services ?? services).map((report) => ({
      labels: { service: report.name },
      value: report.state === "running" && !("problem" in report) ? 1 : 0,
    })),
  };
}

/** The `stats()` of running services; one that fails is left out. */
async function serviceFigures(
  services: readonly Service[],
  purpose?: "limits",
): Promise<MetricSnapshot[]> {
  const figures = new Map<string, { labels: { service: string }; value: number }[]>();
  for (const service of services) {
    if (service.state !== "running" || service.stats === undefined) continue;
    const stats = await Promise.resolve().then(() => service.stats!(purpose)).catch(() => ({}));
    for (const [name, value] of Object.entries(stats)) {
      figures.set(name, [...figures.get(name) ?? [], { labels: { service: service.name }, value }]);
    }
  }
  return [...figures].map(([name, points]) => ({
    name: `groundwork_${name}`,
    type: name.endsWith("_total") ? "counter" : "gauge",
    help: `${name.replaceAll("_", " ")} of a service.`,
    points,
  }));
}
