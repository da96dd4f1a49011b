/** The fields of a `Response` as HTTP/2 sends them. */
import { type Clock, systemClock } from "../../_internal/time.ts";
import type { Outgoing } from "../server/http1_response.ts";
import type { HeaderField } from "./hpack.ts";

/** Fields of HTTP/1 that say nothing here, and may not be sent. */
export const HTTP1_FIELDS: ReadonlySet<string> = new Set([
  "connection",
  "keep-alive",
  "proxy-connection",
  "transfer-encoding",
  "upgrade",
]);

const lowerCase = new Map<string, string>();
const MAX_NAMES = 1_024;

/** A field's name in lower case: handlers use the same few names again and again. */
function lower(name: string): string {
  let lowered = lowerCase.get(name);
  if (lowered === undefined) {
    lowered = name.toLowerCase();
    if (lowerCase.size < MAX_NAMES) lowerCase.set(name, lowered);
  }
  return lowered;
}

let dateSecond = 0;
let dateField: HeaderField = ["date", ""];

/** The `date` field of now. */
export function currentDate(clock: Clock = systemClock): HeaderField {
  const second = Math.floor(clock.now() / 1_000);
  if (second !== dateSecond) {
    dateSecond = second;
    dateField = ["date", new Date(second * 1_000).toUTCString()];
  }
  return dateField;
}

/** Turns the fields of a response into a list of its own, `date` included. */
export function fieldsOf(
  given: Outgoing["fields"],
  status: number,
  clock: Clock | undefined,
): HeaderField[] {
  const fields: HeaderField[] = [];
  let hasDate = false;
  for (let index = 0; index < given.length; index++) {
    const field = given[index]!;
    const name = lower(field[0]);
    if (HTTP1_FIELDS.has(name) || (name === "content-length" && status === 204)) continue;
    hasDate ||= name === "date";
    fields.push(name === field[0] ? field : [name, field[1]]);
  }
  if (!hasDate) fields.push(currentDate(clock));
  return fields;
}
