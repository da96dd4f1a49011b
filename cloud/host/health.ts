/** Runs a container's health check. */
import { HealthMonitor, type Probe } from "../../_internal/health_monitor.ts";
import type { Guest } from "../programs/guest.ts";
import type { Healthcheck } from "./container_spec.ts";
import { loadPrograms } from "./programs.ts";
import type { SetUp } from "./set_up.ts";

function probeOf({ test: [kind, ...words] }: Healthcheck, guest: Guest): Probe {
  const command = kind === "CMD-SHELL" ? ["/bin/sh", "-c", ...words] : words;
  return async (begin, print) => {
    const { checkHealth } = await loadPrograms();
    const signal = begin();
    const take = (bytes: Uint8Array): void => print(new TextDecoder().decode(bytes));
    const exitCode = await checkHealth(command, guest, { stdout: take, stderr: take, signal });
    signal.throwIfAborted();
    return exitCode;
  };
}

/** The health of a hosted container, from one start to its end. */
export class Health extends HealthMonitor {
  /** Resolves when the first check has ended. */
  readonly checked: Promise<void>;
  readonly #stopped: AbortController;

  /** Checks as soon as the set-up is done, since a server is ready then, and from then on as Docker would. */
  constructor(check: Healthcheck, guest: Guest, onChange: () => void, setUp?: SetUp) {
    const stopped = new AbortController();
    super(check, probeOf(check, guest), stopped.signal);
    this.#stopped = stopped;

    const checkFirst = async () => !stopped.signal.aborted && await this.check(() => true);
    const first = setUp?.wait(() => {}, undefined, stopped.signal).then(checkFirst) ?? checkFirst();
    this.checked = first.then((hasChanged) => {
      if (hasChanged) onChange();
    });
    this.checked.then(async () => {
      while (await this.wait()) if (await this.check()) onChange();
    });
  }

  /** Ends the checks. As in Docker, a container that has ended is unhealthy. */
  stop(): void {
    this.#stopped.abort();
    this.status = "unhealthy";
  }
}
