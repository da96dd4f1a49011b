/**
 * Points on the earth. A point's term is 16 hexadecimal digits: its latitude and then its longitude, each
 * rounded down to 32 bits as Lucene does, and shifted so that terms sort by latitude.
 */
import { isContainer, JsonNumber } from "../_exact_json.ts";

export interface GeoPoint {
  readonly lat: number;
  readonly lon: number;
}

/** The mean radius, as Lucene has it. */
export const EARTH_RADIUS_METERS = 6_371_008.7714;
const BASE_32 = "0123456789bcdefghjkmnpqrstuvwxyz";
const WELL_KNOWN_TEXT = /^\s*POINT\s*\(\s*(\S+)\s+([^\s)]+)(?:\s+[^\s)]+)?\s*\)\s*$/i;
const RADIANS = Math.PI / 180;
const HALF = 2 ** 31;

function degreesOf(value: unknown): number {
  const isText = typeof value === "string" && value.trim() !== "";
  return isText || typeof value === "number" || value instanceof JsonNumber ? Number(value) : NaN;
}

/** Returns the south-western corner of a geohash's cell, and its size. */
export function geohashCell(
  hash: string,
): (GeoPoint & { height: number; width: number }) | undefined {
  if (!/^[0-9b-hjkmnp-z]{1,12}$/.test(hash)) return undefined;
  const cell = { lat: -90, lon: -180, height: 180, width: 360 };
  for (let bit = 0; bit < 5 * hash.length; bit++) {
    const isSet = BASE_32.indexOf(hash[Math.floor(bit / 5)]!) >> 4 - bit % 5 & 1;
    const [start, size] = bit % 2 === 0 ? ["lon", "width"] as const : ["lat", "height"] as const;
    cell[size] /= 2;
    cell[start] += isSet * cell[size];
  }
  return cell;
}

export function geohashOf({ lat, lon }: GeoPoint, length: number): string {
  const axes = [cellOf(lon, 180), cellOf(lat, 90)];
  let hash = "";
  for (let bit = 0, digit = 0; bit < 5 * length; bit++) {
    digit = (digit << 1 | axes[bit % 2]! >>> 31 - (bit >> 1) & 1) & 31;
    if (bit % 5 === 4) hash += BASE_32[digit];
  }
  return hash;
}

function coordinatesOf(value: unknown): unknown[] {
  if (Array.isArray(value)) return value.length <= 3 ? [value[1], value[0]] : [];
  if (typeof value === "string") {
    const [, lon, lat] = WELL_KNOWN_TEXT.exec(value) ?? [];
    if (lon !== undefined) return [lat, lon];
    const cell = geohashCell(value);
    return cell ? [cell.lat, cell.lon] : value.split(",");
  }
  if (!isContainer(value)) return [];
  const { lat, lon, geohash, type, coordinates } = value as Record<string, unknown>;
  if (typeof geohash === "string") return coordinatesOf(geohash);
  if (Object.keys(value).length !== 2) return [];
  return /^point$/i.test(`${type}`) && Array.isArray(coordinates)
    ? coordinatesOf(coordinates)
    : [lat, lon];
}

/** Reads `{ lat, lon }`, `"lat,lon"`, `[lon, lat]`, a geohash, `POINT (lon lat)` or GeoJSON. */
export function parsePoint(value: unknown): GeoPoint | undefined {
  const [lat = NaN, lon = NaN] = coordinatesOf(value).map(degreesOf);
  return Math.abs(lat) <= 90 && Math.abs(lon) <= 180 ? { lat, lon } : undefined;
}

/** Tells `[lon, lat]` from a list of points. */
export function isCoordinates(list: readonly unknown[]): boolean {
  return typeof list[0] === "number" || list[0] instanceof JsonNumber;
}

/** Returns the points of a value that is one, or a list of them, as they are written. */
export function listOfPoints(value: unknown): unknown[] {
  return Array.isArray(value) && !isCoordinates(value) ? value : [value];
}

function cellOf(degrees: number, most: number): number {
  return Math.max(0, Math.min(2 * HALF - 1, Math.floor(degrees / (most / HALF)) + HALF));
}

export function pointTerm({ lat, lon }: GeoPoint): string {
  return [cellOf(lat, 90), cellOf(lon, 180)].map((cell) => cell.toString(16).padStart(8, "0"))
    .join("");
}

export function termPoint(term: string): GeoPoint {
  return {
    lat: (parseInt(term.slice(0, 8), 16) - HALF) * (90 / HALF),
    lon: (parseInt(term.slice(8), 16) - HALF) * (180 / HALF),
  };
}

/** The distance along a great circle, by the haversine formula. */
export function arcMeters(a: GeoPoint, b: GeoPoint): number {
  const haversine = (degrees: number): number => Math.sin(degrees * RADIANS / 2) ** 2;
  const chord = haversine(a.lat - b.lat) +
    Math.cos(a.lat * RADIANS) * Math.cos(b.lat * RADIANS) * haversine(a.lon - b.lon);
  return 2 * EARTH_RADIUS_METERS * Math.asin(Math.min(1, Math.sqrt(chord)));
}

/** The distance on a flat map, which is good for points that are close together. */
export function planeMeters(a: GeoPoint, b: GeoPoint): number {
  const east = (b.lon - a.lon) * Math.cos((a.lat + b.lat) / 2 * RADIANS);
  return Math.hypot(east, b.lat - a.lat) * RADIANS * EARTH_RADIUS_METERS;
}
