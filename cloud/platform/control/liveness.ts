import type { Beat, State } from "./state.ts";

export const DEFAULT_NODE_TIMEOUT_MS = 10_000;

export function nodeTimeoutMs(state: State): number {
  return state.cluster.get("")?.nodeTimeoutMs ?? DEFAULT_NODE_TIMEOUT_MS;
}

export function beatIntervalMs(state: State): number {
  return Math.min(1_000, nodeTimeoutMs(state) / 8);
}

/**
 * Finds the nodes whose heartbeats have stopped. Every node keeps one, so a new controller need not wait again.
 *
 * The observer's own heartbeats show whether it could have heard the others. After a gap in them (a lost quorum, a
 * pause) the others get half a timeout to be heard again, so an outage of etcd costs no node its replicas.
 */
export class Liveness {
  readonly #self: string;
  readonly #heard = new Map<string, { beat: Beat | undefined; isLost: boolean; atMs: number }>();
  #connectedSinceMs = 0;

  constructor(self: string) {
    this.#self = self;
  }

  observe(state: State, nowMs: number): void {
    if (this.#isCutOff(state, nowMs)) this.#connectedSinceMs = nowMs;
    for (const { name, isLost } of state.nodes.values()) {
      const beat = state.beats.get(name), last = this.#heard.get(name);
      if (!last || last.beat !== beat || last.isLost !== isLost) {
        this.#heard.set(name, { beat, isLost, atMs: nowMs });
      }
    }
  }

  #isCutOff(state: State, nowMs: number): boolean {
    return nowMs - (this.#heard.get(this.#self)?.atMs ?? -Infinity) > nodeTimeoutMs(state) / 3;
  }

  /** Returns the time until a node counts as lost. */
  leftMs(state: State, node: string, nowMs: number): number {
    const heard = this.#heard.get(node), timeoutMs = nodeTimeoutMs(state);
    if (!heard || this.#isCutOff(state, nowMs)) return timeoutMs / 2;
    return Math.max(heard.atMs + timeoutMs, this.#connectedSinceMs + timeoutMs / 2) - nowMs;
  }
}
