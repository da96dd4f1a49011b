/** Runs a container's health check. */
import { messageOf } from "../../../_internal/message_of.ts";
import { sleep, systemClock } from "../../../_internal/time.ts";
import type { RunConfig } from "../images/formats.ts";
import { SIGKILL } from "../linux/sys.ts";
import type { ContainerProcess } from "./container_process.ts";
import { nowText } from "./events.ts";
import type { Health } from "./record.ts";

const MAX_OUTPUT = 4_096, KEPT_RESULTS = 5;

/** The check's command, if there is one. */
export function healthCommand(
  { Healthcheck, Shell = ["/bin/sh", "-c"] }: RunConfig,
): string[] | undefined {
  const [kind, ...rest] = Healthcheck?.Test ?? [];
  return kind === "CMD" ? rest : kind === "CMD-SHELL" ? [...Shell, ...rest] : undefined;
}

async function probe(
  start: () => Promise<ContainerProcess>,
  timeoutMs: number,
): Promise<{ ExitCode: number; Output: string }> {
  try {
    const process = await start();
    let Output = "", isLate = false;
    const timer = systemClock.after(timeoutMs, () => {
      isLate = true;
      process.signal(SIGKILL);
    });
    const ExitCode = await process.run((_, bytes) =>
      Output += new TextDecoder().decode(bytes.subarray(0, Math.max(0, MAX_OUTPUT - Output.length)))
    );
    timer.cancel();
    process.close();
    return isLate
      ? { ExitCode: -1, Output: `Health check exceeded timeout (${timeoutMs} ms)` }
      : { ExitCode, Output };
  } catch (error) {
    return { ExitCode: -1, Output: messageOf(error) };
  }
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

/** Checks until the signal aborts. */
export async function watchHealth(
  { config, health, startedMs, signal, isPaused, exec, onChange }: Patient,
): Promise<void> {
  const { Interval, Timeout, StartPeriod = 0, StartInterval, Retries } = config.Healthcheck!;
  const intervalMs = (Interval || 30e9) / 1e6;
  const isStarting = (): boolean =>
    health.Status === "starting" && systemClock.now() - startedMs < StartPeriod / 1e6;
  while (true) {
    await sleep(isStarting() ? Math.min(intervalMs, (StartInterval || 5e9) / 1e6) : intervalMs, {
      signal,
    });
    if (signal.aborted) return;
    if (isPaused()) continue;
    const Start = nowText(), isExcused = isStarting(), before = health.Status;
    const result = await probe(() => exec(healthCommand(config)!), (Timeout || 30e9) / 1e6);
    if (signal.aborted) return;
    health.Log = [...health.Log, { Start, End: nowText(), ...result }].slice(-KEPT_RESULTS);
    if (result.ExitCode === 0) [health.Status, health.FailingStreak] = ["healthy", 0];
    else if (!isExcused && ++health.FailingStreak >= (Retries || 3)) health.Status = "unhealthy";
    if (health.Status !== before) onChange();
  }
}
