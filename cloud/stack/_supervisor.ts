/** Watches running services: starts again what has died, and notices what refuses work. */
import { statfsSync } from "node:fs";
import { join } from "node:path";
import { invariant } from "../../_internal/invariant.ts";
import { backoffMs } from "../../_internal/backoff.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { deadline, systemClock, type Timer } from "../../_internal/time.ts";
import { isLost } from "./data_folder.ts";
import type { HealthReport, Service } from "./service.ts";
import type { LogLevel } from "./log.ts";

/** The operations that the supervisor needs of its stack. */
export interface SupervisorHost {
  /** The folder in which each service has its own. */
  readonly dataDir: string;
  /** Starts a service that has failed; what it holds is gone. */
  start(service: Service): Promise<void>;
  /** Stops a service, with the stack's deadline. */
  stop(service: Service): Promise<void>;
  report(level: LogLevel, service: string, message: string): void;
}

/** How often states are looked at, and how often services are asked whether they can work. */
const WATCH_MS = 250;
const CHECK_MS = 2_000;
const CHECK_TIMEOUT_MS = 10_000;
/** The first wait before a new start; it doubles with each failure up to the last one. */
const RESTART_BACKOFF = { baseMs: 1_000, maxMs: 30_000, jitter: 0 };
/** A service that has run this long counts as sound: its next failure is a first one. */
const SOUND_MS = 60_000;
/** Each limit that turns somebody away is told once in this time. */
const LIMIT_QUIET_MS = 60_000;

/** What is known of one service. */
class Watched {
  readonly service: Service;
  /** Why it refuses work, if it does. */
  problem: string | undefined;
  /** Whether the user has stopped it, so that it is left alone. */
  isHeld: boolean;
  /** Whether it waits for its first start. */
  isNew: boolean;
  /** Restarts since it last ran soundly. */
  restarts = 0;
  /** When it is started again; undefined while it runs. */
  restartAtMs: number | undefined;
  startedAtMs: number = systemClock.monotonic();
  nextCheckMs = 0;
  /** The start, stop or check that is under way. */
  work: Promise<void> | undefined;
  /** Whether it has a folder, or has lost the one that it had. */
  folder: "none" | "present" | "lost" = "none";
  /** Figures that count what was refused, when they were last looked at. */
  readonly refused: Record<string, number> = {};
  readonly quietUntilMs: Record<string, number> = {};

  constructor(service: Service, isNew: boolean) {
    this.service = service;
    this.isHeld = this.isNew = isNew;
  }
}

export class Supervisor {
  readonly #host: SupervisorHost;
  readonly #watched: Watched[];
  readonly #work = new Set<Promise<void>>();
  #timer: Timer | undefined;

  constructor(services: readonly Service[], host: SupervisorHost) {
    this.#host = host;
    this.#watched = services.map((service) => new Watched(service, false));
  }

  /** Takes in one more service, which is left alone until {@linkcode Supervisor.control} starts it. */
  add(service: Service): void {
    this.#watched.push(new Watched(service, true));
  }

  /** Stops watching a service, and waits for a start of it that is under way. */
  async remove(service: Service): Promise<void> {
    const index = this.#watched.findIndex((watched) => watched.service === service);
    if (index < 0) return;
    const [watched] = this.#watched.splice(index, 1);
    // A check is not waited for: a server that hangs must be stoppable.
    if (watched!.restartAtMs !== undefined) await watched!.work;
  }

  /** Begins to watch. The timer keeps no process alive. */
  start(): void {
    for (const watched of this.#watched) this.#lookAtFolder(watched);
    this.#timer = systemClock.every(WATCH_MS, () => this.#tick()).unref();
  }

  /** Ends watching, and waits for a start or a check that is under way. */
  async stop(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    await Promise.all(this.#work);
  }

  /** Tries to start what has failed now, whatever its wait. */
  retry(): void {
    for (const watched of this.#watched) {
      watched.restarts = 0;
      if (watched.restartAtMs !== undefined) watched.restartAtMs = 0;
    }
  }

  /** Stops a service, runs an action, and starts it again. If that fails, it is tried again like any that has failed. */
  async restart(service: Service, whileStopped: () => void): Promise<void> {
    await this.#inTurn(service.name, async (watched) => {
      await this.#host.stop(service);
      watched.folder = "none";
      watched.isHeld = false;
      watched.restartAtMs = 0;
      whileStopped();
      await this.#host.start(service);
      watched.restartAtMs = undefined;
      watched.problem = undefined;
    });
  }

  /** Stops a service and leaves it so, or starts one that does not run. A start that fails is not repeated. */
  async control(name: string, action: "start" | "stop"): Promise<void> {
    await this.#inTurn(name, async (watched) => {
      const { service, isNew } = watched;
      if (watched.folder === "lost") throw new Error(watched.problem);
      if (action === "start" && !isNew && service.state === "running") return;

      watched.isHeld = true;
      watched.restartAtMs = watched.problem = undefined;
      if (!isNew) await this.#host.stop(service);
      if (action === "stop") return this.#host.report("info", name, "It was stopped by request");

      await this.#host.start(service);
      watched.isHeld = watched.isNew = false;
      if (isNew) this.#lookAtFolder(watched);
      else this.#host.report("info", name, "It runs again");
    });
  }

  /** Runs an action once nothing else is being done to a service. */
  async #inTurn(name: string, action: (watched: Watched) => Promise<void>): Promise<void> {
    const watched = this.#watched.find(({ service }) => service.name === name);
    if (watched === undefined) throw new Error("there is no such service");
    while (watched.work !== undefined) await watched.work;
    if (this.#timer === undefined) throw new Error("the stack does not run");

    const done = action(watched);
    this.#run(watched, () => done.catch(() => {}));
    await done;
  }

  health(): HealthReport {
    const services = this.#watched.map(({ service: { name, state }, problem }) => ({
      name,
      state,
      ...(problem === undefined ? {} : { problem }),
    }));
    return {
      ok: services.every(({ state, problem }) => state === "running" && problem === undefined),
      services,
    };
  }

  #tick(): void {
    const nowMs = systemClock.monotonic();
    for (const watched of this.#watched) {
      if (watched.isHeld || watched.work !== undefined || !this.#lookAtFolder(watched)) continue;
      const { state } = watched.service;
      if (state === "failed" || watched.restartAtMs !== undefined) {
        this.#handleFailure(watched, nowMs);
      } else if (state === "running" && nowMs >= watched.nextCheckMs) {
        watched.nextCheckMs = nowMs + CHECK_MS;
        this.#run(watched, () => this.#check(watched));
      }
    }
  }

  /**
   * Stops a service whose folder has vanished, and starts it only when that is back: it would otherwise
   * acknowledge writes that nobody keeps, or begin afresh. Returns whether the usual watch goes on.
   */
  #lookAtFolder(watched: Watched): boolean {
    const { service, folder } = watched;
    if (service.backup === undefined) return true;
    const path = join(this.#host.dataDir, service.name);
    const exists = !isLost(path);
    if (folder === "lost") {
      if (!exists) return false;
      watched.folder = "present";
      watched.restartAtMs = 0;
      return true;
    }
    if (exists) watched.folder = "present";
    if (exists || folder === "none") return true;
    watched.folder = "lost";
    watched.problem = `its folder ${path} was deleted; put it back, or restart the stack`;
    this.#host.report("error", service.name, `It is stopped: ${watched.problem}`);
    this.#run(watched, () => this.#host.stop(service));
    return false;
  }

  #handleFailure(watched: Watched, nowMs: number): void {
    const { service } = watched;
    if (watched.restartAtMs === undefined) {
      if (nowMs - watched.startedAtMs > SOUND_MS) watched.restarts = 0;
      watched.problem = "it has ended by itself";
      const waitMs = backoffMs(watched.restarts, RESTART_BACKOFF);
      watched.restartAtMs = nowMs + waitMs;
      const seconds = waitMs / 1_000;
      this.#host.report("error", service.name, `It has ended by itself; new start in ${seconds} s`);
      return;
    }
    if (nowMs < watched.restartAtMs) return;
    this.#run(watched, async () => {
      const waitMs = backoffMs(++watched.restarts, RESTART_BACKOFF);
      try {
        await this.#host.start(service);
        watched.restartAtMs = undefined;
        watched.problem = undefined;
        watched.startedAtMs = systemClock.monotonic();
        this.#host.report("info", service.name, "It runs again");
      } catch (error) {
        watched.problem = messageOf(error);
        watched.restartAtMs = systemClock.monotonic() + waitMs;
        this.#host.report(
          "error",
          service.name,
          `Cannot start it again: ${watched.problem}; next try in ${waitMs / 1_000} s`,
        );
      }
    });
  }

  #run(watched: Watched, action: () => Promise<void>): void {
    invariant(watched.work === undefined, "one thing at a time is done to a service");
    const work = action().finally(() => {
      watched.work = undefined;
      this.#work.delete(work);
    });
    watched.work = work;
    this.#work.add(work);
  }

  async #check(watched: Watched): Promise<void> {
    const { service } = watched;
    let problem: string | undefined;
    try {
      await deadline(service.check?.() ?? Promise.resolve(), CHECK_TIMEOUT_MS, () => {
        throw new Error(`no reply within ${CHECK_TIMEOUT_MS / 1_000} s`);
      });
      this.#lookAtLimits(watched, await service.stats?.("limits") ?? {});
      if (service.backup !== undefined && hasNoRoom(this.#host.dataDir)) {
        problem = "there is no room on the disk";
      }
    } catch (error) {
      problem = messageOf(error);
    }
    // What ends while it is asked is handled as such.
    if (service.state !== "running" || this.#timer === undefined) return;
    if (problem !== watched.problem) {
      if (problem === undefined) this.#host.report("info", service.name, "It works again");
      else this.#host.report("error", service.name, `It cannot do its work: ${problem}`);
    }
    watched.problem = problem;
  }

  #lookAtLimits(watched: Watched, stats: Readonly<Record<string, number>>): void {
    const nowMs = systemClock.monotonic();
    for (const [name, count] of Object.entries(stats)) {
      if (!name.endsWith("_refused")) continue;
      const more = count - (watched.refused[name] ?? 0);
      if (more <= 0 || nowMs < (watched.quietUntilMs[name] ?? 0)) continue;
      watched.refused[name] = count;
      watched.quietUntilMs[name] = nowMs + LIMIT_QUIET_MS;
      const what = name.slice(0, -"_refused".length).replaceAll("_", " ");
      this.#host.report(
        "warn",
        watched.service.name,
        `A limit is reached: ${more} ${what} refused`,
      );
    }
  }
}

/** Less room than this is none: databases write more at a time. */
const LEAST_FREE_BYTES = 8 * 2 ** 20;

/** Whether a folder's disk has no room left; false where the system does not tell. */
function hasNoRoom(path: string): boolean {
  try {
    const { bavail, bsize } = statfsSync(path);
    return bavail * bsize < LEAST_FREE_BYTES;
  } catch {
    return false;
  }
}
