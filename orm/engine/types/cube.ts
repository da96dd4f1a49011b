/** The types of the extensions `cube` and `earthdistance` (PostgreSQL 15, appendices F.11 and F.15). */
import { SqlError } from "../sql_error.ts";
import { binaryForm, invalidBinary } from "./binary.ts";
import { compareFloats, float8, parseFloating } from "./float.ts";
import { identity } from "./identity.ts";
import type { CallContext, Type } from "./type.ts";

/** Two opposite corners as they were given. Those of a point are equal. */
export type Cube = readonly [first: readonly number[], second: readonly number[]];

export const MAX_CUBE_DIMENSIONS = 100;
export const EARTH_RADIUS_METERS = 6_378_168;
const POINT_BIT = 2 ** 31;

/** The lower end of a dimension. Dimensions that a cube lacks are zero. */
export function lowerEnd([first, second]: Cube, at: number): number {
  return Math.min(first[at] ?? 0, second[at] ?? 0);
}

export function upperEnd([first, second]: Cube, at: number): number {
  return Math.max(first[at] ?? 0, second[at] ?? 0);
}

export function isPoint([first, second]: Cube): boolean {
  return first.every((coordinate, at) => compareFloats(coordinate, second[at]!) === 0);
}

function parseCube(input: string): Cube {
  const invalid = (detail?: string) =>
    new SqlError("22P02", "invalid input syntax for cube", { detail });
  const text = input.trim();
  const [, ...lists] =
    /^\(([^()]*)\)\s*,\s*\(([^()]*)\)$/.exec(text.replace(/^\[\s*(.*\))\s*\]$/s, "$1")) ??
      /^\(([^()]*)\)$/.exec(text) ?? /^([^()]+)$/.exec(text) ?? [];
  const [first, second = first] = lists.map((list) =>
    list.trim() === "" ? [] : list.split(",").map((one) => parseFloating(one, 8, "cube"))
  );
  if (!first || !second) throw invalid();
  if (first.length !== second.length) {
    throw invalid(
      `The corners (${lists[0]}) and (${lists[1]}) differ in their number of coordinates.`,
    );
  }
  if (first.length <= MAX_CUBE_DIMENSIONS) return [first, second];
  throw invalid(`The limit is ${MAX_CUBE_DIMENSIONS} dimensions.`);
}

function formatCube(value: Cube, context: CallContext): string {
  return value.slice(Number(isPoint(value))).map((corner) =>
    `(${corner.map((coordinate) => float8.format(coordinate, context)).join(", ")})`
  ).join();
}

function compareCubes(a: Cube, b: Cube): number {
  const [fewer, more] = [Math.min, Math.max].map((pick) => pick(a[0].length, b[0].length));
  for (const [from, to] of [[0, fewer!], [fewer!, more!]] as const) {
    for (const end of [lowerEnd, upperEnd]) {
      for (let at = from; at < to; at++) {
        const order = compareFloats(end(a, at), end(b, at));
        if (order !== 0) return order;
      }
    }
  }
  return a[0].length - b[0].length;
}

export const cube: Type<Cube> = {
  ...identity("cube", [16200, 16201], "U", -1),
  extension: "cube",
  parse: parseCube,
  format: formatCube,
  ...binaryForm<Cube>((reader) => {
    const header = reader.int(4) >>> 0, length = header % POINT_BIT;
    if (length > MAX_CUBE_DIMENSIONS) throw invalidBinary();
    const corner = () => Array.from({ length }, () => reader.float(8));
    const first = corner();
    return [first, header >= POINT_BIT ? first : corner()];
  }, (writer, value) => {
    writer.int(4, value[0].length | (isPoint(value) ? POINT_BIT : 0));
    for (const one of value.slice(Number(isPoint(value))).flat()) writer.float(8, one);
  }),
  compare: compareCubes,
  hashKey: (value) => value[0].map((_, at) => [lowerEnd(value, at), upperEnd(value, at)]).join(),
};

/** Applies the constraints that `earth` has in PostgreSQL, where it is a domain. */
export function checkEarth(value: Cube): Cube {
  const broken = value[0].length > 3
    ? "not_3d"
    : !isPoint(value)
    ? "not_point"
    : !(Math.abs(Math.hypot(...value[0]) / EARTH_RADIUS_METERS - 1) < 1e-6) && "on_surface";
  if (!broken) return value;
  throw new SqlError("23514", `value for domain earth violates check constraint "${broken}"`);
}

export const earth: Type<Cube> = {
  ...cube,
  ...identity("earth", [16202, 16203], "U", -1),
  extension: "earthdistance",
  parse: (input) => checkEarth(parseCube(input)),
  receive: (bytes, context) => checkEarth(cube.receive!(bytes, context)),
};
