/** Plane geometry with the tolerance of PostgreSQL's comparisons. */
import { corners, type Point, type Triple } from "../../types/geometry.ts";

const EPSILON = 1e-6;

/** A segment, or a box as its upper right and its lower left corner. */
export type Pair = readonly [Point, Point];

export const isNear = (a: number, b: number): boolean => a === b || Math.abs(a - b) <= EPSILON;
export const isBelow = (a: number, b: number): boolean => a + EPSILON < b;
export const isAtMost = (a: number, b: number): boolean => a <= b + EPSILON;

export function distance(a: Point | Triple, b: Point | Triple): number {
  const [x, y] = [Math.abs(a[0] - b[0]), Math.abs(a[1] - b[1])];
  const [long, short] = x < y ? [y, x] : [x, y];
  return short === 0 || long === Infinity ? long : long * Math.sqrt(1 + (short / long) ** 2);
}

export function coincide(a: Point | Triple, b: Point | Triple): boolean {
  return isNear(a[0], b[0]) && isNear(a[1], b[1]);
}

export function middle([a, b]: Pair): Point {
  return [(a[0] + b[0]) / 2, (a[1] + b[1]) / 2];
}

export function boundsOf(points: readonly Point[]): Pair {
  return points.reduce(
    ([high, low], point): Pair => [corners([high, point])[0]!, corners([low, point])[1]!],
    [points[0]!, points[0]!] as Pair,
  );
}

/** The corners of a box, clockwise from the lower left. */
export function outline([high, low]: Pair): Point[] {
  return [low, [low[0], high[1]], high, [high[0], low[1]]];
}

export function edgesOf(points: readonly Point[], isClosed = true): Pair[] {
  return points.map((point, i): Pair => [points.at(i - 1)!, point]).slice(isClosed ? 0 : 1);
}

export function inBox(point: Point, [high, low]: Pair): boolean {
  return low[0] <= point[0] && point[0] <= high[0] && low[1] <= point[1] && point[1] <= high[1];
}

export function boxesOverlap(a: Pair, b: Pair): boolean {
  return [0, 1].every((axis) =>
    isAtMost(a[1][axis]!, b[0][axis]!) && isAtMost(b[1][axis]!, a[0][axis]!)
  );
}

export function boxContains(a: Pair, b: Pair): boolean {
  return [0, 1].every((axis) =>
    isAtMost(b[0][axis]!, a[0][axis]!) && isAtMost(a[1][axis]!, b[1][axis]!)
  );
}

/** Adding zero turns -0 into 0 and changes no other number. */
const withoutNegativeZero = (value: number): number => value + 0;

function pointAt(x: number, y: number): Point {
  return [withoutNegativeZero(x), withoutNegativeZero(y)];
}

/** The vector from a segment's start to its end. A part within the tolerance counts as zero. */
function directionOf([start, end]: Pair): Point {
  const along = (axis: 0 | 1) => isNear(start[axis], end[axis]) ? 0 : end[axis] - start[axis];
  return [along(0), along(1)];
}

function slopeAlong([run, rise]: Point): number {
  return run === 0 ? Infinity : withoutNegativeZero(rise / run);
}

/** The slope of a segment, which is infinite if it is vertical or has no length. */
export function slopeOf(segment: Pair): number {
  return slopeAlong(directionOf(segment));
}

/** The slope of the lines at right angles to a segment. */
export function normalSlope(segment: Pair): number {
  return slopeAlong([-slopeOf(segment), 1]);
}

/** The line through a point, in the form that is printed: `{m,-1,c}`, or `{-1,0,x}` if vertical. */
export function lineAt([x, y]: Point, slope: number): Triple {
  if (Math.abs(slope) === Infinity) return [-1, 0, withoutNegativeZero(x)];
  return [withoutNegativeZero(slope), -1, withoutNegativeZero(y - slope * x)];
}

export function lineThrough(segment: Pair): Triple {
  return lineAt(segment[0], slopeOf(segment));
}

export function onLine([x, y]: Point, [a, b, c]: Triple): boolean {
  return isNear(a * x + b * y + c, 0);
}

export function onSegment(point: Point, [a, b]: Pair): boolean {
  return isNear(distance(point, a) + distance(point, b), distance(a, b));
}

/** The point where two lines meet, by Cramer's rule, unless they are parallel. */
export function linesMeet([a, b, c]: Triple, [d, e, f]: Triple): Point | null {
  // Divided by the lengths of the normals, the determinant is the sine of the lines' angle.
  const determinant = a * e - b * d;
  if (isNear(determinant / Math.hypot(a, b) / Math.hypot(d, e), 0)) return null;
  return pointAt((b * f - c * e) / determinant, (c * d - a * f) / determinant);
}

/** The point where a line crosses or touches a segment that is not parallel to it. */
export function segmentMeetsLine(segment: Pair, line: Triple): Point | null {
  const crossing = linesMeet(lineThrough(segment), line);
  return crossing && within(segment, crossing);
}

/** A point of a segment's line if it is between the ends. An end stands for the points near it. */
function within(segment: Pair, point: Point): Point | null {
  const end = segment.find((end) => coincide(end, point));
  if (end !== undefined) return pointAt(end[0], end[1]);
  return boxContains(boundsOf(segment), [point, point]) ? point : null;
}

/** The point that two segments share, unless they are parallel. */
export function segmentsMeet(a: Pair, b: Pair): Point | null {
  const crossing = segmentMeetsLine(a, lineThrough(b));
  return crossing && within(b, crossing);
}

export function segmentMeetsBox(segment: Pair, box: Pair): boolean {
  return segment.some((end) => inBox(end, box)) ||
    edgesOf(outline(box)).some((edge) => segmentsMeet(edge, segment));
}

/** A point of one shape, and its distance from another. */
export interface Closest {
  point: Point;
  distance: number;
}

/** The first of the closest. */
export function closestOf(all: readonly Closest[]): Closest {
  return all.reduce((best, one) => one.distance < best.distance ? one : best);
}

function measured(point: Point, target: Point): Closest {
  return { point: pointAt(point[0], point[1]), distance: distance(point, target) };
}

/** The point of a line that is closest to a target: the foot of the perpendicular. */
export function lineToPoint([a, b, c]: Triple, target: Point): Closest {
  const [x, y] = target;
  const along = b * x - a * y;
  const squaredNormal = a * a + b * b;
  const foot: Point = [(b * along - a * c) / squaredNormal, (-a * along - b * c) / squaredNormal];
  return measured(foot, target);
}

/** The point of a segment that is closest to a line. */
export function segmentToLine(segment: Pair, line: Triple): Closest {
  const crossing = segmentMeetsLine(segment, line);
  if (crossing !== null) return { point: crossing, distance: 0 };
  return closestOf(segment.map((end) => measured(end, lineToPoint(line, end).point)));
}

/** The point of a segment that is closest to a target. */
export function segmentToPoint([start, end]: Pair, target: Point): Closest {
  // The target's projection lies `along / squaredLength` of the way from the start to the end.
  const [run, rise] = [end[0] - start[0], end[1] - start[1]];
  const along = (target[0] - start[0]) * run + (target[1] - start[1]) * rise;
  const squaredLength = run * run + rise * rise;
  if (along <= 0) return measured(start, target);
  if (along >= squaredLength) return measured(end, target);

  // The cross product gives the distance without the rounding of the projected point.
  const across = (target[0] - start[0]) * rise - (target[1] - start[1]) * run;
  const { point } = lineToPoint(lineThrough([start, end]), target);
  return { point, distance: Math.sqrt(across * across / squaredLength) };
}

/** The point of a segment that is closest to another segment. */
export function segmentToSegment(segment: Pair, other: Pair): Closest {
  const crossing = segmentsMeet(segment, other);
  if (crossing !== null) return { point: crossing, distance: 0 };

  // The shortest way between segments that do not cross starts at one of the four ends.
  return closestOf([
    ...other.map((end) => segmentToPoint(segment, end)),
    ...segment.map((end) => measured(end, segmentToPoint(other, end).point)),
  ]);
}

/** The point of a box, with its inside, that is closest to a target. */
export function boxToPoint([high, low]: Pair, target: Point): Closest {
  const clamp = (axis: 0 | 1) => Math.min(Math.max(target[axis], low[axis]), high[axis]);
  return measured([clamp(0), clamp(1)], target);
}

/**
 * The point of a box that is closest to a segment. If they touch, it is the point of the segment
 * that is closest to the box's center.
 */
export function boxToSegment(box: Pair, segment: Pair): Closest {
  if (segmentMeetsBox(segment, box)) {
    return { point: segmentToPoint(segment, middle(box)).point, distance: 0 };
  }
  return closestOf([
    ...segment.map((end) => boxToPoint(box, end)),
    ...outline(box).map((corner) => measured(corner, segmentToPoint(segment, corner).point)),
  ]);
}

/** A point on an edge is inside. Otherwise the edges must wind around it. */
export function inPolygon(point: Point, polygon: readonly Point[]): boolean {
  const [x, y] = point;
  let winding = 0;
  for (const [a, b] of edgesOf(polygon)) {
    if (distance(a, point) + distance(point, b) - distance(a, b) <= EPSILON ** 2) return true;
    const crossing = a[0] + (y - a[1]) * (b[0] - a[0]) / (b[1] - a[1]);
    if (a[1] > y !== b[1] > y && x < crossing) winding += a[1] > y ? -1 : 1;
  }
  return winding !== 0;
}

export function edgesMeet(a: readonly Pair[], b: readonly Pair[]): boolean {
  return a.some((one) => b.some((other) => segmentsMeet(one, other)));
}

export function polygonsOverlap(a: readonly Point[], b: readonly Point[]): boolean {
  return boxesOverlap(boundsOf(a), boundsOf(b)) &&
    (edgesMeet(edgesOf(a), edgesOf(b)) || inPolygon(a[0]!, b) || inPolygon(b[0]!, a));
}

/** Each edge of the inner polygon is cut where it meets the outer one, and no piece may lie outside. */
export function polygonContains(outer: readonly Point[], inner: readonly Point[]): boolean {
  const borders = edgesOf(outer);
  return edgesOf(inner).every((edge) => {
    const crossings = borders.map((border) => segmentsMeet(edge, border)).filter((one) =>
      one !== null
    );
    const cuts = [...edge, ...crossings].sort((a, b) =>
      distance(edge[0], a) - distance(edge[0], b)
    );
    return [...edge, ...edgesOf(cuts, false).map(middle)].every((point) =>
      inPolygon(point, outer) ||
      borders.some((border) => segmentToPoint(border, point).distance <= EPSILON)
    );
  });
}

/** Whether they have the same corners, from any start and in either direction. */
export function samePolygon(a: readonly Point[], b: readonly Point[]): boolean {
  return a.length === b.length &&
    [b, b.toReversed()].some((other) =>
      other.some((_, start) =>
        a.every((corner, i) => coincide(corner, other[(start + i) % a.length]!))
      )
    );
}
