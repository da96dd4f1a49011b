/** The queries on `geo_point` fields, and distances for sorting and scoring. */
import type { MappedField } from "../../_mapping.ts";
import {
  arcMeters,
  EARTH_RADIUS_METERS,
  geohashCell,
  type GeoPoint,
  listOfPoints,
  parsePoint,
  planeMeters,
  pointTerm,
  termPoint,
} from "../../fields/geo.ts";
import type { Query } from "../../query.ts";
import type { ComputedField, PerDocument } from "../../query/context.ts";
import { customQuery, valuesIn } from "../../query/extensions.ts";
import { SHAPES } from "../../query/function_scorer.ts";
import { termSetPlan } from "../../query/value_plans.ts";
import { Failure, illegal } from "../_failure.ts";
import type { QueryContext } from "../_query_context.ts";
import { isObject, readAll, type Reader } from "../_reader.ts";
import { computedField } from "./scripts.ts";
import { valuesAt } from "../_source.ts";

const UNITS: readonly [meters: number, ...names: string[]][] = [
  [0.001, "mm", "millimeters"],
  [0.01, "cm", "centimeters"],
  [0.0254, "in", "inch"],
  [0.3048, "ft", "feet"],
  [0.9144, "yd", "yards"],
  [1, "m", "meters", ""],
  [1000, "km", "kilometers"],
  [1609.344, "mi", "miles"],
  [1852, "NM", "nmi", "nauticalmiles"],
];

/** Reads a distance such as `12km`, in meters. */
export function metersOf(text: string): number {
  const [, count, unit] = /^([-+.\deE]+)\s*([a-zA-Z]*)$/.exec(text.trim()) ?? [];
  const meters = Number(count) * (UNITS.find((names) => names.includes(unit!))?.[0] ?? NaN);
  if (Number.isNaN(meters)) throw illegal(`failed to parse [${text}] as a distance, such as 12km`);
  return meters;
}

export function pointOf(value: unknown, reader: Reader): GeoPoint {
  const point = parsePoint(value);
  if (point) return point;
  throw reader.error(
    "requires a point with a latitude from -90 to 90 and a longitude from -180 to 180",
  );
}

/** Lists the points at a path of a document, as GeoJSON. */
export function pointsAt(document: unknown, path: string): object[] {
  const dot = path.lastIndexOf(".");
  return valuesAt(document, path.slice(0, Math.max(0, dot)))
    .map((owner) => isObject(owner) ? owner[path.slice(dot + 1)] : undefined)
    .flatMap((value) => listOfPoints(value).flatMap((one) => parsePoint(one) ?? []))
    .map(({ lat, lon }) => ({ type: "Point", coordinates: [lon, lat] }));
}

function requirePoints(field: Pick<MappedField, "name" | "type">): void {
  if (field.type === "geo_point") return;
  throw new Failure(400, "query_shard_exception", `field [${field.name}] is not a geo_point field`);
}

/** Computes values from the points of each document. */
export function overPoints<Result>(
  name: string,
  compute: (points: GeoPoint[]) => Result,
): PerDocument<Result> {
  return (context, segment) => {
    const field = context.field(name);
    if (field) requirePoints(field);
    const read = field && valuesIn(segment, field);
    return (doc) => compute((read?.(doc) as string[] | undefined ?? []).map(termPoint));
  };
}

/** Reads `unit` and `distance_type`, and makes the field of the distances from some origins. */
export function distanceField(
  reader: Reader,
  read: () => [field: string, origins: unknown],
): ComputedField {
  const unitMeters = metersOf(`1${reader.string("unit") ?? ""}`);
  const measure = reader.choice("distance_type", "arc", "plane") === "plane"
    ? planeMeters
    : arcMeters;
  const [name, given] = read();
  const origins = listOfPoints(given).map((origin) => pointOf(origin, reader));
  const compute = overPoints(
    name,
    (points) =>
      points.flatMap((point) => origins.map((origin) => measure(origin, point) / unitMeters)).sort((
        a,
        b,
      ) => a - b),
  );
  return computedField([name, origins, unitMeters, measure === arcMeters], "double", compute);
}

/** Reads a decay function of `function_score` on a `geo_point` field. */
export function readGeoDecay(
  name: string,
  reader: Reader,
  shape: keyof typeof SHAPES,
): PerDocument<number> {
  const origin = pointOf(reader.any("origin"), reader);
  const scale = metersOf(reader.string("scale") ?? reader.missing("scale"));
  const offset = metersOf(reader.string("offset") ?? "0");
  const decay = reader.number("decay") ?? 0.5;
  if (!(scale > 0 && decay > 0 && decay < 1)) {
    throw reader.error("requires a [scale] above 0 and a [decay] between 0 and 1");
  }
  return overPoints(name, (points) => {
    const meters = points.reduce(
      (least, point) => Math.min(least, arcMeters(origin, point)),
      Infinity,
    );
    return points.length === 0 ? 1 : SHAPES[shape](Math.max(0, meters - offset) / scale, decay);
  });
}

interface Area {
  south: number;
  north: number;
  contains(point: GeoPoint): boolean;
}

function areaQuery(read: (reader: Reader) => (body: unknown) => Area) {
  return (reader: Reader, { mapping }: QueryContext): Query => {
    const mayLack = reader.boolean("ignore_unmapped");
    reader.choice("validation_method", "strict", "coerce", "ignore_malformed");
    const areaOf = read(reader);
    const [name, body] = reader.only("field");
    const { south, north, contains } = areaOf(body);
    const known = mapping.field(name);
    if (known === undefined && mayLack) return { type: "none" };
    if (known === undefined) {
      throw new Failure(400, "query_shard_exception", `failed to find geo field [${name}]`);
    }
    requirePoints(known);
    return customQuery(
      [],
      ({ context, boost }) =>
        termSetPlan(
          context,
          { field: context.field(name)!, boost },
          "an area",
          () => false,
          function* (dictionary) {
            const end = dictionary.seek(`${pointTerm({ lat: north, lon: 180 })}\0`);
            for (
              let ordinal = dictionary.seek(pointTerm({ lat: south, lon: -180 }));
              ordinal < end;
              ordinal++
            ) {
              context.poll();
              if (contains(termPoint(dictionary.term(ordinal)))) {
                yield ordinal;
              }
            }
          },
        ),
    );
  };
}

function readBox(reader: Reader): Area {
  const corner = (name: string, isNorth: boolean, isEast: boolean): GeoPoint | undefined => {
    const value = reader.any(name);
    const cell = typeof value === "string" ? geohashCell(value) : undefined;
    if (cell === undefined) return value === undefined ? undefined : pointOf(value, reader);
    return {
      lat: cell.lat + (isNorth ? cell.height : 0),
      lon: cell.lon + (isEast ? cell.width : 0),
    };
  };
  const known = /^BBOX\s*\((.*)\)$/i.exec(reader.string("wkt") ?? "")?.[1]?.split(",").map(Number);
  const topLeft = corner("top_left", true, false);
  const topRight = corner("top_right", true, true);
  const bottomLeft = corner("bottom_left", false, false);
  const bottomRight = corner("bottom_right", false, true);
  const side = (name: string, at: number, degrees: number | undefined): number =>
    reader.number(name) ?? known?.[at] ?? degrees ?? reader.missing(name);
  const west = side("left", 0, (topLeft ?? bottomLeft)?.lon);
  const east = side("right", 1, (topRight ?? bottomRight)?.lon);
  const north = side("top", 2, (topLeft ?? topRight)?.lat);
  const south = side("bottom", 3, (bottomLeft ?? bottomRight)?.lat);
  if (!(north >= south)) throw illegal(`top is below bottom corner: ${north} vs. ${south}`);
  // Points are rounded down, so one that lay on the southern or western edge is now just outside.
  const least = termPoint(pointTerm({ lat: south, lon: west }));
  const contains = ({ lat, lon }: GeoPoint): boolean =>
    lat >= least.lat && lat <= north &&
    (west <= east ? lon >= least.lon && lon <= east : lon >= least.lon || lon <= east);
  return { south, north, contains };
}

function readPolygon(reader: Reader): Area {
  const corners = (reader.array("points") ?? []).map((point) => pointOf(point, reader));
  if (corners.length < 3) throw reader.error("requires at least three [points]");
  const contains = ({ lat, lon }: GeoPoint): boolean =>
    corners.filter((a, at) => {
          const b = corners.at(at - 1)!;
          return a.lat > lat !== b.lat > lat &&
            lon < (b.lon - a.lon) * (lat - a.lat) / (b.lat - a.lat) + a.lon;
        }).length % 2 === 1;
  const latitudes = corners.map(({ lat }) => lat).sort((a, b) => a - b);
  return { south: latitudes[0]!, north: latitudes.at(-1)!, contains };
}

export const GEO_QUERIES = {
  geo_distance: areaQuery((reader) => {
    const meters = metersOf(reader.string("distance") ?? reader.missing("distance"));
    if (!(meters > 0)) throw illegal("distance must be greater than zero");
    // Elasticsearch filters by the arc in either case.
    reader.choice("distance_type", "arc", "plane");
    const degrees = meters / EARTH_RADIUS_METERS * 180 / Math.PI;
    return (body) => {
      const origin = pointOf(body, reader);
      return {
        south: origin.lat - degrees,
        north: origin.lat + degrees,
        contains: (point) => arcMeters(origin, point) <= meters,
      };
    };
  }),
  geo_bounding_box: areaQuery((reader) => {
    if (!isObject(reader.json.type)) reader.choice("type", "memory", "indexed");
    return (body) => readAll(reader.owner, body, readBox);
  }),
  geo_polygon: areaQuery((reader) => (body) => readAll(reader.owner, body, readPolygon)),
};
