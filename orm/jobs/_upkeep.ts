/** The work that time brings: delays end, leases run out, schedules fire, and old jobs are removed. */
import type { Clock } from "../../_internal/time.ts";
import type { Site } from "./_attempt.ts";
import { Cron } from "./_cron.ts";
import type { Definition } from "./_definition.ts";
import { NO_ORIGIN } from "./_origin.ts";
import { newJobId } from "./_store.ts";

interface Scheduled {
  readonly definition: Definition;
  /** The last firing that was read, and the time that follows from it. */
  firedMs?: number;
  nextMs?: number;
}

/** The time that follows a firing by a stored schedule, or never if this version cannot read that. */
function nextOf(schedule: string, firedMs: number): number {
  const zoneAt = schedule.lastIndexOf(" ");
  try {
    return new Cron(schedule.slice(0, zoneAt), schedule.slice(zoneAt + 1)).next(firedMs);
  } catch {
    return Infinity;
  }
}

export class Upkeep {
  readonly #site: Site;
  readonly #scheduled = new Map<string, Scheduled>();

  constructor(site: Site) {
    this.#site = site;
  }

  /** Registers the names, which also shows that the tables exist and have our format. */
  async prepare(definitions: Iterable<Definition>, clock: Clock): Promise<void> {
    const { db, store } = this.#site;
    for (const definition of definitions) {
      const { name, schedule, definedMs } = definition;
      if (schedule !== undefined) {
        await definition.encodeJson(schedule.input);
        this.#scheduled.set(name, { definition });
      }
      const ageMs = Math.floor(clock.monotonic() - definedMs);
      await store.register(db, name, schedule?.cron.text ?? "", ageMs);
    }
  }

  /** Does one round, and returns whether more is left to do. */
  async run(mayRescue: boolean): Promise<boolean> {
    const { db, store } = this.#site;
    if (this.#scheduled.size > 0) await this.#fireSchedules();

    let hasMore = false;
    for (const state of await store.overdueStates(db)) {
      if ((state === "running" || state === "cancelling") && !mayRescue) continue;
      if (await store.advance(db, state)) hasMore = true;
    }
    return hasMore;
  }

  async #fireSchedules(): Promise<void> {
    const { db, store, leaseMs } = this.#site;
    for (const [name, firedMs, nowMs, stored] of await store.firings(db)) {
      const scheduled = this.#scheduled.get(name);
      if (scheduled === undefined) continue;

      const { schedule, priority } = scheduled.definition;
      if (scheduled.firedMs !== firedMs) {
        scheduled.firedMs = firedMs;
        scheduled.nextMs = schedule!.cron.next(firedMs);
      }
      if (scheduled.nextMs! > nowMs) continue;
      if (stored !== schedule!.cron.text && stored !== "") {
        // Another release has the name. It is taken to be gone once either schedule has missed a time.
        const goneMs = Math.min(
          nextOf(stored, firedMs) + leaseMs,
          schedule!.cron.next(scheduled.nextMs!),
        );
        if (goneMs > nowMs) continue;
      }

      // Each job gets its own defaults. If the schema now refuses the input, that job reports it.
      const input = await scheduled.definition.encodeJson(schedule!.input)
        .catch(() => ({ input: schedule!.input, shape: null }));
      const job = {
        ...NO_ORIGIN,
        id: newJobId(),
        name,
        ...input,
        priority,
        runAtMs: scheduled.nextMs,
        schedule: schedule!.cron.text,
      };
      await store.fire(db, job, firedMs, nowMs, leaseMs);
    }
  }
}
