/** The extensions `cube` and `earthdistance` (PostgreSQL 15, appendices F.11 and F.15). */
import { SqlError } from "../../sql_error.ts";
import {
  checkEarth,
  type Cube,
  EARTH_RADIUS_METERS,
  isPoint,
  lowerEnd,
  MAX_CUBE_DIMENSIONS,
  upperEnd,
} from "../../types/cube.ts";
import type { Point } from "../../types/geometry.ts";
import type { SqlArray } from "../../types/type.ts";
import { Library } from "../library.ts";

const EARTH_RADIUS_MILES = 3958.747716;

const radians = (degrees: number) => degrees * (Math.PI / 180);
const degrees = (radians: number) => radians / (Math.PI / 180);
const arcSine = (value: number) => Math.asin(Math.max(-1, Math.min(1, value)));
const arrayError = (message: string) => new SqlError("2202E", message);

function cubeOf(first: readonly number[], second = first): Cube {
  if (first.length !== second.length) throw arrayError("UR and LL arrays must be of same length");
  if (first.length <= MAX_CUBE_DIMENSIONS) return [first, second];
  throw new SqlError("54000", "can't extend cube", {
    detail: `The limit is ${MAX_CUBE_DIMENSIONS} dimensions.`,
  });
}

function numbersOf({ values }: SqlArray): readonly number[] {
  if (values.includes(null)) throw arrayError("cannot work with arrays containing NULLs");
  return values as number[];
}

/** Computes something for each dimension that any of the cubes has. */
function eachDimension<T>(cubes: Cube[], compute: (at: number) => T): T[] {
  const length = Math.max(...cubes.map(([first]) => first.length));
  return Array.from({ length }, (_, at) => compute(at));
}

function gaps(a: Cube, b: Cube): number[] {
  return eachDimension(
    [a, b],
    (at) => Math.max(0, lowerEnd(a, at) - upperEnd(b, at), lowerEnd(b, at) - upperEnd(a, at)),
  );
}

function distance(a: Cube, b: Cube): number {
  return Math.sqrt(gaps(a, b).reduce((sum, gap) => sum + gap * gap, 0));
}

/** Dimensions that only the outer cube has do not count. */
function contains(outer: Cube, inner: Cube): boolean {
  return inner[0].every((_, at) =>
    lowerEnd(outer, at) <= lowerEnd(inner, at) && upperEnd(outer, at) >= upperEnd(inner, at)
  );
}

function combiner(low: typeof Math.min, high: typeof Math.min) {
  return (a: Cube, b: Cube): Cube => [
    eachDimension([a, b], (at) => low(lowerEnd(a, at), lowerEnd(b, at))),
    eachDimension([a, b], (at) => high(upperEnd(a, at), upperEnd(b, at))),
  ];
}

function enlarge(value: Cube, radius: number, dimensions: number): Cube {
  const length = Math.max(
    value[0].length,
    radius > 0 ? Math.min(dimensions, MAX_CUBE_DIMENSIONS) : 0,
  );
  const ends = Array.from({ length }, (_, at): Point => {
    const low = lowerEnd(value, at) - radius, high = upperEnd(value, at) + radius;
    return low > high ? [(low + high) / 2, (low + high) / 2] : [low, high];
  });
  return [ends.map(([low]) => low), ends.map(([, high]) => high)];
}

function coordinate(value: Cube, index: number): number {
  const found = value.flat()[index - 1];
  if (found === undefined) throw arrayError(`cube index ${index} is out of bounds`);
  return found;
}

function boundary(value: Cube, index: number): number {
  if (index === 0) throw arrayError("zero cube index is not defined");
  const at = Math.abs(index) - 1;
  return Math.sign(index) * (at % 2 === 0 ? lowerEnd : upperEnd)(value, at >> 1);
}

function subset(value: Cube, indexes: SqlArray): Cube {
  const [first, second] = value.map((corner) =>
    numbersOf(indexes).map((index) => {
      if (corner[index - 1] === undefined) throw arrayError("Index out of bounds");
      return corner[index - 1]!;
    })
  );
  return cubeOf(first!, second);
}

function defineCubeFunctions(library: Library): void {
  library.scalar("cube(float8 [, float8]) -> cube", (a, b = a) => [[a], [b]]);
  library.scalar("cube(float8[]) -> cube", (a) => cubeOf(numbersOf(a)));
  library.scalar("cube(float8[], float8[]) -> cube", (a, b) => cubeOf(numbersOf(a), numbersOf(b)));
  library.scalar(
    "cube(cube, float8 [, float8]) -> cube",
    ([first, second], a, b = a) => cubeOf([...first, a], [...second, b]),
  );
  library.scalar("cube_dim(cube) -> int4", ([first]) => first.length);
  library.scalar("cube_ll_coord(cube, int4) -> float8", (value, at) => lowerEnd(value, at - 1));
  library.scalar("cube_ur_coord(cube, int4) -> float8", (value, at) => upperEnd(value, at - 1));
  library.scalar("cube_is_point(cube) -> bool", isPoint);
  library.scalar(
    "cube_size(cube) -> float8",
    ([first, second]: Cube) =>
      first.reduce((size, one, at) => size * Math.abs(one - second[at]!), Math.sign(first.length)),
  );
  library.scalar("cube_subset(cube, int4[]) -> cube", subset);
  library.scalar("cube_union(cube, cube) -> cube", combiner(Math.min, Math.max));
  library.scalar("cube_inter(cube, cube) -> cube", combiner(Math.max, Math.min));
  library.scalar("cube_enlarge(cube, float8, int4) -> cube", enlarge);
  library.scalar("cube && cube as cube_overlap -> bool", (a, b) => gaps(a, b).every((gap) => !gap));
  library.scalar("cube @> cube as cube_contains -> bool", contains);
  library.scalar("cube <@ cube as cube_contained -> bool", (a, b) => contains(b, a));
  library.scalar("cube -> int4 as cube_coord -> float8", coordinate);
  library.scalar("cube ~> int4 as cube_coord_llur -> float8", boundary);
  library.scalar("cube <-> cube as cube_distance -> float8", distance);
  library.scalar(
    "cube <#> cube as distance_taxicab -> float8",
    (a, b) => gaps(a, b).reduce((sum, gap) => sum + gap, 0),
  );
  library.scalar(
    "cube <=> cube as distance_chebyshev -> float8",
    (a, b) => Math.max(0, ...gaps(a, b)),
  );
}

function arcOfChord(meters: number): number {
  return 2 * EARTH_RADIUS_METERS * arcSine(Math.max(0, meters) / (2 * EARTH_RADIUS_METERS));
}

function chordOfArc(meters: number): number {
  const angle = Math.min(Math.PI / 2, Math.max(0, meters) / (2 * EARTH_RADIUS_METERS));
  return 2 * EARTH_RADIUS_METERS * Math.sin(angle);
}

/** The haversine formula, on points of longitude and latitude. */
function milesBetween([x1, y1]: Point, [x2, y2]: Point): number {
  const sine = Math.sqrt(
    Math.sin(radians(y1 - y2) / 2) ** 2 +
      Math.cos(radians(y1)) * Math.cos(radians(y2)) * Math.sin(radians(x1 - x2) / 2) ** 2,
  );
  return 2 * EARTH_RADIUS_MILES * arcSine(sine);
}

function defineEarthFunctions(library: Library): void {
  library.cast("earth -> cube", "implicit");
  library.cast("cube -> earth", "implicit", checkEarth);
  library.scalar("earth() -> float8", () => EARTH_RADIUS_METERS);
  library.scalar("sec_to_gc(float8) -> float8", arcOfChord);
  library.scalar("gc_to_sec(float8) -> float8", chordOfArc);
  library.scalar("ll_to_earth(float8, float8) -> earth", (latitude, longitude) => {
    const ring = EARTH_RADIUS_METERS * Math.cos(radians(latitude));
    return checkEarth(cubeOf([
      ring * Math.cos(radians(longitude)),
      ring * Math.sin(radians(longitude)),
      EARTH_RADIUS_METERS * Math.sin(radians(latitude)),
    ]));
  });
  library.scalar(
    "latitude(earth) -> float8",
    (place) => degrees(arcSine(lowerEnd(place, 2) / EARTH_RADIUS_METERS)),
  );
  library.scalar(
    "longitude(earth) -> float8",
    (place) => degrees(Math.atan2(lowerEnd(place, 1), lowerEnd(place, 0))),
  );
  library.scalar("earth_distance(earth, earth) -> float8", (a, b) => arcOfChord(distance(a, b)));
  library.scalar(
    "earth_box(earth, float8) -> cube",
    (place, meters) => enlarge(place, chordOfArc(meters), 3),
  );
  library.scalar("point <@> point as geo_distance -> float8", milesBetween);
}

export function defineCube({ registry }: Library): void {
  defineCubeFunctions(new Library(registry, "cube"));
  defineEarthFunctions(new Library(registry, "earthdistance"));
}
