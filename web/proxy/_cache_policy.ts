/** The rules of RFC 9111 for one response in a shared cache. Pure: times are passed in. */
import { findStatusText, listOf } from "../internal.ts";
import { type Field, fieldValue } from "../http_client/internal.ts";
import {
  cacheControl,
  dateOf,
  deltaMs,
  type Directives,
  targetedControl,
} from "./_cache_control.ts";

/** RFC 9110, section 15.1. */
const HEURISTIC_STATUSES = [200, 203, 204, 300, 301, 308, 404, 405, 410, 414, 501];
/** Responses to one request's range or precondition, which would be wrong for the next. */
const REQUEST_BOUND_STATUSES = [206, 304, 412, 416];
const HEURISTIC_FRACTION = 0.1;
const MAX_HEURISTIC_MS = 86_400_000;
/** Lists in which neither case nor blanks mean anything. */
const PLAIN_LISTS = ["accept-charset", "accept-encoding", "accept-language"];

/** A request's value of a field that `Vary` names: section 4.1. */
function selectingValue(request: readonly Field[], name: string): string | undefined {
  const value = fieldValue(request, name);
  return PLAIN_LISTS.includes(name) ? value?.toLowerCase().replace(/[\t ]/g, "") : value;
}

export class CachePolicy {
  readonly isStorable: boolean;
  /** Whether it is storable only by a guess: neither it nor its route has a lifetime, nor is it `public`. */
  readonly isHeuristic: boolean;
  /** The request's values of the fields that the response varies by. */
  readonly selecting: readonly (readonly [name: string, value: string | undefined])[];
  readonly #isUnstated: boolean;
  readonly #directives: Directives;
  readonly #lifetimeMs: number;
  /** When the response's age was 0. */
  readonly #bornAtMs: number;

  constructor(
    request: readonly Field[],
    status: number,
    fields: readonly Field[],
    sentAtMs: number,
    nowMs: number,
    /** The lifetime if the response states none. */
    defaultMs?: number,
  ) {
    const targeted = targetedControl(fields);
    const directives = this.#directives = targeted ?? cacheControl(fields);
    const dateMs = dateOf(fields, "date") ?? nowMs;
    // Section 4.2.1; an invalid date lies in the past.
    const expires = targeted === undefined && fieldValue(fields, "expires") !== undefined;
    const explicitMs = deltaMs(directives.get("s-maxage") ?? directives.get("max-age")) ??
      (expires ? (dateOf(fields, "expires") ?? 0) - dateMs : undefined);
    const modifiedMs = dateOf(fields, "last-modified");
    this.#isUnstated = explicitMs === undefined && !this.#has("public");
    this.isHeuristic = this.#isUnstated && defaultMs === undefined;
    this.#lifetimeMs = explicitMs ?? defaultMs ??
      Math.min((dateMs - (modifiedMs ?? dateMs)) * HEURISTIC_FRACTION, MAX_HEURISTIC_MS);
    // Section 4.2.3. `Date` is rounded down to a second, which must not count as age.
    const ageMs = deltaMs(listOf(fieldValue(fields, "age") ?? "")[0]) ?? 0;
    this.#bornAtMs = Math.min(dateMs + 999, sentAtMs - ageMs);
    const vary = listOf(fieldValue(fields, "vary") ?? "");
    // Copied, because a slice of the request would keep all of its head alive.
    this.selecting = vary.map((name) => [name, structuredClone(selectingValue(request, name))]);
    const isUseful = this.#lifetimeMs > 0 || modifiedMs !== undefined ||
      fieldValue(fields, "etag") !== undefined ||
      this.#has("stale-while-revalidate", "stale-if-error");
    this.isStorable = isUseful && !vary.includes("*") && this.#mayStore(request, status);
  }

  #has(...names: string[]): boolean {
    return names.some((name) => this.#directives.has(name));
  }

  /** Section 3. */
  #mayStore(request: readonly Field[], status: number): boolean {
    if (REQUEST_BOUND_STATUSES.includes(status) || this.#has("private")) return false;
    if (this.#has("must-understand") ? !findStatusText(status) : this.#has("no-store")) {
      return false;
    }
    if (cacheControl(request).has("no-store")) return false;
    const isAuthorized = fieldValue(request, "authorization") !== undefined;
    if (isAuthorized && !this.#has("public", "s-maxage", "must-revalidate")) return false;
    if (!this.#isUnstated) return true;
    // A page behind a session cookie that says nothing about caching is not guessed to be public.
    return HEURISTIC_STATUSES.includes(status) && fieldValue(request, "cookie") === undefined;
  }

  matches(request: readonly Field[]): boolean {
    return this.selecting.every(([name, value]) => selectingValue(request, name) === value);
  }

  ageMs(nowMs: number): number {
    return Math.max(0, nowMs - this.#bornAtMs);
  }

  /** How the response can serve a request with these directives: sections 4.2, 5.2.1 and RFC 5861. */
  usability(asked: Directives, nowMs: number): "as-is" | "while-revalidating" | "after-validation" {
    const ageMs = this.ageMs(nowMs);
    const isTooOld = ageMs >= (deltaMs(asked.get("max-age")) ?? Infinity);
    if (isTooOld || asked.has("no-cache") || this.#has("no-cache")) return "after-validation";
    if (ageMs + (deltaMs(asked.get("min-fresh")) ?? 0) < this.#lifetimeMs) return "as-is";
    if (asked.has("min-fresh")) return "after-validation";
    if (this.#isWithin("stale-while-revalidate", 0, nowMs)) return "while-revalidating";
    const maxStaleMs = asked.get("max-stale") === ""
      ? Infinity
      : deltaMs(asked.get("max-stale")) ?? 0;
    return this.#isWithin("", maxStaleMs, nowMs) ? "as-is" : "after-validation";
  }

  /** Whether the response may stand in for an error. `defaultMs` counts where it does not say. */
  replacesError(defaultMs: number, nowMs: number): boolean {
    return this.#isWithin("stale-if-error", defaultMs, nowMs);
  }

  /** Section 4.2.4. `s-maxage` forbids staleness unless the response itself allows it. */
  #isWithin(directive: string, defaultMs: number, nowMs: number): boolean {
    if (this.#has("no-cache", "must-revalidate", "proxy-revalidate")) return false;
    const windowMs = deltaMs(this.#directives.get(directive)) ??
      (this.#has("s-maxage") ? 0 : defaultMs);
    return this.ageMs(nowMs) < this.#lifetimeMs + windowMs;
  }
}
