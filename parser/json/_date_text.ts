/** The text of a `Date` in JSON, several times faster than by `toISOString()`. */

const DAY_MS = 86_400_000;
const ZERO = 0x30;
const HYPHEN = 0x2d;
const DOT = 0x2e;
const COLON = 0x3a;
const T = 0x54;
const Z = 0x5a;

function tens(value: number): number {
  return ZERO + (value / 10 | 0) % 10;
}

function ones(value: number): number {
  return ZERO + value % 10;
}

function isNative(method: unknown): boolean {
  return String(method).includes("[native code]");
}

/**
 * Makes a function that returns the text of an ordinary date of the years 1970 to 9999, and
 * `undefined` for any other value.
 */
export function dateWriter(): (value: unknown) => string | undefined {
  // Programs replace these methods to change the format.
  const { prototype } = Date;
  const { toJSON, toISOString } = prototype;
  if (!isNative(toJSON) || !isNative(toISOString)) return () => undefined;

  return (value) => {
    const date = value as Date;
    const isOrdinary = date?.toJSON === toJSON && date.toISOString === toISOString &&
      Object.getPrototypeOf(date) === prototype;
    return isOrdinary ? textOf(date) : undefined;
  };
}

function textOf(date: Date): string | undefined {
  const year = date.getUTCFullYear();
  if (!(year >= 1970 && year <= 9999)) return undefined;

  const century = year / 100 | 0;
  const month = date.getUTCMonth() + 1;
  const day = date.getUTCDate();
  const ms = date.getTime() % DAY_MS | 0;
  const hour = ms / 3_600_000 | 0;
  const minute = (ms / 60_000 | 0) % 60;
  const second = (ms / 1_000 | 0) % 60;
  // deno-fmt-ignore
  return String.fromCharCode(
    tens(century), ones(century), tens(year), ones(year),
    HYPHEN, tens(month), ones(month),
    HYPHEN, tens(day), ones(day),
    T, tens(hour), ones(hour),
    COLON, tens(minute), ones(minute),
    COLON, tens(second), ones(second),
    DOT, tens(ms / 10 | 0), tens(ms), ones(ms), Z,
  );
}
