/** Geo commands: positions as 52-bit interleaved hashes in the scores of a sorted set. */
import { type Caller, type CommandRow, ONE_KEY, TWO_KEYS } from "./caller.ts";
import { double, integer } from "./args.ts";
import { addScores, CH, NX, storeResult, XX } from "./zset.ts";
import { flag, OptionTable } from "./_options.ts";
import { parseDouble } from "../data/numbers.ts";
import { CommandError, SYNTAX_ERROR, ZSetValue } from "../data/values.ts";

const LATITUDE_MAX = 85.05112878;
const EARTH_RADIUS_M = 6372797.560856;
const RADIANS = Math.PI / 180;
/** The bits of a score for each axis. */
const AXIS_BITS = 26;
const ALPHABET = "0123456789bcdefghjkmnpqrstuvwxyz";

function interleave(latitude: number, longitude: number): number {
  let hash = 0;
  for (let i = 25; i >= 0; i--) {
    hash = hash * 4 + (Math.floor(longitude / 2 ** i) % 2) * 2 + Math.floor(latitude / 2 ** i) % 2;
  }
  return hash;
}

function encode(longitude: number, latitude: number, latitudeMax = LATITUDE_MAX): number {
  const y = Math.floor((latitude + latitudeMax) / (2 * latitudeMax) * 2 ** 26);
  const x = Math.floor((longitude + 180) / 360 * 2 ** 26);
  return interleave(Math.min(y, 2 ** 26 - 1), Math.min(x, 2 ** 26 - 1));
}

/** An area between two meridians and two parallels. */
interface Rectangle {
  west: number;
  east: number;
  south: number;
  north: number;
}

/** Returns the middle of a step of an axis from `-limit` to `limit`. Replies show the rounding of its edges. */
function middleOf(step: number, limit: number): number {
  const stepDegrees = 2 * limit / 2 ** AXIS_BITS;
  return ((step * stepDegrees - limit) + ((step + 1) * stepDegrees - limit)) / 2;
}

function decode(hash: number): [number, number] {
  let x = 0;
  let y = 0;
  // Halves of 26 bits: bit operations are much cheaper than divisions.
  for (let half = Math.floor(hash / 2 ** 26), n = 0; n < 2; n++, half = hash % 2 ** 26) {
    for (let i = 24; i >= 0; i -= 2) {
      x = x * 2 + (half >>> (i + 1) & 1);
      y = y * 2 + (half >>> i & 1);
    }
  }
  return [middleOf(x, 180), middleOf(y, LATITUDE_MAX)];
}

function radiansBetween(fromDegrees: number, toDegrees: number): number {
  return Math.abs(toDegrees * RADIANS - fromDegrees * RADIANS);
}

/** Returns a multiple of the haversine of an angle. STOREDIST shows the order of the multiplications. */
function haversine(angle: number, factor = 1): number {
  const halfChord = Math.sin(angle / 2);
  return factor * halfChord * halfChord;
}

function inverseHaversine(value: number): number {
  return 2 * Math.asin(Math.sqrt(value));
}

/** Metres between two positions along a great circle. A meridian is such a circle already. */
function distance(lon1: number, lat1: number, lon2: number, lat2: number): number {
  const rise = radiansBetween(lat1, lat2);
  const sweep = radiansBetween(lon1, lon2);
  const narrowing = Math.cos(lat1 * RADIANS) * Math.cos(lat2 * RADIANS);
  const arc = sweep > 0 ? inverseHaversine(haversine(rise) + haversine(sweep, narrowing)) : rise;
  return arc * EARTH_RADIUS_M;
}

function position(longitudeText: string, latitudeText: string): [number, number] {
  const longitude = double(longitudeText);
  const latitude = double(latitudeText);
  if (
    !(longitude >= -180 && longitude <= 180 && latitude >= -LATITUDE_MAX &&
      latitude <= LATITUDE_MAX)
  ) {
    throw new CommandError(
      `ERR invalid longitude,latitude pair ${longitude.toFixed(6)},${latitude.toFixed(6)}`,
    );
  }
  return [longitude, latitude];
}

const UNITS = new Map([["m", 1], ["km", 1000], ["ft", 0.3048], ["mi", 1609.34]]);

function unit(text: string): number {
  const metres = UNITS.get(text.toLowerCase());
  if (metres === undefined) {
    throw new CommandError("ERR unsupported unit provided. please use M, KM, FT, MI");
  }
  return metres;
}

/** The options of GEOADD, each as its bit among those of ZADD. */
const ADD_OPTIONS = new OptionTable<{ ch: number; nx: number; xx: number }>({
  ch: flag("ch", CH),
  nx: flag("nx", NX),
  xx: flag("xx", XX),
});

/** Reads one or more of `longitude latitude member`. */
function readPlaces(words: string[]): { member: string; score: number }[] {
  const length = words.length / 3;
  if (length === 0 || !Number.isInteger(length)) throw SYNTAX_ERROR;
  return Array.from({ length }, (_, i) => ({
    score: encode(...position(words[3 * i]!, words[3 * i + 1]!)),
    member: words[3 * i + 2]!,
  }));
}

function geoadd(client: Caller, args: string[]): void {
  const options = { ch: 0, nx: 0, xx: 0 };
  const end = ADD_OPTIONS.readLeading(client, args, 2, options);
  const { ch, nx, xx } = options;
  if (nx && xx) throw SYNTAX_ERROR;
  const places = readPlaces(args.slice(end));

  const scores = places.map(({ score }) => score);
  client.int(addScores(client, args[1]!, scores, (i) => places[i]!.member, ch | nx | xx));

  const pairs = places.flatMap(({ member, score }) => [String(score), member]);
  client.engine.running.rewritten = [["ZADD", ...args.slice(1, end), ...pairs]];
}

/** Returns the standard geohash of a score: its first 50 bits as ten digits of base 32, and a zero. */
function geohashOf(score: number): string {
  const hash = encode(...decode(score), 90);
  const digits = Math.floor(hash / 4).toString(32).padStart(10, "0") + "0";
  return Array.from(digits, (digit) => ALPHABET[parseInt(digit, 32)]).join("");
}

function geohash(client: Caller, args: string[]): void {
  const zset = client.db.readZSet(args[1]!);
  client.array(args.length - 2);
  for (const member of args.slice(2)) {
    const score = zset?.score(member);
    client.bulkOrNull(score === undefined ? undefined : geohashOf(score));
  }
}

/** A coordinate: before Redis 8 with 17 decimals, without trailing zeros. */
function coordinate(client: Caller, value: number): void {
  if (client.resp === 3 || client.engine.has("8.0")) return client.double(value);
  const text = value.toFixed(17);
  client.bulk(text.includes(".") ? text.replace(/0+$/, "").replace(/\.$/, "") : text);
}

function geopos(client: Caller, args: string[]): void {
  const zset = client.db.readZSet(args[1]!);
  client.array(args.length - 2);
  for (const member of args.slice(2)) {
    const score = zset?.score(member);
    if (score === undefined) {
      client.nullArray();
      continue;
    }
    const [longitude, latitude] = decode(score);
    client.array(2);
    coordinate(client, longitude);
    coordinate(client, latitude);
  }
}

function geodist(client: Caller, args: string[]): void {
  const metres = args.length === 5 ? unit(args[4]!) : 1;
  if (args.length > 5) throw SYNTAX_ERROR;
  const zset = client.db.readZSet(args[1]!);
  const a = zset?.score(args[2]!);
  const b = zset?.score(args[3]!);
  if (a === undefined || b === undefined) return client.null();
  client.bulk((distance(...decode(a), ...decode(b)) / metres).toFixed(4));
}

interface Shape {
  longitude: number;
  latitude: number;
  radius: number | undefined;
  width: number;
  height: number;
}

/** Metres from the centre when a position is inside, else undefined. */
function inside(shape: Shape, longitude: number, latitude: number): number | undefined {
  const away = distance(shape.longitude, shape.latitude, longitude, latitude);
  if (shape.radius !== undefined) return away <= shape.radius ? away : undefined;
  if (radiansBetween(latitude, shape.latitude) * EARTH_RADIUS_M > shape.height / 2) {
    return undefined;
  }
  if (distance(longitude, latitude, shape.longitude, latitude) > shape.width / 2) return undefined;
  return away;
}

/** The most cells that a search reads. More would fit a shape better, but each costs a look-up. */
const MAX_CELLS = 12;

/** A rectangle around a shape. Its longitudes may pass ±180. */
function boundsOf({ longitude, latitude, radius, width, height }: Shape): Rectangle {
  // A metre to spare covers rounding, and that a position stands for the middle of its cell.
  const angleOf = (metres: number): number => Math.min(Math.PI, (metres + 1) / EARTH_RADIUS_M);
  const rise = angleOf(radius ?? height / 2) / RADIANS;
  const south = Math.max(-LATITUDE_MAX, latitude - rise);
  const north = Math.min(LATITUDE_MAX, latitude + rise);

  // The haversine formula, solved for the longitude where the meridians are closest.
  const narrowing = Math.cos(Math.max(-south, north) * RADIANS);
  const sine = Math.sin(angleOf(radius ?? width / 2) / 2) / narrowing;
  const reach = 2 * Math.asin(Math.min(1, sine)) / RADIANS;
  return { west: longitude - reach, east: longitude + reach, south, north };
}

/** Returns the scores of the cells that cover a rectangle, as ascending ranges `[from, to)`. */
function scoreRangesOf({ west, east, south, north }: Rectangle): [from: number, to: number][] {
  // From the finest grid to coarser ones, until few cells are enough.
  for (let side = 2 ** AXIS_BITS;; side /= 2) {
    const columnOf = (longitude: number): number => Math.floor((longitude + 180) / 360 * side);
    const rowOf = (latitude: number): number =>
      Math.min(side - 1, Math.floor((latitude + LATITUDE_MAX) / (2 * LATITUDE_MAX) * side));
    const columns = Math.min(side, columnOf(east) - columnOf(west) + 1);
    const rows = rowOf(north) - rowOf(south) + 1;
    if (columns * rows > MAX_CELLS) continue;

    const hashes = Array.from({ length: columns * rows }, (_, i) => {
      const column = (columnOf(west) + i % columns + side) % side;
      return interleave(rowOf(south) + Math.floor(i / columns), column);
    });
    const scoresPerCell = (2 ** AXIS_BITS / side) ** 2;
    return hashes.sort((a, b) => a - b)
      .map((hash) => [hash * scoresPerCell, (hash + 1) * scoresPerCell]);
  }
}

/** A member inside a shape. */
interface Hit {
  member: string;
  score: number;
  metres: number;
}

/** Returns the members inside a shape in the order of their scores, up to a number of them. */
function membersIn(zset: ZSetValue, shape: Shape, limit: number): Hit[] {
  const { order } = zset;
  const hits: Hit[] = [];
  for (const [from, to] of scoreRangesOf(boundsOf(shape))) {
    const first = order.countWhile((score) => score < from);
    const last = order.countWhile((score) => score < to) - 1;
    // A walk cannot be stopped, so each takes no more members than are still wanted.
    for (let start = first; start <= last && hits.length < limit;) {
      const stop = Math.min(last, start + limit - hits.length - 1);
      order.forRange(start, stop, false, (member, score) => {
        const metres = inside(shape, ...decode(score));
        if (metres !== undefined) hits.push({ member, score, metres });
      });
      start = stop + 1;
    }
    if (hits.length === limit) break;
  }
  return hits;
}

/** The arguments of a search. */
interface Query {
  /** The set that is searched, if it exists. */
  readonly zset: ZSetValue | undefined;
  origin?: { clause: string; longitude: number; latitude: number };
  area?: { clause: string; radius?: number; width: number; height: number; unitMetres: number };
  /** 1 for the nearest first, -1 for the farthest first. */
  direction?: number;
  count?: number;
  /** The options without operands that were given, in lower case. */
  readonly flags: Set<string>;
  target?: string;
}

/** An option: the number of its operands, and what it does with them. */
type Clause = readonly [operandCount: number, apply: (query: Query, ...operands: string[]) => void];

/** Sets the origin or the area. A clause may be repeated, but not mixed with its alternative. */
function choose<Part extends "origin" | "area">(
  query: Query,
  part: Part,
  clause: string,
  read: () => Omit<NonNullable<Query[Part]>, "clause">,
): void {
  if ((query[part]?.clause ?? clause) !== clause) throw SYNTAX_ERROR;
  query[part] = { clause, ...read() } as Query[Part];
}

function fromPosition(query: Query, longitudeText: string, latitudeText: string): void {
  choose(query, "origin", "fromlonlat", () => {
    const [longitude, latitude] = position(longitudeText, latitudeText);
    return { longitude, latitude };
  });
}

function fromMember(query: Query, member: string): void {
  choose(query, "origin", "frommember", () => {
    // Without a set, nothing is found wherever the search starts.
    const score = query.zset === undefined ? 0 : query.zset.score(member);
    if (score === undefined) throw new CommandError("ERR could not decode requested zset member");
    const [longitude, latitude] = decode(score);
    return { longitude, latitude };
  });
}

function lengthOf(text: string, name: string): number {
  const length = parseDouble(text);
  if (length === undefined) throw new CommandError(`ERR need numeric ${name}`);
  return length;
}

function byRadius(query: Query, radiusText: string, unitText: string): void {
  choose(query, "area", "byradius", () => {
    const radius = lengthOf(radiusText, "radius");
    if (radius < 0) throw new CommandError("ERR radius cannot be negative");
    const unitMetres = unit(unitText);
    return { radius: radius * unitMetres, width: 0, height: 0, unitMetres };
  });
}

function byBox(query: Query, widthText: string, heightText: string, unitText: string): void {
  choose(query, "area", "bybox", () => {
    const width = lengthOf(widthText, "width");
    const height = lengthOf(heightText, "height");
    if (width < 0 || height < 0) throw new CommandError("ERR height or width cannot be negative");
    const unitMetres = unit(unitText);
    return { width: width * unitMetres, height: height * unitMetres, unitMetres };
  });
}

function limitTo(query: Query, text: string): void {
  query.count = integer(text);
  if (query.count <= 0) throw new CommandError("ERR COUNT must be > 0");
}

function storeAt(query: Query, target: string, storesDistances: boolean): void {
  query.target = target;
  if (storesDistances) query.flags.add("storedist");
  else query.flags.delete("storedist");
}

function flagClause(name: string): [string, Clause] {
  return [name, [0, (query) => query.flags.add(name)]];
}

/** The options that add a detail to each member of the reply. */
const DETAILS = ["withdist", "withhash", "withcoord"];

const COMMON_CLAUSES = new Map<string, Clause>([
  ...DETAILS.map(flagClause),
  flagClause("any"),
  ["asc", [0, (query) => query.direction = 1]],
  ["desc", [0, (query) => query.direction = -1]],
  ["count", [1, limitTo]],
]);
const RADIUS_CLAUSES = new Map<string, Clause>([
  ...COMMON_CLAUSES,
  ["store", [1, (query, target) => storeAt(query, target, false)]],
  ["storedist", [1, (query, target) => storeAt(query, target, true)]],
]);
const SEARCH_CLAUSES = new Map<string, Clause>([
  ...COMMON_CLAUSES,
  ["frommember", [1, fromMember]],
  ["fromlonlat", [2, fromPosition]],
  ["byradius", [2, byRadius]],
  ["bybox", [3, byBox]],
]);
const SEARCH_STORE_CLAUSES = new Map<string, Clause>([...SEARCH_CLAUSES, flagClause("storedist")]);

function newQuery(client: Caller, key: string): Query {
  return { zset: client.db.readZSet(key), flags: new Set() };
}

function readClauses(query: Query, clauses: ReadonlyMap<string, Clause>, words: string[]): void {
  for (let at = 0; at < words.length;) {
    const clause = clauses.get(words[at++]!.toLowerCase());
    if (clause === undefined || at + clause[0] > words.length) throw SYNTAX_ERROR;
    const [operandCount, apply] = clause;
    apply(query, ...words.slice(at, at + operandCount));
    at += operandCount;
  }
}

/** Refuses details where the result is stored. `subject` names the command in the reply. */
function refuseDetails({ target, flags }: Query, subject: string): void {
  if (target === undefined || !DETAILS.some((name) => flags.has(name))) return;
  throw new CommandError(
    `ERR ${subject} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`,
  );
}

/** Returns the result of a complete query, in order. */
function hitsOf({ zset, origin, area, direction, count, flags }: Query): Hit[] {
  const takesAny = flags.has("any");
  if (takesAny && count === undefined) {
    throw new CommandError("ERR the ANY argument requires COUNT argument");
  }
  if (zset === undefined) return [];

  const shape = { radius: undefined, ...origin!, ...area! };
  const hits = membersIn(zset, shape, takesAny ? count! : Infinity);
  // COUNT without ANY asks for the nearest.
  const sign = direction ?? (count === undefined || takesAny ? 0 : 1);
  if (sign !== 0) hits.sort((a, b) => sign * (a.metres - b.metres));
  return hits.slice(0, count);
}

function replyHits(client: Caller, { flags, area }: Query, hits: readonly Hit[]): void {
  const detailCount = DETAILS.filter((name) => flags.has(name)).length;
  client.array(hits.length);
  for (const { member, score, metres } of hits) {
    if (detailCount > 0) client.array(1 + detailCount);
    client.bulk(member);
    if (flags.has("withdist")) client.bulk((metres / area!.unitMetres).toFixed(4));
    if (flags.has("withhash")) client.int(Math.trunc(score));
    if (flags.has("withcoord")) {
      client.array(2);
      for (const degrees of decode(score)) coordinate(client, degrees);
    }
  }
}

/** Runs a query, and replies with its result or stores it with an event. */
function answer(client: Caller, query: Query, event: string): void {
  const { target, flags, area } = query;
  const hits = hitsOf(query);
  if (target === undefined) return replyHits(client, query, hits);

  const result = new ZSetValue(hits.length);
  for (const { member, score, metres } of hits) {
    result.set(member, flags.has("storedist") ? metres / area!.unitMetres : score);
  }
  storeResult(client, target, result, event);
}

/** GEOSEARCH, and with a target GEOSEARCHSTORE. `words` begins with the key that is searched. */
function geosearch(client: Caller, name: string, words: string[], target?: string): void {
  const query = newQuery(client, words[0]!);
  if (target !== undefined) query.target = target;
  readClauses(query, target === undefined ? SEARCH_CLAUSES : SEARCH_STORE_CLAUSES, words.slice(1));

  refuseDetails(query, "GEOSEARCHSTORE");
  if (query.origin === undefined || query.area === undefined) {
    const choice = query.origin ? "BYRADIUS and BYBOX" : "FROMMEMBER or FROMLONLAT";
    throw new CommandError(`ERR exactly one of ${choice} can be specified for ${name}`);
  }
  answer(client, query, "geosearchstore");
}

/** Returns a command of the GEORADIUS family, in which the origin and the radius have no keywords. */
function georadius(
  originClause: "fromlonlat" | "frommember",
  clauses: ReadonlyMap<string, Clause>,
): (client: Caller, args: string[]) => void {
  const [operandCount, readOrigin] = SEARCH_CLAUSES.get(originClause)!;
  return (client, args) => {
    const query = newQuery(client, args[1]!);
    const [radius, unitText, ...options] = args.slice(2 + operandCount);
    readOrigin(query, ...args.slice(2, 2 + operandCount));
    byRadius(query, radius!, unitText!);
    readClauses(query, clauses, options);

    refuseDetails(query, "STORE option in GEORADIUS");
    answer(client, query, "georadiusstore");
  };
}

function radiusKeys(args: string[]): number[] {
  const positions = [1];
  for (let i = 5; i < args.length - 1; i++) {
    if (/^store(?:dist)?$/i.test(args[i]!)) positions[1] = ++i;
  }
  return positions;
}

/** The table. */
export const GEO_COMMANDS: readonly CommandRow[] = [
  ["geoadd", -5, "wm", ONE_KEY, geoadd, "Adds positions to a geo set"],
  ["geohash", -2, "r", ONE_KEY, geohash, "Geohash texts of members"],
  ["geopos", -2, "r", ONE_KEY, geopos, "Positions of members"],
  ["geodist", -4, "r", ONE_KEY, geodist, "Distance between two members"],
  [
    "geosearch",
    -7,
    "r",
    ONE_KEY,
    (c, a) => geosearch(c, a[0]!, a.slice(1)),
    "Members in a circle or a box",
  ],
  [
    "geosearchstore",
    -8,
    "wm",
    TWO_KEYS,
    (c, a) => geosearch(c, a[0]!, a.slice(2), a[1]),
    "Stores the members in a circle or a box",
  ],
  [
    "georadius",
    -6,
    "wmk",
    ONE_KEY,
    georadius("fromlonlat", RADIUS_CLAUSES),
    "Members in a circle (old name)",
    radiusKeys,
  ],
  [
    "georadius_ro",
    -6,
    "r",
    ONE_KEY,
    georadius("fromlonlat", COMMON_CLAUSES),
    "Members in a circle, without storing",
  ],
  [
    "georadiusbymember",
    -5,
    "wmk",
    ONE_KEY,
    georadius("frommember", RADIUS_CLAUSES),
    "Members around a member (old name)",
    radiusKeys,
  ],
  [
    "georadiusbymember_ro",
    -5,
    "r",
    ONE_KEY,
    georadius("frommember", COMMON_CLAUSES),
    "Members around a member, without storing",
  ],
];
