/**
 * The differences that PostgreSQL's manual allows: how often a function is called, and in which order
 * conditions run. Rows, stored data, refusals and all that a policy hides must still agree.
 */
import { CHECK_OPTION_SITE, HIDING_RELATIONS, ROW_SITES, TEST_SITES } from "./schema.ts";

/** An effect whose count is outside the range of PostgreSQL's plans. */
export interface Deviation {
  name: string;
  count: number;
  min: number;
  max: number;
}

/** The traces that the functions of the schema leave. A trigger's notice is not among them. */
const TRACE = /^(?:(?:call |stable |write |NOTIFY calls,)(?<site>\d+)$|nextval$|lock\|)/;
/** The errors of the conditions that fail for the first row of `mixed`. */
const ROW_ERROR = /^ERROR (?:22012 division by zero|22P02 .* integer: "x")$/;

/** Whether an effect only shows that a function was called. Any other is part of the result. */
export function isTrace(name: string): boolean {
  return TRACE.test(name);
}

export function isRowError(name: string): boolean {
  return ROW_ERROR.test(name);
}

export function hidesRows(sql: string): boolean {
  return sql.split(/\W+/).some((word) => HIDING_RELATIONS.includes(word));
}

/**
 * Whether a deviation is no more than another number of calls.
 *
 * @param effects The names of all our effects.
 */
export function isOtherCount(sql: string, effects: string[], deviation: Deviation): boolean {
  const { name, count, min } = deviation;
  if (!isTrace(name)) return false;

  const site = Number(TRACE.exec(name)!.groups!["site"]);
  if (ROW_SITES.includes(site)) return false;
  // With fewer calls, a row may have passed without its test.
  if (TEST_SITES.includes(site)) return count > min;
  if (site === CHECK_OPTION_SITE) {
    // An updated row is tested before and after its change.
    const tag = effects.find((effect) => effect.startsWith("UPDATE "));
    return count > min || count >= 2 * Number(tag?.split(" ")[1]);
  }

  // A further call may have seen a hidden row.
  return count < min || !hidesRows(sql);
}
