/** The functions, operators and casts of geometric types (PostgreSQL 15, section 9.11). */
import { enforce, type Refusal } from "../../refusals.ts";
import { divisionByZero, invalidParameter } from "../../types/errors.ts";
import { corners, type Path, type Point, type Triple } from "../../types/geometry.ts";
import { checkRoom, PART_BYTES } from "../../types/room.ts";
import { addFloats, multiplyFloats } from "../float.ts";
import * as g from "./shapes.ts";
import type { Library } from "../library.ts";
import type { Implementation } from "../registry.ts";

type Pair = g.Pair;

/** The corners of the polygon that stands for a circle. */
const CIRCLE_CORNERS = 12;
const MAX_CORNERS = 2 ** 27 - 3;

const ORIGIN: Point = [0, 0];
const centerOf = ([x, y]: Triple): Point => [x, y];
const width = ([high, low]: Pair) => high[0] - low[0];
const height = ([high, low]: Pair) => high[1] - low[1];
const boxArea = (box: Pair) => width(box) * height(box);
const circleArea = (circle: Triple) => circle[2] * circle[2] * Math.PI;
const segmentLength = ([a, b]: Pair) => g.distance(a, b);
const pathEdges = ({ points, closed }: Path) => g.edgesOf(points, closed);
const sum = (numbers: number[]) => numbers.reduce((a, b) => a + b, 0);
const least = (all: g.Closest[]) => all.length > 0 ? g.closestOf(all).distance : null;

function dot(a: Point, x: number, y: number): number {
  return addFloats(multiplyFloats(a[0], x), multiplyFloats(a[1], y));
}

/** Points are complex numbers. */
const ARITHMETIC: Record<string, (a: Point, b: Point) => Point> = {
  "+": (a, b) => [addFloats(a[0], b[0]), addFloats(a[1], b[1])],
  "-": (a, b) => [addFloats(a[0], -b[0]), addFloats(a[1], -b[1])],
  "*": (a, [x, y]) => [dot(a, x, -y), dot(a, y, x)],
  "/": (a, [x, y]) => {
    const norm = dot([x, y], x, y);
    if (norm === 0) throw divisionByZero();
    return [dot(a, x, y) / norm, dot(a, -y, x) / norm];
  },
};

function circleAround(points: Point[]): Triple {
  const [x, y] = [0, 1].map((axis) => sum(points.map((point) => point[axis]!)) / points.length);
  return [x!, y!, sum(points.map((point) => g.distance(point, [x!, y!]))) / points.length];
}

const BAD_POLYGONS: Refusal<{ count: number; radius: number }>[] = [
  { code: "54000", when: ({ count }) => count > MAX_CORNERS, message: "too many points requested" },
  { code: "22023", when: ({ count }) => count < 2, message: "must request at least 2 points" },
  {
    code: "0A000",
    when: ({ radius }) => g.isNear(radius, 0),
    message: "cannot convert circle with radius zero to polygon",
  },
];

function polygonIn(count: number, [x, y, radius]: Triple): Point[] {
  enforce(BAD_POLYGONS, { count, radius });
  checkRoom(count * PART_BYTES);
  const step = 2 * Math.PI / count;
  return Array.from(
    { length: count },
    (_, i) => [x - radius * Math.cos(step * i), y + radius * Math.sin(step * i)],
  );
}

function polygonToPoint(polygon: Point[], point: Point): number {
  return g.inPolygon(point, polygon)
    ? 0
    : least(g.edgesOf(polygon).map((edge) => g.segmentToPoint(edge, point)))!;
}

function betweenEdges(a: Pair[], b: Pair[]): number | null {
  return least(a.flatMap((one) => b.map((other) => g.segmentToSegment(one, other))));
}

function defineConversions(library: Library): void {
  const conversions: [string, string, Implementation][] = [
    ["point", "box", (point) => [point, point]],
    ["lseg", "point", g.middle],
    ["box", "point", g.middle],
    ["box", "lseg", (box) => box],
    ["box", "polygon", g.outline],
    ["box", "circle", (box) => [...g.middle(box), g.distance(g.middle(box), box[0])]],
    ["polygon", "point", (points) => centerOf(circleAround(points))],
    ["polygon", "path", (points) => ({ closed: true, points })],
    ["polygon", "box", g.boundsOf],
    ["polygon", "circle", circleAround],
    ["circle", "point", centerOf],
    ["circle", "polygon", (circle) => polygonIn(CIRCLE_CORNERS, circle)],
    [
      "circle",
      "box",
      ([x, y, radius]) =>
        [1, -1].map((sign) => [x, y].map((at) => at + sign * (radius / Math.SQRT2))),
    ],
    ["path", "polygon", ({ closed, points }: Path) => {
      if (!closed) throw invalidParameter("open path cannot be converted to polygon");
      return points;
    }],
  ];
  for (const [source, target, convert] of conversions) {
    const types = `${source} -> ${target}`;
    const isLossless = /^(?:point -> box|(?:box|path) -> polygon|polygon -> path)$/.test(types);
    library.cast(types, isLossless ? "assignment" : "explicit", convert);
    library.scalar(`${target}(${source}) -> ${target}`, convert);
  }

  library.scalar("point(float8, float8) -> point", (x, y) => [x, y]);
  library.scalar("box(point, point) -> box", (a, b) => corners([a, b]));
  library.scalar("lseg(point, point) -> lseg", (a, b) => [a, b]);
  library.scalar("circle(point, float8) -> circle", (center, radius) => [...center, radius]);
  library.scalar("polygon(int4, circle) -> polygon", polygonIn);
  library.scalar("bound_box(box, box) -> box", (a, b) => g.boundsOf([...a, ...b]));
  library.scalar("line(point, point) -> line", (a, b) => {
    if (g.coincide(a, b)) {
      throw invalidParameter("invalid line specification: must be two distinct points");
    }
    return g.lineThrough([a, b]);
  });
}

function defineMeasures(library: Library): void {
  library.scalar("area(box) -> float8", boxArea);
  library.scalar("area(circle) -> float8", circleArea);
  library.scalar(
    "area(path) -> float8",
    ({ closed, points }: Path) =>
      closed
        ? Math.abs(sum(g.edgesOf(points).map(([a, b]) => a[0] * b[1] - a[1] * b[0]))) / 2
        : null,
  );
  library.scalar("@@ box as center -> point", g.middle);
  library.scalar("@@ circle as center -> point", centerOf);
  library.scalar("@@ lseg -> point", g.middle);
  library.scalar("@@ polygon -> point", (points) => centerOf(circleAround(points)));
  library.scalar("@-@ lseg as length -> float8", segmentLength);
  library.scalar("@-@ path as length -> float8", (path) => sum(pathEdges(path).map(segmentLength)));
  library.scalar("# path as npoints -> int4", (path: Path) => path.points.length);
  library.scalar("# polygon as npoints -> int4", (points) => points.length);
  library.scalar("diagonal(box) -> lseg", (box) => box);
  library.scalar("diameter(circle) -> float8", (circle) => 2 * circle[2]);
  library.scalar("radius(circle) -> float8", (circle) => circle[2]);
  library.scalar("width(box) -> float8", width);
  library.scalar("height(box) -> float8", height);
  library.scalar("slope(point, point) -> float8", (a, b) => g.slopeOf([a, b]));
  library.scalar("isclosed(path) -> bool", (path: Path) => path.closed);
  library.scalar("isopen(path) -> bool", (path: Path) => !path.closed);
  library.scalar("pclose(path) -> path", (path) => ({ ...path, closed: true }));
  library.scalar("popen(path) -> path", (path) => ({ ...path, closed: false }));
}

function defineArithmetic(library: Library): void {
  for (const [symbol, apply] of Object.entries(ARITHMETIC)) {
    const move = (points: readonly Point[], by: Point) => points.map((point) => apply(point, by));
    library.scalar(`point ${symbol} point -> point`, apply);
    library.scalar(`box ${symbol} point -> box`, (box, by) => corners(move(box, by)));
    library.scalar(
      `path ${symbol} point -> path`,
      (path: Path, by) => ({ ...path, points: move(path.points, by) }),
    );
    library.scalar(`circle ${symbol} point -> circle`, (circle, by) => {
      const scale = g.distance(by, ORIGIN);
      const radius = symbol === "*"
        ? circle[2] * scale
        : symbol === "/"
        ? circle[2] / scale
        : circle[2];
      return [...apply(circle, by), radius];
    });
  }
  library.scalar(
    "path + path -> path",
    (a: Path, b: Path) =>
      a.closed || b.closed ? null : { closed: false, points: [...a.points, ...b.points] },
  );
}

function defineDistances(library: Library): void {
  const define = (left: string, right: string, measure: Implementation) => {
    library.scalar(`${left} <-> ${right} -> float8`, measure);
    if (left !== right) library.scalar(`${right} <-> ${left} -> float8`, (a, b) => measure(b, a));
  };
  const closest = {
    box: { point: g.boxToPoint, lseg: g.boxToSegment },
    line: { point: g.lineToPoint },
    lseg: { point: g.segmentToPoint, line: g.segmentToLine, lseg: g.segmentToSegment },
  };
  for (const [shape, others] of Object.entries(closest)) {
    for (const [other, find] of Object.entries<Implementation<g.Closest>>(others)) {
      define(shape, other, (a, b) => find(a, b).distance);
      library.scalar(`${other} ## ${shape} -> point`, (from, on) => {
        const otherSlope = other === "line" ? lineSlope(from) : other === "lseg" && g.slopeOf(from);
        return shape === "lseg" && g.slopeOf(on) === otherSlope ? null : find(on, from).point;
      });
    }
  }

  define("point", "point", g.distance);
  define("box", "box", (a, b) => g.distance(g.middle(a), g.middle(b)));
  define("circle", "point", (circle, point) => Math.max(0, g.distance(circle, point) - circle[2]));
  define("circle", "circle", (a, b) => Math.max(0, g.distance(a, b) - (a[2] + b[2])));
  define("polygon", "point", polygonToPoint);
  define(
    "polygon",
    "circle",
    (polygon, circle) => Math.max(0, polygonToPoint(polygon, centerOf(circle)) - circle[2]),
  );
  define(
    "polygon",
    "polygon",
    (a, b) => g.polygonsOverlap(a, b) ? 0 : betweenEdges(g.edgesOf(a), g.edgesOf(b)),
  );
  define(
    "path",
    "point",
    (path, point) => least(pathEdges(path).map((edge) => g.segmentToPoint(edge, point))) ?? 0,
  );
  define("path", "path", (a, b) => betweenEdges(pathEdges(a), pathEdges(b)));
  define("line", "line", (a: Triple, b: Triple) => {
    if (g.linesMeet(a, b)) return 0;
    const axis = [0, 1].find((i) => !g.isNear(a[i]!, 0) && !g.isNear(b[i]!, 0));
    const ratio = axis === undefined ? 1 : a[axis]! / b[axis]!;
    return Math.abs(a[2] - ratio * b[2]) / g.distance(a, ORIGIN);
  });
}

function lineSlope([a, b]: Triple): number {
  return g.isNear(a, 0) ? 0 : g.isNear(b, 0) ? Infinity : a / -b;
}

/** The operators that compare the bounding boxes of two shapes, or their sizes. */
function defineComparisons(library: Library): void {
  const bounds: Record<string, Implementation<Pair>> = {
    point: (point) => [point, point],
    box: (box) => box,
    polygon: g.boundsOf,
    circle: ([x, y, radius]) => [[x + radius, y + radius], [x - radius, y - radius]],
  };
  for (const [type, boxOf] of Object.entries(bounds)) {
    const isAtMost = type === "polygon" ? (a: number, b: number) => a <= b : g.isAtMost;
    const define = (symbol: string, test: (a: Pair, b: Pair) => boolean) =>
      library.scalar(`${type} ${symbol} ${type} -> bool`, (a, b) => test(boxOf(a), boxOf(b)));
    for (
      const [axis, [before, after, notAfter, notBefore]] of [["<<", ">>", "&<", "&>"], [
        "<<|",
        "|>>",
        "&<|",
        "|&>",
      ]].entries()
    ) {
      define(before!, (a, b) => !isAtMost(b[1][axis]!, a[0][axis]!));
      define(after!, (a, b) => !isAtMost(a[1][axis]!, b[0][axis]!));
      if (type === "point") continue;
      define(notAfter!, (a, b) => isAtMost(a[0][axis]!, b[0][axis]!));
      define(notBefore!, (a, b) => isAtMost(b[1][axis]!, a[1][axis]!));
    }
  }
  library.scalar("point <^ point -> bool", (a, b) => g.isBelow(a[1], b[1]));
  library.scalar("point >^ point -> bool", (a, b) => g.isBelow(b[1], a[1]));
  library.scalar("box <^ box -> bool", (a, b) => g.isAtMost(a[0][1], b[1][1]));
  library.scalar("box >^ box -> bool", (a, b) => g.isAtMost(b[0][1], a[1][1]));

  const sizes: Record<string, Implementation<number>> = {
    box: boxArea,
    circle: circleArea,
    lseg: segmentLength,
    path: (path) => path.points.length,
  };
  for (const [type, size] of Object.entries(sizes)) {
    library.scalar(`${type} < ${type} -> bool`, (a, b) => g.isBelow(size(a), size(b)));
    library.scalar(`${type} > ${type} -> bool`, (a, b) => g.isBelow(size(b), size(a)));
    library.scalar(`${type} <= ${type} -> bool`, (a, b) => g.isAtMost(size(a), size(b)));
    library.scalar(`${type} >= ${type} -> bool`, (a, b) => g.isAtMost(size(b), size(a)));
    if (type !== "lseg") {
      library.scalar(`${type} = ${type} -> bool`, (a, b) => g.isNear(size(a), size(b)));
    }
  }
}

function defineEqualities(library: Library): void {
  const samePair = (a: Pair, b: Pair) => g.coincide(a[0], b[0]) && g.coincide(a[1], b[1]);
  library.scalar("point ~= point -> bool", g.coincide);
  library.scalar("point <> point -> bool", (a, b) => !g.coincide(a, b));
  library.scalar("box ~= box -> bool", samePair);
  library.scalar("lseg = lseg -> bool", samePair);
  library.scalar("lseg <> lseg -> bool", (a, b) => !samePair(a, b));
  library.scalar("polygon ~= polygon -> bool", g.samePolygon);
  library.scalar("circle ~= circle -> bool", (a, b) => g.coincide(a, b) && g.isNear(a[2], b[2]));
  library.scalar("circle <> circle -> bool", (a, b) => !g.isNear(circleArea(a), circleArea(b)));
  library.scalar("line = line -> bool", (a: Triple, b: Triple) => {
    const at = b.findIndex((number) => !g.isNear(number, 0));
    const ratio = at < 0 ? 1 : a[at]! / b[at]!;
    return a.every((number, i) => g.isNear(number, ratio * b[i]!));
  });
}

function defineContainment(library: Library): void {
  const contains: [string, string, Implementation<boolean>][] = [
    ["box", "point", (box, point) => g.inBox(point, box)],
    ["box", "box", g.boxContains],
    ["polygon", "point", (polygon, point) => g.inPolygon(point, polygon)],
    ["polygon", "polygon", g.polygonContains],
    ["circle", "point", (circle, point) => g.distance(circle, point) <= circle[2]],
    ["circle", "circle", (a, b) => g.isAtMost(g.distance(a, b), a[2] - b[2])],
    [
      "path",
      "point",
      (path: Path, point) =>
        path.closed
          ? g.inPolygon(point, path.points)
          : pathEdges(path).some((edge) => g.onSegment(point, edge)),
    ],
  ];
  for (const [outer, inner, test] of contains) {
    library.scalar(`${outer} @> ${inner} -> bool`, test);
    library.scalar(`${inner} <@ ${outer} -> bool`, (a, b) => test(b, a));
  }
  library.scalar("point <@ line -> bool", g.onLine);
  library.scalar("point <@ lseg -> bool", g.onSegment);
  library.scalar(
    "lseg <@ line -> bool",
    (ends: Pair, line) => ends.every((end) => g.onLine(end, line)),
  );
  library.scalar(
    "lseg <@ box -> bool",
    (ends: Pair, box) => ends.every((end) => g.inBox(end, box)),
  );
}

function defineIntersections(library: Library): void {
  library.scalar("box && box -> bool", g.boxesOverlap);
  library.scalar("polygon && polygon -> bool", g.polygonsOverlap);
  library.scalar("circle && circle -> bool", (a, b) => g.isAtMost(g.distance(a, b), a[2] + b[2]));
  library.scalar("line # line -> point", g.linesMeet);
  library.scalar("lseg # lseg -> point", g.segmentsMeet);
  library.scalar(
    "box # box -> box",
    (a: Pair, b: Pair) =>
      g.boxesOverlap(a, b) ? [corners([a[0], b[0]])[1], corners([a[1], b[1]])[0]] : null,
  );
  library.scalar("box ?# box -> bool", g.boxesOverlap);
  library.scalar("line ?# line -> bool", (a, b) => g.linesMeet(a, b) !== null);
  library.scalar("lseg ?# lseg -> bool", (a, b) => g.segmentsMeet(a, b) !== null);
  library.scalar("lseg ?# line -> bool", (a, b) => g.segmentMeetsLine(a, b) !== null);
  library.scalar("lseg ?# box -> bool", g.segmentMeetsBox);
  library.scalar(
    "line ?# box -> bool",
    (line, box) => g.edgesOf(g.outline(box)).some((edge) => g.segmentMeetsLine(edge, line)),
  );
  library.scalar("path ?# path -> bool", (a, b) => g.edgesMeet(pathEdges(a), pathEdges(b)));
}

function defineDirections(library: Library): void {
  for (const [axis, [symbol, name]] of [["?|", "isvertical"], ["?-", "ishorizontal"]].entries()) {
    library.scalar(
      `point ${symbol} point as ${name} -> bool`,
      (a, b) => g.isNear(a[axis], b[axis]),
    );
    library.scalar(`${symbol} lseg as ${name} -> bool`, ([a, b]) => g.isNear(a[axis], b[axis]));
    library.scalar(`${symbol} line as ${name} -> bool`, (line) => g.isNear(line[1 - axis], 0));
  }
  library.scalar(
    "lseg ?|| lseg as isparallel -> bool",
    (a, b) => g.isNear(g.slopeOf(a), g.slopeOf(b)),
  );
  library.scalar(
    "lseg ?-| lseg as isperp -> bool",
    (a, b) => g.isNear(g.slopeOf(a), g.normalSlope(b)),
  );
  library.scalar("line ?|| line as isparallel -> bool", (a, b) => g.linesMeet(a, b) === null);
  library.scalar("line ?-| line as isperp -> bool", (a: Triple, b: Triple) => {
    const isStraight = [a[0], a[1], b[0], b[1]].some((number) => g.isNear(number, 0));
    if (!isStraight) return g.isNear(a[0] * b[0] / (a[1] * b[1]), -1);
    return [0, 1].some((axis) => g.isNear(a[axis]!, 0) && g.isNear(b[1 - axis]!, 0));
  });
}

export function defineGeometryFunctions(library: Library): void {
  defineConversions(library);
  defineMeasures(library);
  defineArithmetic(library);
  defineDistances(library);
  defineComparisons(library);
  defineEqualities(library);
  defineContainment(library);
  defineIntersections(library);
  defineDirections(library);
}
