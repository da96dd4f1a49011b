/** Geometric types, for storing and retrieving. */
import { SqlError } from "../sql_error.ts";
import { binaryForm, invalidBinary, type Reader, type Writer } from "./binary.ts";
import { invalidSyntax } from "./errors.ts";
import { float8, parseFloating } from "./float.ts";
import { identity } from "./identity.ts";
import type { CallContext, Type } from "./type.ts";

export type Point = readonly [x: number, y: number];

export interface Path {
  readonly closed: boolean;
  readonly points: readonly Point[];
}

const NUMBER = /[+-]?(?:(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?|inf(?:inity)?|nan)/gi;

const TWO_POINTS = /^(?:@,@|\(@,@\)|\[@,@\])$/;

/** Reads `input`, which must have the given shape with `@` for each point and `#` for other numbers. */
function parseNumbers(input: string, type: string, shape: RegExp): number[] {
  const outline = input.replace(NUMBER, "#").replace(/\s/g, "").replace(/\(#,#\)|#,#/g, "@");
  if (/[#@]/.test(input) || !shape.test(outline)) throw invalidSyntax(type, input);
  return input.match(NUMBER)!.map((text) => parseFloating(text, 8, float8.sqlName));
}

function parsePoints(input: string, type: string, shape: RegExp): Point[] {
  const numbers = parseNumbers(input, type, shape);
  return Array.from(
    { length: numbers.length / 2 },
    (_, at) => [numbers[2 * at]!, numbers[2 * at + 1]!],
  );
}

function formatPoints(points: readonly Point[], context: CallContext): string {
  return points.map(([x, y]) => `(${float8.format(x, context)},${float8.format(y, context)})`)
    .join();
}

function readPoints(reader: Reader, count: number): Point[] {
  if (count < 1 || count * 16 > reader.remaining) throw invalidBinary();
  return Array.from({ length: count }, () => [reader.float(8), reader.float(8)]);
}

function writePoints(writer: Writer, points: readonly Point[]): void {
  for (const [x, y] of points) writer.float(8, x).float(8, y);
}

export const point: Type<Point> = {
  ...identity("point", [600, 1017], "G", 16),
  parse: (input) => parsePoints(input, "point", /^@$/)[0]!,
  format: (value, context) => formatPoints([value], context),
  ...binaryForm(
    (reader) => readPoints(reader, 1)[0]!,
    (writer, value) => writePoints(writer, [value]),
  ),
};

export const path: Type<Path> = {
  ...identity("path", [602, 1019], "G", -1),
  parse: (input) => ({
    closed: !input.includes("["),
    points: parsePoints(input, "path", /^(?:@(?:,@)*|\(@(?:,@)*\)|\[@(?:,@)*\])$/),
  }),
  format: ({ closed, points }, context) =>
    closed ? `(${formatPoints(points, context)})` : `[${formatPoints(points, context)}]`,
  ...binaryForm<Path>(
    (reader) => ({ closed: reader.int(1) !== 0, points: readPoints(reader, reader.int(4)) }),
    (writer, { closed, points }) =>
      writePoints(writer.int(1, Number(closed)).int(4, points.length), points),
  ),
};

/** The upper right and the lower left corner of the box around two points. */
export function corners(points: Point[]): Point[] {
  const [a, b] = points as [Point, Point];
  return [Math.max, Math.min].map((pick) => [pick(a[0], b[0]), pick(a[1], b[1])]);
}

export const box: Type<Point[]> = {
  ...identity("box", [603, 1020], "G", 32),
  parse: (input) => corners(parsePoints(input, "box", /^(@,@|\(@,@\))$/)),
  format: formatPoints,
  ...binaryForm<Point[]>((reader) => corners(readPoints(reader, 2)), writePoints),
};

export const lseg: Type<Point[]> = {
  ...identity("lseg", [601, 1018], "G", 32),
  parse: (input) => parsePoints(input, "lseg", TWO_POINTS),
  format: (points, context) => `[${formatPoints(points, context)}]`,
  ...binaryForm<Point[]>((reader) => readPoints(reader, 2), writePoints),
};

export const polygon: Type<Point[]> = {
  ...identity("polygon", [604, 1027], "G", -1),
  parse: (input) => parsePoints(input, "polygon", /^(?:@(?:,@)*|\(@(?:,@)*\))$/),
  format: (points, context) => `(${formatPoints(points, context)})`,
  ...binaryForm<Point[]>(
    (reader) => readPoints(reader, reader.int(4)),
    (writer, points) => writePoints(writer.int(4, points.length), points),
  ),
};

/** The center and the radius of a circle, or A, B and C of the line Ax + By + C = 0. */
export type Triple = [number, number, number];

const TRIPLE_FORM = binaryForm<Triple>(
  (reader) => [reader.float(8), reader.float(8), reader.float(8)],
  (writer, [a, b, c]) => writer.float(8, a).float(8, b).float(8, c),
);

export const circle: Type<Triple> = {
  ...identity("circle", [718, 719], "G", 24),
  parse(input, context) {
    const value = parseNumbers(input, "circle", /^(?:@,#|<@,#>|\(@,#\))$/) as Triple;
    if (value[2] < 0 && !context.readsStored) throw invalidSyntax("circle", input);
    return value;
  },
  format: ([x, y, radius], context) =>
    `<${formatPoints([[x, y]], context)},${float8.format(radius, context)}>`,
  ...TRIPLE_FORM,
};

export const line: Type<Triple> = {
  ...identity("line", [628, 629], "G", 24),
  parse(input) {
    const invalid = (why: string) => new SqlError("22P02", `invalid line specification: ${why}`);
    if (input.includes("{")) {
      const value = parseNumbers(input, "line", /^\{@,#\}$/) as Triple;
      if (value[0] === 0 && value[1] === 0) throw invalid("A and B cannot both be zero");
      return value;
    }
    const [[x, y], [otherX, otherY]] = parsePoints(input, "line", TWO_POINTS) as [Point, Point];
    if (x === otherX && y === otherY) throw invalid("must be two distinct points");
    const slope = (y - otherY) / (x - otherX) || 0;
    return x === otherX ? [-1, 0, x] : [slope, -1, y - slope * x];
  },
  format: (value, context) => `{${value.map((number) => float8.format(number, context))}}`,
  ...TRIPLE_FORM,
};
