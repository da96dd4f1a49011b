import process from "node:process";
import { checkOptions, checkValue, integer } from "../../_internal/options.ts";
import { Random } from "../../_internal/random.ts";
import { observers } from "../../_internal/sync/observer.ts";
import { CallSite } from "./_call_site.ts";
import {
  actors,
  currentActor,
  Schedule,
  scheduleObserver,
  type ScheduleSettings,
  type Step,
} from "./_schedule.ts";
import { errorOf } from "./_schedule_report.ts";
import { installVirtualTime, VirtualTimer } from "./_virtual_time.ts";

/** Options of {@linkcode explore}. */
export interface ExploreOptions {
  /** The number of schedules to try. Default: 200. */
  schedules?: number | undefined;
  /** The seed from which they are drawn. Default: 1. */
  seed?: number | undefined;
  /** Runs one schedule, as an {@linkcode ExploreError} gives it, instead. */
  replay?: string | undefined;
  /** The most by which a timer or an operation may be late. Default: 50. */
  jitterMs?: number | undefined;
  /** The steps after which a test counts as endless. Default: 10,000. */
  maxSteps?: number | undefined;
  /** The real time to wait for I/O before a test counts as deadlocked. Default: 1,000. */
  patienceMs?: number | undefined;
}

type Chooser = ScheduleSettings["choose"];

const MAX_SHRINK_RUNS = 300;
/** While a deadlock is shrunk, runs wait only this long. The result is then confirmed with full patience. */
const BRIEF_QUIET_MS = 2;

let isExploring = false;

const warnedSites = new Set<string>();

function warnOnce(site: string): void {
  if (warnedSites.has(site)) return;
  warnedSites.add(site);
  const warning = `explore() at ${site} found nothing to reorder, and ran the test once. ` +
    "Put mark() around its I/O, or around the fakes of it";
  process.emitWarning(warning, { code: "GROUNDWORK_ONE_SCHEDULE" });
}

function following(choices: readonly number[]): Chooser {
  let at = 0;
  return () => choices[at++] ?? 0;
}

/**
 * Takes three strategies in turn: uniform choices, rare departures from the natural order, and random
 * priorities, which hold one step back for long as in PCT (Burckhardt et al., ASPLOS 2010).
 */
function strategy(index: number, random: Random): Chooser {
  const uniform = (count: number) => random.below(count);
  if (index === 0) return () => 0;
  if (index % 3 === 1) return uniform;
  if (index % 3 === 2) return (count) => random.chance(0.15) ? uniform(count) : 0;
  const priorities = new Map<object, number>();
  const priorityOf = (step: Step) => {
    const key = step instanceof VirtualTimer || step.actor.name === undefined ? step : step.actor;
    const isNew = !priorities.has(key) || key !== step && random.chance(0.03);
    if (isNew) priorities.set(key, random.fraction());
    return priorities.get(key)!;
  };
  return (count, steps) => {
    const all = steps?.map(priorityOf);
    return all ? all.indexOf(all.reduce((a, b) => Math.max(a, b))) : uniform(count);
  };
}

/** Fewer steps are simpler, and then fewer and smaller departures from the natural order. */
function isSimpler(a: Schedule, b: Schedule): boolean {
  const departures = ({ choices }: Schedule) => choices.filter(Boolean).length;
  const sum = ({ choices }: Schedule) => choices.reduce((total, choice) => total + choice, 0);
  return (a.steps.length - b.steps.length || departures(a) - departures(b) || sum(a) - sum(b)) < 0;
}

function* variantsOf({ choices, widths }: Schedule): Generator<number[]> {
  const used = choices.findLastIndex(Boolean) + 1;
  for (let length = used >> 1; length > 0; length >>= 1) yield choices.slice(0, used - length);
  for (let at = used - 1; at >= 0; at--) if (choices[at]! > 0) yield choices.with(at, 0);
  for (let at = 0; at < used; at++) yield choices.toSpliced(at, 1);
  for (let at = 0; at < choices.length; at++) {
    for (let choice = 1; choice < widths[at]!; choice++) {
      if (choice !== choices[at]) yield choices.with(at, choice);
      if (at < used) yield [...new Array<number>(at).fill(0), choice];
    }
  }
}

async function shrink(
  found: Schedule,
  run: (choose: Chooser) => Promise<Schedule>,
): Promise<Schedule> {
  let best = found;
  let variants = variantsOf(best);
  for (let runs = 0; runs < MAX_SHRINK_RUNS; runs++) {
    const { done, value } = variants.next();
    if (done) break;
    const tried = await run(following(value));
    if (tried.failure?.code !== found.failure!.code || !isSimpler(tried, best)) continue;
    variants = variantsOf(best = tried);
  }
  return best;
}

function install(undo: DisposableStack, onUnhandled: (error: unknown) => void): void {
  if (isExploring) throw new TypeError("Cannot use explore(): another one is running");
  isExploring = true;
  observers.unshift(scheduleObserver);
  undo.defer(() => {
    observers.splice(observers.indexOf(scheduleObserver), 1);
    isExploring = false;
  });
  installVirtualTime(undo, () => currentActor()?.schedule.time, (run) => {
    const actor = actors.getStore()!;
    return () => actors.run(actor, run);
  });
  if ("Deno" in globalThis) {
    const listener = (event: PromiseRejectionEvent) => {
      event.preventDefault();
      onUnhandled(event.reason);
    };
    globalThis.addEventListener("unhandledrejection", listener);
    return undo.defer(() => globalThis.removeEventListener("unhandledrejection", listener));
  }
  // A test runner's own listener would fail the test for each schedule that is tried.
  const others = process.listeners("unhandledRejection");
  process.removeAllListeners("unhandledRejection").on("unhandledRejection", onUnhandled);
  undo.defer(() => {
    process.off("unhandledRejection", onUnhandled);
    for (const other of others) process.on("unhandledRejection", other);
  });
}

/**
 * Runs a test under many schedules: orders in which its timers fire and its channels, locks, groups and
 * {@linkcode mark}ed promises resume. Time is virtual. The test must make its own state each time, and
 * fails by throwing. Finding nothing is evidence, not proof. If there was nothing to reorder, the process
 * gets a warning with the code `GROUNDWORK_ONE_SCHEDULE`.
 *
 * `setTimeout()`, `setInterval()`, `AbortSignal.timeout()`, `Date`, `Temporal.Now` and
 * `performance.now()` share the virtual clock. Timers of equal delay swap, except that timers of 0
 * or 1 ms keep their order. Workers, the shared locks, `node:timers`, `process.hrtime()` and
 * unmarked I/O are outside the schedule, and virtual time does not wait for them.
 *
 * @throws {ExploreError} With the shortest failing schedule that it found.
 *
 * @example
 * ```ts
 * import { explore, ExploreError, mark } from "@groundwork/std/rpc/concurrency";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * await assertRejects(() =>
 *   explore(async () => {
 *     let shown = "";
 *     await Promise.all(["old", "new"].map(async (page) => shown = await mark(Promise.resolve(page))));
 *     assertEquals(shown, "new");
 *   }), ExploreError);
 * ```
 */
export async function explore(test: () => unknown, options: ExploreOptions = {}): Promise<void> {
  checkValue("explore()", "test", test, "function");
  const {
    schedules = 200,
    seed = 1,
    replay,
    jitterMs = 50,
    maxSteps = 10_000,
    patienceMs = 1_000,
  } = checkOptions("explore()", options, {
    schedules: integer(1),
    seed: integer(0, 2 ** 32 - 1),
    replay: {
      expected: 'a schedule such as "0.2.1"',
      test: (value) => typeof value === "string" && /^\d+(?:\.\d+)*$/.test(value),
    },
    jitterMs: "nonNegative",
    maxSteps: integer(1),
    patienceMs: "positive",
  });
  const site = new CallSite();
  let current: Schedule | undefined;
  using undo = new DisposableStack();
  install(undo, (error) => current?.fail(error));
  const settings = { jitterMs, maxSteps, patienceMs, dependent: new Set<string>() };
  const run = async (choose: Chooser, quietMs = patienceMs) => {
    const schedule = current = new Schedule({ ...settings, quietMs, choose });
    await schedule.run(test);
    return schedule;
  };
  if (replay !== undefined) {
    const schedule = await run(following(replay.split(".").map(Number)));
    if (schedule.failure) throw errorOf(schedule, "in this replay");
    return;
  }
  const random = new Random(seed);
  for (let index = 0; index < schedules; index++) {
    let found = await run(strategy(index, random));
    // Without a choice there is only this one schedule.
    if (found.failure === undefined && found.choices.length === 0) return warnOnce(String(site));
    if (found.failure === undefined) continue;
    const { code } = found.failure;
    const quietMs = code === "deadlock" ? BRIEF_QUIET_MS : patienceMs;
    const shortest = code === "too_long"
      ? found
      : await shrink(found, (choose) => run(choose, quietMs));
    if (shortest !== found) {
      const confirmed = await run(following(shortest.choices));
      if (confirmed.failure?.code === code) found = confirmed;
    }
    throw errorOf(found, `in schedule ${index + 1} of seed ${seed}`);
  }
}

/**
 * Lets {@linkcode explore} decide when a promise is seen to settle: put it around I/O, or around a fake
 * of it. Without a promise it is a point at which other tasks may run. Outside `explore()` it changes nothing.
 */
export function mark<Result = void>(promise?: PromiseLike<Result> | Result): Promise<Result> {
  const actor = currentActor();
  const settled = Promise.resolve(promise as Result);
  return actor ? actor.schedule.delay(actor, "a marked promise", undefined, settled) : settled;
}
