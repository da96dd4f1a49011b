import { systemClock, timeoutSignal } from "../../_internal/time.ts";
import type { Parts } from "./_parts.ts";
import { appReport } from "./_reports.ts";
import type { PlatformEvent, ProgressOptions } from "./api.ts";
import { settleMsOf } from "./control/replica_set.ts";
import { type App, isLeaving, nameOf, type Replica, type State } from "./control/state.ts";
import { PlatformError } from "./platform_error.ts";

const LAST_LINES = 20;
const PEER_TIMEOUT_MS = 2_000;
const POLL_MS = 1_000;

/** Follows a change of some applications to its end, and tells the caller what happens meanwhile. */
export class Follower {
  readonly print: (line: string) => void;
  readonly #parts: Parts;
  readonly #apps: readonly string[];
  readonly #signal: AbortSignal | undefined;
  readonly #seen: Set<string>;
  readonly #warnings = new Set<string>();

  /** The events of `apps` become lines of progress. */
  constructor(
    parts: Parts,
    apps: readonly string[],
    { progress = () => {}, signal }: ProgressOptions,
  ) {
    this.print = progress;
    this.#parts = parts;
    this.#apps = apps;
    this.#signal = signal;
    this.#seen = new Set(parts.store.state.events.keys());
  }

  /** Waits until `look` returns anything but `undefined` or `false`. */
  async until<Result>(look: (state: State) => Result | undefined | false): Promise<Result> {
    for (const { store } = this.#parts;; await store.changed(this.#signal, POLL_MS)) {
      this.#report(store.state);
      const result = look(store.state);
      if (result !== undefined && result !== false) return result;
    }
  }

  #report(state: State): void {
    for (const [key, event] of state.events) {
      if (this.#seen.has(key) || !this.#apps.includes(event.app)) continue;
      this.#seen.add(key);
      const line = this.#lineOf(state, event);
      if (line) this.print(`  ${line}`);
    }
    for (const { id, app, phase } of state.replicas.values()) {
      if (!this.#apps.includes(app) || phase !== "starting" && phase !== "serving") continue;
      for (const warning of state.status.get(id)?.warnings ?? []) {
        if (state.replicas.get(id)!.release === state.apps.get(app)?.release) {
          this.#warnings.add(warning);
        }
      }
    }
  }

  #lineOf(state: State, { kind, subject, message }: PlatformEvent): string | undefined {
    if (kind === "placed") {
      const node = state.nodes.get(/^Placed on (\S+)/.exec(message)![1]!);
      return `Creating container: ${subject}${
        node?.driver === "process" ? " (a plain process)" : ""
      }`;
    }
    if (kind === "stopping") {
      return `Stopping container: ${subject} (release ${/\d+/.exec(message)})`;
    }
    if (/^(waiting|crashed|succeeded)$/.test(kind)) return `${subject}: ${message}`;
  }

  /** Prints what the drivers can't enforce. */
  warn(): void {
    for (const warning of this.#warnings) this.print(`  Warning: ${warning}`);
    this.#warnings.clear();
  }

  /**
   * Waits until applications have the replicas that they should have and no others, or no more can be done. `isDue`
   * picks further replicas that must go, and `isMine` the applications that are still worth waiting for. Returns a
   * line for each replica that is not ready.
   */
  async settle(
    names: readonly string[],
    isDue: (replica: Replica) => boolean = () => false,
    isMine: (app: App) => boolean = () => true,
  ): Promise<string[]> {
    let shape = "", sinceMs = 0;
    const problems = await this.until((state) => {
      const apps = names.flatMap((name) => state.apps.get(name) ?? []).filter((app) =>
        app.release && !app.isRemoved && isMine(app)
      );
      const replicas = apps.flatMap((app) => state.replicasOf(app.name)).filter(({ job }) => !job);
      if (replicas.some((replica) => isLeaving(replica) && state.isReachable(replica))) {
        return void (shape = "");
      }
      const missing = apps.flatMap((app) => this.#missing(state, app, replicas, isDue));
      const isClean = apps.every((app) =>
        replicas.filter((replica) =>
          replica.app === app.name && !isLeaving(replica) && state.isReachable(replica)
        ).length <= app.wanted
      );
      if (missing.length === 0 && isClean) return [];
      const next = replicas.map(({ id, phase, node }) => id + phase + node).join();
      if (next !== shape) [shape, sinceMs] = [next, systemClock.monotonic()];
      // Where all that is missing has no room, a moment is enough for the controller to make some, if it can.
      const waits = missing.some(({ waits }) => waits) && !missing.some(({ starts }) => starts);
      const releases = apps.map((app) => state.release(app.name, app.release)!);
      const limitMs = waits
        ? POLL_MS
        : Math.max(...releases.map((release) => release.timeoutMs + settleMsOf(release)));
      if (systemClock.monotonic() - sinceMs >= limitMs) return missing.map(({ text }) => text);
    });
    await this.#syncProxies();
    return problems;
  }

  #missing(
    state: State,
    app: App,
    all: readonly Replica[],
    isDue: (replica: Replica) => boolean,
  ): { text: string; waits: boolean; starts: boolean }[] {
    const replicas = all.filter((replica) =>
      replica.app === app.name && replica.release === app.release && !isLeaving(replica) &&
      !isDue(replica)
    ).sort((a, b) => b.serial - a.serial);
    const settled = new Set(
      replicas.filter((replica) => state.isServing(replica) || state.isFinished(replica)).map((
        { slot },
      ) => slot),
    );
    return Array.from({ length: app.wanted }, (_, index) => index + 1).filter((slot) =>
      !settled.has(slot)
    ).map((slot) => {
      const replica = replicas.find((replica) => replica.slot === slot);
      if (!replica) {
        return {
          text: `${app.name}-${slot} has not been replaced yet`,
          waits: false,
          starts: false,
        };
      }
      const [{ state: what, reason }] = appReport(state, app, [replica]).replicas as [never];
      const isStuck = what === "waiting" || what === "lost" && replica.volumes.length > 0;
      const why = what === "lost" ? `it stays with its volume on ${replica.node}` : reason;
      const text = `${nameOf(replica)} ${isStuck ? "waits" : "is not ready"}${why && `: ${why}`}`;
      return { text, waits: isStuck, starts: !isStuck };
    });
  }

  /** Gives every node a moment to route as this one does, so that the caller's next request finds what it deployed. */
  async #syncProxies(): Promise<void> {
    const { peers, store } = this.#parts;
    using timeout = timeoutSignal(PEER_TIMEOUT_MS);
    const { signal } = timeout;
    await Promise.allSettled([peers.name, ...peers.others()].map(async (node) => {
      await (await peers.fetch(node, `/node/sync?revision=${store.state.revision}`, { signal }))
        .arrayBuffer();
    }));
  }

  /** Returns the error for a release that was rolled back, with the last lines of the replica that failed. */
  async failure(app: string, number: number): Promise<PlatformError> {
    const { host, store } = this.#parts, { failure, settings } = store.state.release(app, number)!;
    const { reason, replica: id } = failure!;
    const release = store.state.apps.get(app)?.release, lines: string[] = [];
    await this.until((state) =>
      !state.replicas.has(id) || !state.isReachable(state.replicas.get(id)!)
    );
    const problems = await this.settle([app]);
    using timeout = timeoutSignal(5 * PEER_TIMEOUT_MS);
    const { signal } = timeout;
    try {
      for await (
        const { replica, text } of host.logs(
          { app, id, tail: LAST_LINES, follow: false },
          signal,
          this.print,
        )
      ) {
        lines.push(`[${replica}] ${text}`);
      }
    } catch (error) {
      lines.push(`Its output can't be read: ${(error as Error).message}`);
    }
    const targets = [...settings.ports.map(({ target }) => target), ...settings.expose];
    if (
      reason.includes("nothing accepts") && targets.length > 0 && !targets.includes(settings.port)
    ) {
      lines.push(`If ${targets[0]} is its only port, say so with --port ${targets[0]}.`);
    }
    const outcome = release ? `rolled back to release ${release}` : "stopped";
    return new PlatformError(
      "failed",
      [`Release ${number} of ${app} was ${outcome}: ${reason}`, ...lines, ...problems].join("\n"),
    );
  }
}

/** Throws for the lines that `settle()` has returned, if there are any. */
export function requireReady(what: string, problems: readonly string[]): void {
  if (problems.length === 0) return;
  const lines = problems.length > 10
    ? [...problems.slice(0, 10), `and ${problems.length - 10} more`]
    : problems;
  const message = [`${what}, but not all replicas are ready; the cluster keeps trying:`, ...lines]
    .join("\n  ");
  throw new PlatformError("failed", message);
}
