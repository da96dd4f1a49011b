/** The syntax of the fields that steer a cache. */
import { type Field, fieldValue } from "../http_client/internal.ts";
import { parseHttpDate } from "../static/internal.ts";

/** Directives by name, with their arguments; empty where one has none. */
export type Directives = ReadonlyMap<string, string>;

const DIRECTIVE = /([^\s,="]+)(?:=(?:"((?:[^"\\]|\\.)*)"|([^\s,]*)))?/g;
/** One member of a dictionary, without inner lists: RFC 9651, section 3.2. */
const MEMBER =
  /([a-z*][a-z\d_.*-]*)(?:=("(?:[^"\\]|\\.)*"|\?[01]|[\w*.:/-]+))?(?:;[^,]*)?(?:[\t ]*,[\t ]*|$)/gy;
const MAX_SECONDS = 2 ** 31;

/** `Cache-Control`, where the first of two equal names counts: RFC 9111, sections 5.2 and 4.2.1. */
export function cacheControl(fields: readonly Field[]): Directives {
  const found = [...fieldValue(fields, "cache-control")?.matchAll(DIRECTIVE) ?? []].reverse();
  return new Map(
    found.map(([, name, quoted, token]) => [name!.toLowerCase(), quoted ?? token ?? ""]),
  );
}

/** `CDN-Cache-Control` (RFC 9213); `undefined` where it is absent or invalid. */
export function targetedControl(fields: readonly Field[]): Directives | undefined {
  const value = fieldValue(fields, "cdn-cache-control");
  if (!value) return undefined;
  const members = [...value.matchAll(MEMBER)];
  if (members.map(([text]) => text).join("") !== value) return undefined;
  return new Map(
    members.filter((member) => member[2] !== "?0").map(([, name, item]) => [name!, item ?? ""]),
  );
}

/** A number of seconds in milliseconds; one that is invalid counts as 0. */
export function deltaMs(seconds: string | undefined): number | undefined {
  if (seconds === undefined) return undefined;
  return /^\d+$/.test(seconds) ? Math.min(Number(seconds), MAX_SECONDS) * 1_000 : 0;
}

/** A date in epoch milliseconds. Caches read it in any case: RFC 9111, section 4.2. */
export function dateOf(fields: readonly Field[], name: string): number | undefined {
  const text = fieldValue(fields, name)?.toLowerCase();
  return text
    ? parseHttpDate(text.replace(/gmt|\b[a-z]/g, (part) => part.toUpperCase()))
    : undefined;
}
