/**
 * Gives a program's code a seeded `Math.random()` and a virtual time. Code that depends on them
 * then differs between members at once, and in the same way in every run of a seed.
 */
import type { Random } from "../../../_internal/random.ts";

/** The wall clock at the start of every simulation. */
const EPOCH_MS = Date.UTC(2030, 0, 1);

/** Runs synchronous code with the globals replaced. `timeMs` counts from the simulation's start. */
export function withVirtualGlobals<Result>(
  random: Random,
  timeMs: number,
  run: () => Result,
): Result {
  const nowMs = EPOCH_MS + Math.floor(timeMs);
  const virtualDate = new Proxy(Date, {
    construct: (real, args, target) =>
      Reflect.construct(real, args.length === 0 ? [nowMs] : args, target),
    apply: (real) => new real(nowMs).toString(),
    get: (real, name) => name === "now" ? () => nowMs : Reflect.get(real, name),
  });

  using _random = replace(Math, "random", () => random.fraction());
  using _date = replace(globalThis, "Date", virtualDate);
  using _monotonic = replace(performance, "now", () => timeMs);
  using _temporal = replaceTemporalNow(nowMs);
  return run();
}

/** Does nothing on a runtime without `Temporal`. */
function replaceTemporalNow(nowMs: number): Disposable | undefined {
  if (typeof Temporal === "undefined") return undefined;

  const { timeZoneId } = Temporal.Now;
  const instant = () => Temporal.Instant.fromEpochMilliseconds(nowMs);
  const zonedDateTimeISO = (zone = timeZoneId()) => instant().toZonedDateTimeISO(zone);
  return replace(Temporal, "Now", {
    timeZoneId,
    instant,
    zonedDateTimeISO,
    plainDateTimeISO: (zone?: string) => zonedDateTimeISO(zone).toPlainDateTime(),
    plainDateISO: (zone?: string) => zonedDateTimeISO(zone).toPlainDate(),
    plainTimeISO: (zone?: string) => zonedDateTimeISO(zone).toPlainTime(),
  });
}

function replace(owner: object, name: string, value: unknown): Disposable {
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Reflect.defineProperty(owner, name, { value, configurable: true, writable: true });
  return {
    [Symbol.dispose]() {
      if (before === undefined) Reflect.deleteProperty(owner, name);
      else Reflect.defineProperty(owner, name, before);
    },
  };
}
