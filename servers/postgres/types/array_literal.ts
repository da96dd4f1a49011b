/** The shape and the text form of arrays (PostgreSQL 15, section 8.15.6). */
import { SqlError } from "../sql_error.ts";
import { checkParts, checkRoom } from "./room.ts";
import { Scanner } from "./scanner.ts";
import { type CallContext, SqlArray, type Value } from "./type.ts";

const MAX_DIMENSIONS = 6;
const MAX_ELEMENTS = 8 * 1024 * 1024;

export const EMPTY_ARRAY: SqlArray = new SqlArray([]);

export function checkDimensions(count: number): void {
  if (count <= MAX_DIMENSIONS) return;
  throw new SqlError(
    "54000",
    `number of array dimensions (${count}) exceeds the maximum allowed (${MAX_DIMENSIONS})`,
  );
}

/** The number of elements of an array of this shape, which must be within the limits. */
export function checkShape(
  lengths: readonly number[],
  lowerBounds: readonly number[] = [],
): number {
  checkDimensions(lengths.length);
  const count = lengths.reduce((product, length) => product * length, Math.sign(lengths.length));
  if (count > MAX_ELEMENTS || lengths.some((length) => length < 0)) {
    throw new SqlError("54000", `array size exceeds the maximum allowed (${MAX_ELEMENTS})`);
  }
  checkRoom(count * Float64Array.BYTES_PER_ELEMENT);
  const large = lowerBounds.find((lower, at) =>
    lower + lengths[at]! > 0x7fffffff || lower < -0x80000000
  );
  if (large !== undefined) throw new SqlError("54000", `array lower bound is too large: ${large}`);
  return count;
}

/** Creates an array, without dimensions if it is empty. */
export function shaped(
  values: readonly Value[],
  lengths: readonly number[],
  lowerBounds?: readonly number[],
): SqlArray {
  return checkShape(lengths, lowerBounds) === 0
    ? EMPTY_ARRAY
    : new SqlArray(values, lengths, lowerBounds);
}

/** Maps the elements that are not NULL. */
export function mapElements(array: SqlArray, map: (value: Value) => Value): SqlArray {
  return new SqlArray(
    array.values.map((value) => value === null ? null : map(value)),
    array.lengths,
    array.lowerBounds,
  );
}

/** Groups row-major items by dimension, from the innermost outwards. */
export function nest<T>(
  items: T[],
  lengths: readonly number[],
  group: (items: T[], depth: number) => T,
): T {
  for (let depth = lengths.length - 1; depth > 0; depth--) {
    const size = lengths[depth]!;
    items = Array.from(
      { length: items.length / size },
      (_, at) => group(items.slice(at * size, (at + 1) * size), depth),
    );
  }
  return group(items, 0);
}

export function formatBounds({ lengths, lowerBounds }: SqlArray): string {
  return lowerBounds.map((lower, at) => `[${lower}:${lower + lengths[at]! - 1}]`).join("");
}

/** Prints an array of strings. */
export function formatArrayLiteral(array: SqlArray, delimiter: string): string {
  const items = (array.values as (string | null)[]).map((text) => {
    if (text === null) return "NULL";
    const quoted = /^(null)?$|[{}"\\ \t-\r]/i.test(text) || text.includes(delimiter);
    // floor-ignore: it quotes an array's element
    return quoted ? `"${text.replace(/["\\]/g, "\\$&")}"` : text;
  });
  const body = nest(items, array.lengths, (group) => `{${group.join(delimiter)}}`);
  return array.lowerBounds.every((lower) => lower === 1) ? body : `${formatBounds(array)}=${body}`;
}

const RAGGED = "All inner arrays at one depth need the same length.";

/** Reads an array of strings. */
export class ArrayLiteralParser extends Scanner {
  readonly #values: (string | null)[] = [];
  readonly #lengths: number[] = [];
  #leafDepth: number | undefined;

  constructor(text: string, readonly delimiter: string, readonly context: CallContext) {
    super(text);
  }

  parse(): SqlArray {
    const bounds: { lower: number; length: number }[] = [];
    while (this.skipSpace().accept("[")) checkDimensions(bounds.push(this.#bound()));
    const bounded = bounds.length > 0;
    if (bounded && !this.accept("=")) this.#fail('"=" has to follow the bounds.');
    if (!this.skipSpace().accept("{")) {
      this.#fail(
        bounded
          ? '"{" has to follow the "=".'
          : 'An array begins with "{", or with bounds such as [1:2]=.',
      );
    }
    this.#level(0);
    if (!this.skipSpace().done) this.#fail('There is more text after the final "}".');
    if (bounded && bounds.map(({ length }) => length).join() !== this.#lengths.join()) {
      this.#fail("The elements do not fill the given bounds.");
    }
    return shaped(
      this.#values,
      this.#lengths,
      bounded ? bounds.map(({ lower }) => lower) : undefined,
    );
  }

  #bound(): { lower: number; length: number } {
    const number = (problem: string) =>
      Number((this.match(/[+-]?\d{1,20}/y) ?? this.#fail(problem))[0]);
    const first = number('Bounds have to follow "[".');
    const [lower, upper] = this.accept(":") ? [first, number("A bound is missing.")] : [1, first];
    if (!this.accept("]")) this.#fail('The bounds are not closed with "]".');
    if (upper < lower) throw new SqlError("2202E", "upper bound cannot be less than lower bound");
    return { lower, length: upper - lower + 1 };
  }

  #level(depth: number): void {
    checkDimensions(depth + 1);
    const nested = this.skipSpace().peek() === "{";
    let count = 0;
    if (depth > 0 || this.peek() !== "}") {
      do {
        if (!nested) checkParts(this.#values.push(this.skipSpace().#element()));
        else if (this.skipSpace().accept("{")) this.#level(depth + 1);
        else this.#unexpected();
        count++;
      } while (this.skipSpace().accept(this.delimiter));
    }
    if (!this.accept("}")) this.#unexpected();
    if (!nested && (this.#leafDepth ??= depth) !== depth) this.#fail(RAGGED);
    if ((this.#lengths[depth] ??= count) !== count) this.#fail(RAGGED);
  }

  #element(): string | null {
    const quoted = this.accept('"');
    const stops = quoted ? '"' : `"{}${this.delimiter}`;
    const start = this.at;
    let end = start;
    while (!this.done && !stops.includes(this.peek()!)) {
      const character = this.text[this.at++]!;
      if (character === "\\") this.at++;
      if (quoted || !" \t\n\r\v\f".includes(character)) end = this.at;
    }
    if (quoted ? !this.accept('"') : end === start) this.#unexpected();
    const raw = this.text.slice(start, end);
    const isNull = !quoted && /^null$/i.test(raw) && this.context.setting("array_nulls") !== "off";
    return isNull ? null : raw.replace(/\\(.)/gs, "$1");
  }

  #unexpected(): never {
    const next = this.peek() ?? this.#fail("The text ends too early.");
    this.#fail(
      `{}\\${this.delimiter}`.includes(next)
        ? `"${next}" cannot stand here.`
        : "An element cannot stand here.",
    );
  }

  #fail(detail: string): never {
    throw new SqlError("22P02", `malformed array literal: "${this.text}"`, { detail });
  }
}
