/** Converts between instants and the local dates and times of HTML's inputs. */
import { findTimeZone, type TimeZone, toInstant } from "../../_internal/time_zone.ts";

const LOCAL_TIME = /^(?<day>\d{4}-\d\d-\d\d)(?:[T ](?<clock>\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?))?$/;

/** A date and a time with an offset (RFC 3339), in which the seconds are optional. */
export const INSTANT: RegExp = /^\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)$/;

/** Returns the zone of the option `timeZone`. */
export function zoneNamed(name: string): TimeZone {
  const zone = typeof name === "string" ? findTimeZone(name) : undefined;
  if (zone !== undefined) return zone;
  throw new TypeError(`Cannot use the time zone "${name}": give a name such as "Europe/Berlin"`);
}

/** Returns the epoch milliseconds that a local time would have in UTC, or NaN if it is not one. */
export function parseLocalTime(text: string): number {
  const { day, clock = "00:00" } = LOCAL_TIME.exec(text)?.groups ?? {};
  if (day === undefined) return NaN;

  const localMs = Date.parse(`${day}T${clock}Z`);
  // `Date.parse()` takes the 30th of February for a day in March.
  return new Date(localMs).getUTCDate() === Number(day.slice(-2)) ? localMs : NaN;
}

/** Returns the first instant with a local time, or `undefined` if the clocks skip that time. */
export function instantOf(localMs: number, zone: TimeZone): Date | undefined {
  const instantMs = toInstant(localMs, zone);
  return instantMs + zone.offsetAt(instantMs) === localMs ? new Date(instantMs) : undefined;
}

/** Whether the clocks were set back, and showed an instant's local time before it too. */
export function isRepeated(instantMs: number, zone: TimeZone): boolean {
  return toInstant(instantMs + zone.offsetAt(instantMs), zone) !== instantMs;
}

/** Writes an offset, as in `+01:00`. */
export function formatOffset(offsetMs: number): string {
  return (offsetMs < 0 ? "-" : "+") + new Date(Math.abs(offsetMs)).toISOString().slice(11, 16);
}

/** Writes an instant as its local time with the zone's offset, as in `2027-10-31T02:30+01:00`. */
export function formatWithOffset(instantMs: number, zone: TimeZone): string {
  return formatLocalTime(instantMs, zone) + formatOffset(zone.offsetAt(instantMs));
}

/** Writes an instant as a `datetime-local` input takes it, without seconds that are zero. */
export function formatLocalTime(instantMs: number, zone: TimeZone): string {
  const text = new Date(instantMs + zone.offsetAt(instantMs)).toISOString();
  return text.replace(/(?:(?::00)?\.000)?Z$/, "");
}
