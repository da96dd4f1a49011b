/** Runs a container's health check. */
import { anySignal } from "../../_internal/any_signal.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { preciseNow, sleep, systemClock, timeoutSignal } from "../../_internal/time.ts";
import type { Guest } from "../exec/guest.ts";
import type { Healthcheck } from "./container_spec.ts";
import { loadPrograms } from "./programs.ts";

const MAX_OUTPUT_LENGTH = 4_096;
const KEPT_RESULTS = 5;
/** Docker's interval during the start period. */
const START_INTERVAL_MS = 5_000;

/** One run of a check. */
export interface HealthResult {
  readonly startMs: number;
  readonly endMs: number;
  /** -1 if it has timed out. */
  readonly exitCode: number;
  readonly output: string;
}

/** The health of a container, from one start to its end. */
export class Health {
  status: "starting" | "healthy" | "unhealthy" = "starting";
  failingStreak = 0;
  /** The latest results, oldest first. */
  results: readonly HealthResult[] = [];
  /** Resolves when the first check has ended. */
  readonly checked: Promise<void>;
  readonly #check: Healthcheck;
  readonly #guest: Guest;
  readonly #onChange: () => void;
  readonly #stopped = new AbortController();

  /** Checks at once, since a server is ready when it has started, and from then on as Docker would. */
  constructor(check: Healthcheck, guest: Guest, onChange: () => void) {
    this.#check = check;
    this.#guest = guest;
    this.#onChange = onChange;
    this.checked = this.#probe(true);
    this.checked.then(() => this.#watch());
  }

  /** Ends the checks. As in Docker, a container that has ended is unhealthy. */
  stop(): void {
    this.#stopped.abort();
    this.status = "unhealthy";
  }

  async #watch(): Promise<void> {
    const { intervalMs, startPeriodMs } = this.#check;
    const { signal } = this.#stopped;
    const startedMs = systemClock.monotonic();
    const isStarting = (): boolean =>
      this.status === "starting" && systemClock.monotonic() - startedMs < startPeriodMs;

    while (!signal.aborted) {
      await sleep(isStarting() ? Math.min(intervalMs, START_INTERVAL_MS) : intervalMs, { signal });
      if (!signal.aborted) await this.#probe(isStarting());
    }
  }

  /** @param isExcused Whether a failure does not count. */
  async #probe(isExcused: boolean): Promise<void> {
    const startMs = preciseNow();
    const outcome = await this.#run().catch((error) => ({
      exitCode: -1,
      output: messageOf(error),
    }));
    if (this.#stopped.signal.aborted) return;

    const result = { startMs, endMs: preciseNow(), ...outcome };
    this.results = [...this.results, result].slice(-KEPT_RESULTS);
    const before = this.status;
    if (outcome.exitCode === 0) {
      this.status = "healthy";
      this.failingStreak = 0;
    } else if (!isExcused && ++this.failingStreak >= this.#check.retries) {
      this.status = "unhealthy";
    }
    if (this.status !== before) this.#onChange();
  }

  async #run(): Promise<Pick<HealthResult, "exitCode" | "output">> {
    const { checkHealth } = await loadPrograms();
    const { test: [kind, ...words], timeoutMs } = this.#check;
    const command = kind === "CMD-SHELL" ? ["/bin/sh", "-c", ...words] : words;

    let output = "";
    const take = (bytes: Uint8Array): void => {
      output = (output + new TextDecoder().decode(bytes)).slice(0, MAX_OUTPUT_LENGTH);
    };
    using timeout = timeoutSignal(timeoutMs);
    using ended = anySignal([timeout.signal, this.#stopped.signal]);
    const { signal } = ended;
    const exitCode = await checkHealth(command, this.#guest, {
      stdout: take,
      stderr: take,
      signal,
    });
    if (!signal.aborted) return { exitCode, output };
    return { exitCode: -1, output: `Health check exceeded timeout (${timeoutMs} ms)` };
  }
}
