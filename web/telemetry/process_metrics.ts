import { heapLimitBytes } from "../../_internal/memory.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import type { Labels, MetricSnapshot } from "./metric_types.ts";

/**
 * Collects CPU time, memory, the event loop's lag and the runtime's version, under the names that
 * Prometheus' own clients use. Open descriptors are included on Linux where `/proc` may be read,
 * which needs `-A`.
 *
 * @example
 * ```ts
 * import { Metrics, processMetrics } from "@groundwork/std/web";
 * import { assertStringIncludes } from "@std/assert";
 *
 * const metrics = new Metrics();
 * metrics.register(processMetrics);
 * assertStringIncludes(await metrics.text(), "process_resident_memory_bytes");
 * ```
 *
 * @category Metrics, tracing and logs
 */
export async function processMetrics(): Promise<MetricSnapshot[]> {
  const { process } = globalThis;
  if (process === undefined) return [];

  const { user, system } = process.cpuUsage();
  const { rss, heapUsed, heapTotal, external } = process.memoryUsage();
  const { deno = "", v8 } = process.versions;
  return [
    single("process_cpu_seconds_total", "User and system CPU time.", (user + system) / 1e6),
    single(
      "process_start_time_seconds",
      "Start time since the epoch.",
      performance.timeOrigin / 1e3,
    ),
    single("process_resident_memory_bytes", "Resident memory.", rss),
    ...descriptors(),
    single("deno_heap_used_bytes", "JavaScript heap in use.", heapUsed),
    single("deno_heap_size_bytes", "JavaScript heap allocated.", heapTotal),
    single("deno_heap_limit_bytes", "JavaScript heap limit.", heapLimitBytes()),
    single("deno_external_memory_bytes", "Buffers outside the heap.", external),
    single(
      "deno_event_loop_lag_seconds",
      "Delay of a timer during the scrape.",
      await lagSeconds(),
    ),
    single("deno_version_info", "Versions of the runtime.", 1, { deno, v8 }),
  ];
}

function single(name: string, help: string, value: number, labels: Labels = {}): MetricSnapshot {
  const type = name.endsWith("_total") ? "counter" : "gauge";
  return { name, help, type, points: [{ labels, value }] };
}

async function lagSeconds(): Promise<number> {
  const startMs = systemClock.monotonic();
  await sleep(0);
  return (systemClock.monotonic() - startMs) / 1_000;
}

function descriptors(): MetricSnapshot[] {
  try {
    // A scrape must never raise a permission prompt.
    if (Deno.permissions.querySync({ name: "read" }).state !== "granted") return [];
    // The folder itself is open while it is read.
    const open = [...Deno.readDirSync("/proc/self/fd")].length - 1;
    const limit = /^Max open files +(\d+)/m.exec(Deno.readTextFileSync("/proc/self/limits"))?.[1];
    return [
      single("process_open_fds", "Open file descriptors.", open),
      single("process_max_fds", "Limit of open file descriptors.", Number(limit ?? Infinity)),
    ];
  } catch {
    return [];
  }
}
