/** Reads the dates and `bigint`s of a JSON body, which JSON has as text. */
import { setMember } from "../../_internal/records.ts";
import type { TimeZone } from "../../_internal/time_zone.ts";
import { readLocalTime, readText } from "./_scalars.ts";
import { has, type Input } from "../validation/input_shape.ts";
import { partInputs } from "./long_integers.ts";

/** A recursive schema has no end of parts. */
const MAX_SEARCHED_INPUTS = 2_000;

/** A recursive union that makes new schemas multiplies its alternatives at each level. */
const MAX_ALTERNATIVES = 256;

/** The inputs that may take a text as it is. */
const TEXTS = ["any", "text", "formatted", "decimal", "instant", "time", "base64", "checkbox"];

function isWrittenAsText({ type }: Input): boolean {
  return type === "date" || type === "bigint";
}

/** Whether a schema may take a date or a `bigint` anywhere, or an instant that a zone would change. */
export function mayTakeDateOrBigInt(inputs: readonly Input[], hasZone: boolean): boolean {
  const found = new Set(inputs);
  for (const input of found) {
    if (isWrittenAsText(input) || hasZone && input.type === "instant") return true;
    if (found.size > MAX_SEARCHED_INPUTS) continue;
    if (input.type !== "object" && input.type !== "array") continue;

    const shapes = input.type === "object" ? input.members.values() : input.items;
    for (const shape of [...shapes, input.rest]) shape?.().forEach((part) => found.add(part));
  }
  return false;
}

function readDateOrBigInt(inputs: readonly Input[], text: string, zone?: TimeZone): unknown {
  if (zone !== undefined && has(inputs, "instant") && !has(inputs, "text") && text.includes(":")) {
    const time = readLocalTime(text, zone);
    if (time instanceof Date) return time.toISOString();
  }

  if (!inputs.some(isWrittenAsText)) return text;

  const takesText = inputs.some((input) =>
    TEXTS.includes(input.type) || input.type === "literal" && input.value === text
  );
  if (takesText) return text;

  const value = readText(
    inputs.filter(isWrittenAsText),
    text,
    text.includes(":") ? zone : undefined,
  );
  return value instanceof Date || typeof value === "bigint" ? value : text;
}

/** Returns a body with a date or a `bigint` for each text where the schema takes only those. */
export function withDatesAndBigInts(
  body: unknown,
  inputs: readonly Input[],
  zone?: TimeZone,
): unknown {
  if (typeof body === "string") return readDateOrBigInt(inputs, body, zone);

  const root = { body };
  const open: [Record<string, unknown>, string, readonly Input[]][] = [[root, "body", inputs]];
  for (let place = open.pop(); place !== undefined; place = open.pop()) {
    const [holder, key, taken] = place;
    const member = holder[key];
    if (typeof member !== "object" || member === null || taken.length > MAX_ALTERNATIVES) continue;
    if (!taken.some(({ type }) => type === "object" || type === "array")) continue;

    // The handler may read the request's JSON too, so that stays as it came.
    const copy = (Array.isArray(member) ? [...member] : { ...member }) as Record<string, unknown>;
    setMember(holder, key, copy);
    for (const name of Object.keys(copy)) {
      const part = copy[name];
      if (typeof part === "object") open.push([copy, name, partInputs(taken, name)]);
      if (typeof part !== "string") continue;

      const read = readDateOrBigInt(partInputs(taken, name), part, zone);
      if (read !== part) setMember(copy, name, read);
    }
  }
  return root.body;
}
