import type { Host } from "../host/host.ts";
import type { HostedContainer } from "../host/hosted_container.ts";

/** The requests with which an idle client of PostgreSQL or Redis keeps or ends its connection. */
const IDLE_REQUESTS = ["x\0\0\0\x04", "*1\r\n$4\r\nping\r\n", "*1\r\n$4\r\nquit\r\n"];

export function isIdleRequest(bytes: Uint8Array): boolean {
  return IDLE_REQUESTS.some((text) =>
    text.length === bytes.length && text === String.fromCharCode(...bytes).toLowerCase()
  );
}

/** Tells whether an original may have changed since a fork was made. Any traffic counts as a change. */
export class OriginalVersions {
  readonly #host: Host;
  readonly #useCounts = new WeakMap<HostedContainer, number>();

  constructor(host: Host) {
    this.#host = host;
  }

  noteUse(original: HostedContainer): void {
    // A server may pass a request on to those that it dials.
    const hasLinks = original.spec.server!.links.length > 0;
    for (const container of hasLinks ? this.#host.containers() : [original]) {
      this.#useCounts.set(container, (this.#useCounts.get(container) ?? 0) + 1);
    }
  }

  isUsed(original: HostedContainer): boolean {
    return this.#useCounts.has(original);
  }

  /** Returns a text that changes with an original's data, or `undefined` if that may change unseen. */
  versionOf(original: HostedContainer): string | undefined {
    // Set-up containers reach a server directly. So do Kafka's clients, once it has told them its own port.
    const setUps = this.#host.containers().filter(({ spec }) => spec.server === undefined);
    if (setUps.some(({ state }) => state === "running")) return undefined;
    if (original.spec.server!.kind === "kafka" && this.isUsed(original)) return undefined;

    return [this.#useCounts.get(original), ...setUps.map(({ record }) => record.startedMs)].join();
  }
}
