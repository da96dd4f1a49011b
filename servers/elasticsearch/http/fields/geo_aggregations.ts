/** The aggregations of points. Each is a plain one over a field that is computed from them. */
import { geohashOf, type GeoPoint } from "../../fields/geo.ts";
import type { ComputedField } from "../../query/context.ts";
import {
  type Aggregation,
  type AggregationReader,
  type FacetContext,
  innerParts,
  javaDouble,
  type Part,
  total,
} from "../aggregations/aggregation.ts";
import { distanceField, overPoints } from "./geo.ts";
import { useComputed } from "../_hits.ts";
import { RANGE_AGGREGATIONS } from "../aggregations/ranges.ts";
import { type Json, readAll, type Reader } from "../_reader.ts";
import { computedField } from "./scripts.ts";
import { readTerms } from "../aggregations/terms.ts";

/** The latitude at which the square map of web tiles ends. */
const MAX_TILE_LATITUDE = 85.0511287798066;

function over(field: ComputedField, inner: Aggregation): Aggregation {
  return {
    facet(context) {
      useComputed(field, context);
      return inner.facet(context);
    },
    render: inner.render,
  };
}

function tileOf({ lat, lon }: GeoPoint, zoom: number): string {
  const sine = Math.sin(
    Math.max(-MAX_TILE_LATITUDE, Math.min(MAX_TILE_LATITUDE, lat)) * Math.PI / 180,
  );
  const shares = [(lon + 180) / 360, 0.5 - Math.log((1 + sine) / (1 - sine)) / (4 * Math.PI)];
  const cells = shares.map((share) =>
    Math.max(0, Math.min(2 ** zoom - 1, Math.floor(share * 2 ** zoom)))
  );
  // The zeros make tiles with the same count sort by their numbers. They are not shown.
  return [zoom, ...cells.map((cell) => `${cell}`.padStart(9, "0"))].join("/");
}

function grid(
  cellOf: typeof tileOf,
  least: number,
  usual: number,
  most: number,
): AggregationReader {
  return (reader, level) => {
    const name = reader.string("field") ?? reader.missing("field");
    const precision = reader.integer("precision", least) ?? usual;
    if (precision > most) throw reader.error(`[precision] must be from ${least} to ${most}`);
    const cells = overPoints(
      name,
      (points) => points.map((point) => cellOf(point, precision)).sort(),
    );
    const field = computedField([reader.owner, name, precision], "keyword", cells);
    const json = {
      field: field.name,
      size: reader.integer("size", 1) ?? 10_000,
      shard_size: reader.integer("shard_size", -1) ?? null,
      order: [{ _count: "desc" }, { _key: "desc" }],
    };
    const terms = over(field, readAll(reader.owner, json, (options) => readTerms(options, level)));
    return {
      ...terms,
      render: (parts, context) => ({
        buckets: (terms.render(parts, context).buckets as Json[]).map((bucket) =>
          Object.assign(bucket, { key: `${bucket.key}`.replace(/\/0+(?=\d)/g, "/") })
        ),
      }),
    };
  };
}

/** An aggregation of the statistics of some coordinates. One that is undefined for a point does not count. */
function ofCoordinates(
  reader: Reader,
  coordinates: ((point: GeoPoint) => number | undefined)[],
  render: (...parts: Part[][]) => Json,
): Aggregation {
  const name = reader.string("field") ?? reader.missing("field");
  const statsOf = (context: FacetContext) =>
    coordinates.map((pick, at) => {
      const values = overPoints(name, (points) => points.flatMap((point) => pick(point) ?? []));
      return [at, {
        type: "stats",
        field: useComputed(computedField([reader.owner, name, at], "double", values), context),
      }];
    });
  return {
    facet: (context) => ({
      type: "filter",
      query: { type: "all" },
      facets: Object.fromEntries(statsOf(context)),
    }),
    render: (parts) => render(...coordinates.map((_, at) => innerParts(parts, at))),
  };
}

function extremesOf(parts: Part[]): [min: number, max: number] {
  return (["min", "max"] as const).map((name) =>
    Math[name](...parts.flatMap(({ result }) => result[name] ?? []))
  ) as [number, number];
}

export const GEO_BUCKET_AGGREGATIONS: Readonly<Record<string, AggregationReader>> = {
  geohash_grid: grid(geohashOf, 1, 5, 12),
  geotile_grid: grid(tileOf, 0, 7, 29),
  geo_distance(reader, level) {
    const field = distanceField(
      reader,
      () => [reader.string("field") ?? reader.missing("field"), reader.any("origin")],
    );
    const ranges = reader.array("ranges")?.map((item) =>
      readAll("ranges", item, (range) => {
        const from = range.number("from") ?? 0;
        const to = range.number("to");
        const key = range.string("key") ??
          [from || undefined, to].map((bound) => bound === undefined ? "*" : javaDouble(bound))
            .join("-");
        return { key, from, ...to !== undefined && { to } };
      })
    );
    const json = {
      field: field.name,
      ranges: ranges ?? [],
      keyed: reader.boolean("keyed") ?? false,
    };
    return over(
      field,
      readAll("range", json, (options) => RANGE_AGGREGATIONS.range!(options, level)),
    );
  },
};

export const GEO_METRIC_AGGREGATIONS: Readonly<Record<string, AggregationReader>> = {
  geo_centroid: (reader) =>
    ofCoordinates(reader, [({ lat }) => lat, ({ lon }) => lon], (lat, lon) => {
      const count = total(lat, "count");
      const location = { lat: total(lat, "sum") / count, lon: total(lon, "sum") / count };
      return count === 0 ? { count } : { location, count };
    }),
  geo_bounds(reader) {
    const mayWrap = reader.boolean("wrap_longitude") ?? true;
    const west = ({ lon }: GeoPoint) => lon < 0 ? lon : undefined;
    const east = ({ lon }: GeoPoint) => lon < 0 ? undefined : lon;
    return ofCoordinates(reader, [({ lat }) => lat, west, east], (lat, western, eastern) => {
      if (total(lat, "count") === 0) return {};
      const [bottom, top] = extremesOf(lat);
      const [least, most] = extremesOf([...western, ...eastern]);
      const across = [extremesOf(eastern)[0], extremesOf(western)[1]] as const;
      const wraps = mayWrap && across.every(Number.isFinite) &&
        360 - across[0] + across[1] < most - least;
      const [left, right] = wraps ? across : [least, most];
      return {
        bounds: { top_left: { lat: top, lon: left }, bottom_right: { lat: bottom, lon: right } },
      };
    });
  },
};
