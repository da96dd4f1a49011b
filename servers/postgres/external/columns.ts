// The names and types of columns in data that has no SQL schema.
import { SqlError } from "../sql_error.ts";
import { truncateName } from "../syntax/lexer.ts";

const SAMPLE_SIZE = 10_000;
/** The length of a file's start that types are guessed from. Reading it holds up other sessions. */
export const GUESSED_LENGTH: number = 64 * 2 ** 20;
const WIDENINGS = [["bigint", "numeric"], ["bigint", "double precision"], ["date", "timestamp"]];

export function sampleOf<T>(records: Iterable<T>, size = SAMPLE_SIZE): T[] {
  const sample = [];
  for (const record of records) if (sample.push(record) === size) break;
  return sample;
}

/** The type that holds values of all these types, where `undefined` stands for NULL. */
export function commonType(types: Iterable<string | undefined>, otherwise: string): string {
  const known = [...new Set(types)].filter((type) => type !== undefined);
  if (known.length <= 1) return known[0] ?? otherwise;
  return WIDENINGS.find((pair) => known.every((type) => pair.includes(type)))?.[1] ?? otherwise;
}

/** Whether a guessed type holds a value of the type that was found. */
export function holds(guessed: string, found: string | undefined): boolean {
  return found === undefined || found === guessed || commonType([guessed, found], "") === guessed;
}

/** The error for a value that a column's guessed type would change. */
export function misfit(value: string, guessed: string): SqlError {
  return new SqlError("22P02", `"${value}" does not fit the column's guessed type ${guessed}`, {
    hint: "Declare the columns and their types.",
  });
}

/** The keys of some records in the order in which they appear, each with the type of its values. */
export function describeRecords<T>(
  records: Iterable<Iterable<readonly [string, T]>>,
  typeOf: (value: T) => string | undefined,
): [string, string][] {
  const types = new Map<string, Set<string | undefined>>();
  for (const record of records) {
    for (const [name, value] of record) {
      types.set(name, (types.get(name) ?? new Set<string | undefined>()).add(typeOf(value)));
    }
  }
  return Array.from(types, ([name, found]) => [name, commonType(found, "jsonb")]);
}

function loosely(name: string): string {
  return name.normalize().toLowerCase().replace(/[\s_-]/g, "");
}

/** The indexes of a name. If it is missing, case, blanks, hyphens and underscores are ignored, and so is the end of a long name. */
export function findName(names: readonly string[], name: string): number[] {
  const matches = names.includes(name)
    ? (one: string) => one === name
    : (one: string) => loosely(one) === loosely(name) || truncateName(one) === name;
  return names.flatMap((one, index) => matches(one) ? index : []);
}

/** The index of a column in a file. A name that is spelt differently counts, unless it is declared too. */
export function requireName(
  names: readonly string[],
  name: string,
  file: string,
  declared: readonly { name: string }[],
): number {
  const found = findName(names, name).filter((index) =>
    names[index] === name || !declared.some((column) => column.name === names[index])
  );
  if (found.length === 1) return found[0]!;
  throw new SqlError(
    "HV005",
    `file "${file}" has ${found.length ? "more than one" : "no"} column "${name}"`,
    {
      detail: `Its columns are ${names.join(", ").slice(0, 500)}.`,
    },
  );
}
