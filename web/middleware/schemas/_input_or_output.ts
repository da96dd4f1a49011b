/** Decides what to send when a handler's value could be a transform's input or its output. */
import { isRecord } from "../../../_internal/records.ts";

/** The way out of every doubt. */
export const ADVICE: string = 'set transforms: "run" if the handler returns the schema\'s input, ' +
  'or transforms: "skip" if it returns the output';

/** Compares two values of JSON. */
export function isSameJson(left: unknown, right: unknown): boolean {
  return left === right || JSON.stringify(left) === JSON.stringify(right);
}

/**
 * Chooses between a value and its transform. A transform that changes nothing the second time, such
 * as a mask, does no harm to an output. With any other, the value stays unless it could be a secret.
 *
 * @throws {TypeError} For a text that the transform hides anew each time, as a hash does.
 */
export function chooseOutput(given: unknown, once: unknown, twice: unknown): unknown {
  if (isSameJson(given, once)) return given;

  if (isRecord(given) && isRecord(once) && isRecord(twice)) {
    const choose = (name: string) => chooseOutput(given[name], once[name], twice[name]);
    return Object.fromEntries(Object.keys(once).map((name) => [name, choose(name)]));
  }
  if (Array.isArray(given) && Array.isArray(once) && Array.isArray(twice)) {
    if (isSameJson(once, twice)) return once;
    // A transform that undoes itself, such as a reversal, hides nothing.
    if (isSameJson(given, twice)) return given;
    if (given.length === once.length) {
      return once.map((item, index) => chooseOutput(given[index], item, twice[index]));
    }
  } else if (typeof given !== typeof once || typeof given === "object") {
    return once;
  }

  if (typeof given === "string" && isMisreadNumber(given, once as string)) return given;
  if (once === twice && typeof given !== "boolean") return once;
  if (typeof given === "number" || typeof given === "boolean") return given;
  if (typeof given === "string" && (once as string).includes(given)) return given;
  // Escaping an escaped text only inserts characters. A hash may seem to, but not twice.
  if (onlyInserts(given, once) && onlyInserts(once, twice)) return given;
  throw new TypeError(`a value may or may not have been transformed; ${ADVICE}`);
}

/** Whether a result is a formatted number with `NaN` for its digits, as `$NaN` is for `$12.50`. */
function isMisreadNumber(given: string, result: string): boolean {
  return given.replace(/\d[\d.,]*/, "NaN") === result;
}

/** Whether both are texts, and the second has all characters of the first, in their order. */
function onlyInserts(before: unknown, after: unknown): boolean {
  if (typeof before !== "string" || typeof after !== "string") return false;

  let found = 0;
  for (let index = 0; index < after.length; index++) {
    if (after[index] === before[found]) found++;
  }
  return found === before.length;
}
