/** The refusals of SQL that would misread a stored decimal, time or JSON value on SQLite. */
import { DatabaseError } from "../errors.ts";
import type { PlainType } from "./_plain_checker.ts";
import { isEpoch } from "./_stored_forms.ts";

/** Is told where such SQL stands, and what SQLite does with it. */
export type OnDifference = (place: string, reason: string) => void;

const TIME_BUILDERS = "replace the plain SQL with the ORM's dateAdd(), dateTrunc(), cast(), " +
  "sum(), max(), gt() and the like";
const DOUBLES = "it calculates with doubles here, not with decimals; use multiply(), round() and " +
  "cast() with decimals";
const REASONS: Partial<Record<PlainType, string>> = {
  numeric: "it compares decimals as text, and calculates with doubles; use add(), multiply(), " +
    "cast(), sum(), max(), gt() and the like",
  fraction: DOUBLES,
  computed: DOUBLES,
  json: "it takes JSON as text; use jsonGet(), eq() and the like",
  member: "its ->> gives numbers and booleans, not their text; use jsonText() or jsonNumber()",
  clock: "its clock has another format; use now(), with dateAdd() or dateSubtract()",
};

/** Says what SQLite does with plain SQL on values of a type, and what to write instead. */
export function reasonFor(type: PlainType): string {
  return REASONS[type] ?? `${storageOf(type)}; ${TIME_BUILDERS}`;
}

/** The same for plain SQL that is right, but whose result reaches a builder without its kind. */
export function reasonForResult(type: PlainType): string {
  const advice = `add .reads("${type}") to say what this SQL returns`;
  if (type === "numeric" || type === "json") return `${REASONS[type]}, or ${advice}`;
  return REASONS[type] ?? `${storageOf(type)}; ${advice}`;
}

function storageOf(type: PlainType): string {
  return isEpoch(type)
    ? `it stores these times as integers (${type} since 1970)`
    : "it takes dates, times and intervals as text";
}

/** Refuses the SQL. */
export function refuseDifference(place: string, reason: string): never {
  throw new DatabaseError(
    "bad_query",
    `Cannot compute ${place} on SQLite as PostgreSQL does: ${reason}`,
  );
}
