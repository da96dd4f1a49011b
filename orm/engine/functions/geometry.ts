/** The commonest functions of points, boxes, circles and polygons (PostgreSQL 15, section 9.11). */
import { corners, type Point, type Triple } from "../types/geometry.ts";
import type { Library } from "./library.ts";

/** The tolerance of PostgreSQL's geometric comparisons. */
const EPSILON = 1e-6;

type Box = [high: Point, low: Point];

const distance = (a: Point | Triple, b: Point | Triple) => Math.hypot(a[0] - b[0], a[1] - b[1]);
const precedes = (a: Point, b: Point, tolerance = 0) =>
  a[0] <= b[0] + tolerance && a[1] <= b[1] + tolerance;

const coincide = (a: Point, b: Point) => precedes(a, b, EPSILON) && precedes(b, a, EPSILON);

/** Whether they have the same corners, from any start and in either direction. */
function samePolygon(a: Point[], b: Point[]): boolean {
  return a.length === b.length &&
    [b, b.toReversed()].some((other) =>
      other.some((_, start) =>
        a.every((corner, i) => coincide(corner, other[(start + i) % a.length]!))
      )
    );
}

/** A point on an edge is inside. Otherwise a ray from it must cross the edges an odd number of times. */
function inPolygon(point: Point, polygon: Point[]): boolean {
  let isInside = false;
  for (const [i, a] of polygon.entries()) {
    const b = polygon.at(i - 1)!;
    if (distance(a, point) + distance(point, b) - distance(a, b) <= EPSILON ** 2) return true;
    const crossing = a[0] + (point[1] - a[1]) * (b[0] - a[0]) / (b[1] - a[1]);
    if (a[1] > point[1] !== b[1] > point[1] && point[0] < crossing) isInside = !isInside;
  }
  return isInside;
}

export function defineGeometryFunctions(library: Library): void {
  library.scalar("point(float8, float8) -> point", (x, y) => [x, y]);
  library.scalar("box(point, point) -> box", (a, b) => corners([a, b]));
  library.scalar("circle(point, float8) -> circle", (center, radius) => [...center, radius]);
  library.scalar("point <-> point -> float8", distance);
  library.scalar("circle && circle -> bool", (a, b) => distance(a, b) <= a[2] + b[2] + EPSILON);
  library.scalar(
    "box && box -> bool",
    (a: Box, b: Box) => precedes(a[1], b[0], EPSILON) && precedes(b[1], a[0], EPSILON),
  );
  const inBox = (point: Point, [high, low]: Box) => precedes(low, point) && precedes(point, high);
  const inCircle = (point: Point, circle: Triple) => distance(point, circle) <= circle[2];
  library.scalar("point ~= point -> bool", coincide);
  library.scalar("polygon ~= polygon -> bool", samePolygon);
  library.scalar("point <@ polygon -> bool", inPolygon);
  library.scalar("polygon @> point -> bool", (polygon, point) => inPolygon(point, polygon));
  library.scalar("point <@ box -> bool", inBox);
  library.scalar("box @> point -> bool", (box, point) => inBox(point, box));
  library.scalar("point <@ circle -> bool", inCircle);
  library.scalar("circle @> point -> bool", (circle, point) => inCircle(point, circle));
}
