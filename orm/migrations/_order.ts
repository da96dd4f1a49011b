/** The order of migrations, by their names and by when a database applied them. */

/** Numbers this long are dates, which sort digit by digit: 20240131120000 is before 20240201. */
const DATE_DIGITS = 8;

const compareText = (a: string, b: string): number => a < b ? -1 : a > b ? 1 : 0;
const sortKey = (name: string) => name.replaceAll(/\d+/g, (run) => run.padStart(DATE_DIGITS, "0"));

/** Compares the names of migrations, with numbers by their value: `2_b` comes before `10_c`. */
export function compareNames(a: string, b: string): number {
  return compareText(sortKey(a), sortKey(b)) || compareText(a, b);
}

/**
 * Returns the applied migrations, oldest first. That is the order of the list, except where sorting
 * the names as text gives another order than sorting them by number. A database may have applied
 * them in either order, so only its own `history` can tell.
 */
export function inAppliedOrder<T extends { readonly name: string }>(
  migrations: readonly T[],
  history: readonly string[],
): T[] {
  const places = new Map(history.map((name, at) => [name, at]));
  const applied = migrations.filter(({ name }) => places.has(name));
  const isSorted = (compare: typeof compareText) =>
    applied.every(({ name }, at) => at === 0 || compare(applied[at - 1]!.name, name) <= 0);
  if (isSorted(compareText) || !isSorted(compareNames)) return applied;
  return applied.sort((a, b) => places.get(a.name)! - places.get(b.name)!);
}

/** Returns the number for a new migration, so that it sorts after the existing ones. */
export function nextNumber(migrations: readonly { readonly name: string }[]): string {
  const last = /^\d+/.exec(migrations.at(-1)?.name ?? "")?.[0] ?? "0";
  const highest = BigInt(last) > migrations.length ? BigInt(last) : BigInt(migrations.length);
  return String(highest + 1n).padStart(Math.max(4, last.length), "0");
}

/** Returns the number at the start of a migration's name, if there is one. */
export function numberOf(name: string): bigint | undefined {
  const digits = /^\d+/.exec(name)?.[0];
  return digits === undefined ? undefined : BigInt(digits);
}

/** The numbers at the start of a name, which may be several: `2024_01_31`, `1.2`. */
function versionOf(name: string): string | undefined {
  const version = /^\d+(?:[._-]\d+(?![^._-]))*/.exec(name)?.[0];
  return version?.split(/\D/).map(BigInt).join();
}

/** Whether two migrations have the same number, which only happens on different branches. */
export function areTwins(name: string, other: string): boolean {
  const version = name === other ? undefined : versionOf(name);
  return version !== undefined && version === versionOf(other);
}

/** Whether a migration's number is a date, such as 20240131 or 2024-01-31. */
export function hasDate(name: string): boolean {
  return /^\d{4}[._-]?\d\d[._-]?\d\d/.test(name);
}

/** Whether the numbers show that a migration was written without knowledge of another. */
export function cannotHaveSeen(name: string, other: string): boolean {
  const [number, otherNumber] = [numberOf(name), numberOf(other)];
  return number !== undefined && otherNumber !== undefined && otherNumber >= number;
}
