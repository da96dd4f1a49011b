/** Reports as the command line prints them. */
import { formatTable } from "../../_internal/cli/table.ts";
import type { AppMetrics, AppReport, PlatformEvent, ReleaseReport, StatusReport } from "./api.ts";

function table(rows: readonly (readonly (string | number)[])[]): string[] {
  return formatTable(rows).split("\n");
}

function size(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${Number((bytes / 1_024 ** power).toFixed(1))} ${["B", "KB", "MB", "GB", "TB"][power]}`;
}

const time = (timeMs: number) => new Date(timeMs).toISOString().replace(/\.\d+/, "");
const rounded = (value: number) =>
  value.toLocaleString("en-US", { maximumFractionDigits: value < 10 ? 1 : 0 });

export function replicasText({ replicas }: AppReport): string[] {
  return table([
    ["REPLICA", "RELEASE", "NODE", "STATE", "ADDRESS", "FAILURES", "REASON"],
    ...replicas.map((
      { name, release, node, state, address, failures, reason },
    ) => [name, release, node, state, address, failures, reason]),
  ]);
}

export function statusText({ nodes, apps, volumes, isStale }: StatusReport): string[] {
  const states = ["healthy", "draining", "lost"].map((
    state,
  ) => [nodes.filter((node) => node.state === state).length, state])
    .filter(([count]) => count);
  const health = nodes.every(({ state }) => state === "healthy")
    ? "all healthy"
    : states.map((pair) => pair.join(" ")).join(", ");
  const replicas = apps.flatMap((app) => app.replicas),
    problems = nodes.flatMap(({ name, problems }) => problems.map((text) => `${name}: ${text}`));
  const unwell = replicas.filter(({ state }) => state !== "ready" && state !== "stopping")
    .map(({ name, state, reason }) => `${name}: ${state}${reason && `: ${reason}`}`);
  const sections = [
    table([
      ["NODE", "STATE", "DRIVER", "REPLICAS", "MEMORY", "CPUS", "URL"],
      ...nodes.map((node) => [
        node.name,
        node.state + (node.isLeader ? ", leader" : ""),
        node.driver,
        node.replicas,
        `${size(node.reservedMemoryBytes)} of ${size(node.memoryBytes)}`,
        `${node.reservedCpus} of ${node.cpus}`,
        node.url,
      ]),
    ]),
    apps.length === 0 ? [] : table([
      ["SERVICE", "RELEASE", "READY", "DOMAINS"],
      ...apps.map(({ name, release, isUpdating, ready, wanted, autoscaling, domains }) => [
        name,
        `${release || "failed"}${isUpdating ? " (updating)" : ""}`,
        `${ready}/${wanted}${autoscaling ? ` (${autoscaling.min} to ${autoscaling.max})` : ""}`,
        domains.join(", "),
      ]),
    ]),
    volumes.length === 0 ? [] : table([
      ["VOLUME", "NODE", "USED BY"],
      ...volumes.map(({ name, node, replica }) => [name, node, replica]),
    ]),
    [...problems, ...unwell],
  ];
  return [
    "Cluster Status:",
    `  Nodes: ${nodes.length} (${
      isStale ? "etcd does not respond, so this report may be old" : health
    })`,
    `  Services: ${apps.length}`,
    `  Containers: ${
      replicas.filter(({ state }) => !/^(?:waiting|lost|exited)$/.test(state)).length
    }`,
    `  Load balancer: ${problems.length > 0 ? "active, with the problems below" : "active"}`,
    `  Storage: ${size(nodes.reduce((sum, node) => sum + node.storageBytes, 0))} used`,
    ...sections.filter((lines) => lines.length > 0).flatMap((lines) => ["", ...lines]),
  ];
}

export function metricsText(apps: readonly AppMetrics[]): string[] {
  if (apps.length === 0) return ["There are no applications."];
  return apps.flatMap((app) => [
    "",
    `Service: ${app.name}`,
    `  Replicas: ${app.ready}/${app.wanted} healthy`,
    `  Requests/sec: ${rounded(app.requestsPerSecond)}`,
    ...app.errorsPerSecond > 0 ? [`  Errors/sec: ${rounded(app.errorsPerSecond)}`] : [],
    `  Latency p50: ${rounded(app.p50Ms)}ms`,
    `  Latency p99: ${rounded(app.p99Ms)}ms`,
    `  CPU: ${Math.round(app.cpuPercent)}% avg`,
    `  Memory: ${Math.round(app.memoryBytes / 2 ** 20)}MB avg`,
  ]).slice(1);
}

export function releasesText(releases: readonly ReleaseReport[]): string[] {
  return table([
    ["RELEASE", "STATE", "CREATED", "DIGEST", "FILES", "NOTE"],
    ...releases.map(({ number, state, createdMs, digest, artifact, note, reason }) => [
      number,
      state,
      time(createdMs),
      digest.slice(7, 19),
      artifact.name,
      [note, reason].filter(Boolean).join("; "),
    ]),
  ]);
}

export function eventsText(events: readonly PlatformEvent[]): string[] {
  return table([
    ["TIME", "SUBJECT", "EVENT"],
    ...events.map(({ timeMs, subject, message }) => [time(timeMs), subject, message]),
  ]);
}
