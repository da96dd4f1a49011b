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
/** Set in the binary form's header when only one corner follows. */
const POINT_BIT = 2 ** 31;
/** How far a point of `earth` may lie from the surface, as a share of the radius. */
const SURFACE_TOLERANCE = 1e-6;

const IN_BRACKETS = /^\[\s*(.*\))\s*\]$/s;
const TWO_CORNERS = /^\((?<first>[^()]*)\)\s*,\s*\((?<second>[^()]*)\)$/;
const POINT = /^\((?<first>[^()]*)\)$/;
const BARE_POINT = /^(?<first>[^()]+)$/;

function dimensionsOf([first]: Cube): number {
  return first.length;
}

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

/** The corners that the text and the binary form contain. A point has only one. */
function writtenCorners(value: Cube): readonly (readonly number[])[] {
  const [, second] = value;
  return isPoint(value) ? [second] : value;
}

function invalidCube(detail?: string): SqlError {
  return new SqlError("22P02", "invalid input syntax for cube", { detail });
}

function parseCorner(list: string): number[] {
  if (list.trim() === "") return [];
  return list.split(",").map((coordinate) => parseFloating(coordinate, 8, "cube"));
}

function parseCube(input: string): Cube {
  const text = input.trim();
  // Only a pair of corners may stand in square brackets.
  const pair = TWO_CORNERS.exec(text.replace(IN_BRACKETS, "$1"));
  const lists = (pair ?? POINT.exec(text) ?? BARE_POINT.exec(text))?.groups;
  if (lists === undefined) throw invalidCube();

  const first = parseCorner(lists.first!);
  const second = lists.second === undefined ? first : parseCorner(lists.second);
  if (first.length !== second.length) {
    throw invalidCube(
      `The corners (${lists.first}) and (${lists.second}) differ in their number of coordinates.`,
    );
  }
  if (first.length > MAX_CUBE_DIMENSIONS) {
    throw invalidCube(`The limit is ${MAX_CUBE_DIMENSIONS} dimensions.`);
  }
  return [first, second];
}

function formatCube(value: Cube, context: CallContext): string {
  const corners = writtenCorners(value).map((corner) => {
    const coordinates = corner.map((coordinate) => float8.format(coordinate, context));
    return `(${coordinates.join(", ")})`;
  });
  return corners.join(",");
}

/** Compares all lower ends of a range of dimensions, and then all upper ends. */
function compareEnds(a: Cube, b: Cube, from: number, to: number): number {
  for (const endOf of [lowerEnd, upperEnd]) {
    for (let at = from; at < to; at++) {
      const order = compareFloats(endOf(a, at), endOf(b, at));
      if (order !== 0) return order;
    }
  }
  return 0;
}

function compareCubes(a: Cube, b: Cube): number {
  const shared = Math.min(dimensionsOf(a), dimensionsOf(b));
  const all = Math.max(dimensionsOf(a), dimensionsOf(b));
  return compareEnds(a, b, 0, shared) || compareEnds(a, b, shared, all) ||
    dimensionsOf(a) - dimensionsOf(b);
}

/** A text that equal cubes share, whichever two corners describe them. */
function hashKeyOf(value: Cube): string {
  const ends: number[] = [];
  for (let at = 0; at < dimensionsOf(value); at++) {
    ends.push(lowerEnd(value, at), upperEnd(value, at));
  }
  return ends.join();
}

export const cube: Type<Cube> = {
  ...identity("cube", [16200, 16201], "U", -1),
  extension: "cube",
  parse: parseCube,
  format: formatCube,
  ...binaryForm<Cube>((reader) => {
    const header = reader.int(4) >>> 0;
    const dimensions = header % POINT_BIT;
    if (dimensions > MAX_CUBE_DIMENSIONS) throw invalidBinary();

    const readCorner = () => Array.from({ length: dimensions }, () => reader.float(8));
    const first = readCorner();
    return [first, header >= POINT_BIT ? first : readCorner()];
  }, (writer, value) => {
    writer.int(4, dimensionsOf(value) | (isPoint(value) ? POINT_BIT : 0));
    for (const coordinate of writtenCorners(value).flat()) writer.float(8, coordinate);
  }),
  compare: compareCubes,
  hashKey: hashKeyOf,
};

function violation(constraint: string): SqlError {
  return new SqlError("23514", `value for domain earth violates check constraint "${constraint}"`);
}

/** Applies the constraints that `earth` has in PostgreSQL, where it is a domain. */
export function checkEarth(value: Cube): Cube {
  if (dimensionsOf(value) > 3) throw violation("not_3d");
  if (!isPoint(value)) throw violation("not_point");

  const [point] = value;
  const isOnSurface = Math.abs(Math.hypot(...point) / EARTH_RADIUS_METERS - 1) < SURFACE_TOLERANCE;
  if (!isOnSurface) throw violation("on_surface");
  return value;
}

export const earth: Type<Cube> = {
  ...cube,
  ...identity("earth", [16202, 16203], "U", -1),
  extension: "earthdistance",
  parse: (input) => checkEarth(parseCube(input)),
  receive: (bytes, context) => checkEarth(cube.receive!(bytes, context)),
};
