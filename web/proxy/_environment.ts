import { type Clock, systemClock } from "../../_internal/time.ts";
import { type LogEntry, logEntry } from "../../_internal/log.ts";
import type { Transport } from "../http_client/internal.ts";
import type { ReverseProxyOptions } from "./options.ts";

/** The state that all routes of a proxy share, also across reloads. */
export class Environment {
  readonly counts = { requests: 0, retries: 0, failures: 0 };
  readonly clock: Clock;
  readonly options: Pick<ReverseProxyOptions, "log" | "resolve" | "dial" | "onActive">;
  /** The pools of upstreams that are gone. They finish their requests, then time out. */
  #draining: Transport[] = [];

  constructor(options: ReverseProxyOptions) {
    this.options = options;
    this.clock = options.clock ?? systemClock;
  }

  log(level: LogEntry["level"], message: string, details: Record<string, unknown>): void {
    this.options.log?.(logEntry(level, message, details, this.clock));
  }

  drain(transport: Transport): void {
    this.#draining = [...this.#draining, transport].filter(({ isAtRest }) => !isAtRest);
  }

  async close(): Promise<void> {
    await Promise.all(this.#draining.splice(0).map((transport) => transport.close()));
  }
}
