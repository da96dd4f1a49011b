/** Geometric types, for storing and retrieving. */
import { binaryForm, invalidBinary, type Reader, type Writer } from "./binary.ts";
import { invalidSyntax } from "./errors.ts";
import { float8, parseFloating } from "./float.ts";
import { identity } from "./identity.ts";
import type { CallContext, Type } from "./type.ts";

export type Point = readonly [x: number, y: number];

interface Path {
  readonly closed: boolean;
  readonly points: readonly Point[];
}

const NUMBER = /[+-]?(?:(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?|inf(?:inity)?|nan)/gi;

/** Reads the points of `input`, which must have the given shape when each is replaced by `@`. */
function parsePoints(input: string, type: string, shape: RegExp): Point[] {
  const outline = input.replace(NUMBER, "#").replace(/\s/g, "").replace(/\(#,#\)|#,#/g, "@");
  if (/[#@]/.test(input) || !shape.test(outline)) throw invalidSyntax(type, input);
  const numbers = input.match(NUMBER)!.map((text) => parseFloating(text, 8, float8.sqlName));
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
function corners(points: Point[]): Point[] {
  const [a, b] = points as [Point, Point];
  return [Math.max, Math.min].map((pick) => [pick(a[0], b[0]), pick(a[1], b[1])]);
}

export const box: Type<Point[]> = {
  ...identity("box", [603, 1020], "G", 32),
  parse: (input) => corners(parsePoints(input, "box", /^(@,@|\(@,@\))$/)),
  format: formatPoints,
  ...binaryForm<Point[]>((reader) => corners(readPoints(reader, 2)), writePoints),
};
