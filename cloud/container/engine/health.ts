/** Runs a container's health check. */
import { HealthMonitor, type Probe } from "../../../_internal/health_monitor.ts";
import { onAbort } from "../../../_internal/sync/wait_list.ts";
import { formatPreciseTime, systemClock } from "../../../_internal/time.ts";
import type { RunConfig } from "../images/formats.ts";
import { SIGKILL } from "../linux/sys.ts";
import type { ContainerProcess } from "./container_process.ts";
import type { Health } from "./record.ts";

const NANOSECONDS_PER_MS = 1e6;
const DEFAULT_MS = 30_000;
const DEFAULT_RETRIES = 3;
const KEPT_ENTRIES = 5;

/** The check's command, if there is one. */
export function healthCommand(
  { Healthcheck, Shell = ["/bin/sh", "-c"] }: RunConfig,
): string[] | undefined {
  const [kind, ...rest] = Healthcheck?.Test ?? [];
  return kind === "CMD" ? rest : kind === "CMD-SHELL" ? [...Shell, ...rest] : undefined;
}

export interface Patient {
  config: RunConfig;
  health: Health;
  startedMs: number;
  signal: AbortSignal;
  isPaused(): boolean;
  exec(command: string[]): Promise<ContainerProcess>;
  onChange(): void;
}

/** Docker writes a duration in nanoseconds, and 0 for its default. */
function millisecondsOf(durationNs: number | undefined): number | undefined {
  return durationNs ? durationNs / NANOSECONDS_PER_MS : undefined;
}

function probeOf({ config, exec }: Patient): Probe {
  return async (begin, print) => {
    const process = await exec(healthCommand(config)!);
    const signal = begin();
    const forget = onAbort(signal, () => process.signal(SIGKILL));
    const exitCode = await process.run((_, bytes) => print(new TextDecoder().decode(bytes)));
    forget();
    process.close();
    signal.throwIfAborted();
    return exitCode;
  };
}

/** Checks until the signal aborts. */
export async function watchHealth(patient: Patient): Promise<void> {
  const { config, health, startedMs, signal } = patient;
  const { Interval, Timeout, StartPeriod, StartInterval, Retries } = config.Healthcheck!;
  const rules = {
    intervalMs: millisecondsOf(Interval) ?? DEFAULT_MS,
    timeoutMs: millisecondsOf(Timeout) ?? DEFAULT_MS,
    startPeriodMs: millisecondsOf(StartPeriod) ?? 0,
    retries: Retries || DEFAULT_RETRIES,
  };
  const monitor = new HealthMonitor(rules, probeOf(patient), signal, systemClock.now() - startedMs);
  monitor.status = health.Status;
  monitor.failingStreak = health.FailingStreak;

  while (await monitor.wait(millisecondsOf(StartInterval))) {
    if (patient.isPaused()) continue;
    const hasChanged = await monitor.check();
    if (signal.aborted) return;

    const { startMs, endMs, exitCode, output } = monitor.results.at(-1)!;
    const times = { Start: formatPreciseTime(startMs), End: formatPreciseTime(endMs) };
    health.Log = [...health.Log, { ...times, ExitCode: exitCode, Output: output }]
      .slice(-KEPT_ENTRIES);
    health.Status = monitor.status;
    health.FailingStreak = monitor.failingStreak;
    if (hasChanged) patient.onChange();
  }
}
