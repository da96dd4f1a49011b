/** Reads the text of values into the forms that `pg` 8 gives by default. */
import { Buffer } from "node:buffer";
import { plainReader } from "../../wire/plain_readers.ts";
import { readArrayText } from "../../wire/array_text.ts";
import { readInterval } from "../../wire/interval_text.ts";
import { READERS } from "../../wire/readers.ts";
import { PgInterval } from "./_interval.ts";

type Parser = (text: string) => unknown;

const BYTEA = 17;
const HAS_ZONE = /:.*[+-]\d/;

/** A date or a timestamp without a zone is in the process's own time zone. */
function parseMoment(text: string): unknown {
  const withClock = text.includes(":") ? text : text.replace(/^\d+-\d\d-\d\d/, "$& 00:00:00");
  const utc = READERS.timestamp!.text(withClock);
  if (!(utc instanceof Date) || HAS_ZONE.test(text)) return utc;

  // The constructor would take the years 0 to 99 for 1900 to 1999. No clock is changed at noon.
  const local = new Date(2000, 0, 1, 12);
  local.setFullYear(utc.getUTCFullYear(), utc.getUTCMonth(), utc.getUTCDate());
  local.setHours(
    utc.getUTCHours(),
    utc.getUTCMinutes(),
    utc.getUTCSeconds(),
    utc.getUTCMilliseconds(),
  );
  return local;
}

function parseBytes(text: string): Buffer {
  return Buffer.from((plainReader(BYTEA, "string")!.text(text) as Uint8Array).buffer);
}

/** Reads a point, `(1,2)`, or a circle, `<(1,2),3>`. */
function parseShape(text: string): unknown {
  const [x, y, radius] = text.replaceAll(/[<()>]/g, "").split(",").map(Number);
  return radius === undefined ? { x, y } : { x, y, radius };
}

/** The OIDs of a type and of its array type. If either is missing, `pg` leaves it as text. */
const TYPES: Readonly<Record<string, { oid?: number; array?: number; parse: Parser }>> = {
  bool: { oid: 16, array: 1000, parse: (text) => text === "t" },
  bytea: { oid: BYTEA, array: 1001, parse: parseBytes },
  int2: { oid: 21, array: 1005, parse: Number },
  int4: { oid: 23, array: 1007, parse: Number },
  oid: { oid: 26, array: 1028, parse: Number },
  float4: { oid: 700, array: 1021, parse: Number },
  float8: { oid: 701, array: 1022, parse: Number },
  json: { oid: 114, array: 199, parse: (text) => JSON.parse(text) },
  jsonb: { oid: 3802, array: 3807, parse: (text) => JSON.parse(text) },
  date: { oid: 1082, array: 1182, parse: parseMoment },
  timestamp: { oid: 1114, array: 1115, parse: parseMoment },
  timestamptz: { oid: 1184, array: 1185, parse: parseMoment },
  interval: { oid: 1186, array: 1187, parse: (text) => new PgInterval(readInterval(text)) },
  point: { oid: 600, array: 1017, parse: parseShape },
  circle: { oid: 718, parse: parseShape },
  numeric: { array: 1231, parse: Number },
  bpchar: { array: 1014, parse: String },
  cidr: { array: 651, parse: String },
  inet: { array: 1041, parse: String },
  int8: { array: 1016, parse: String },
  macaddr: { array: 1040, parse: String },
  money: { array: 791, parse: String },
  numrange: { array: 3907, parse: String },
  regproc: { array: 1008, parse: String },
  text: { array: 1009, parse: String },
  time: { array: 1183, parse: String },
  timetz: { array: 1270, parse: String },
  uuid: { array: 2951, parse: String },
  varchar: { array: 1015, parse: String },
};

/** Returns the parser of a type's text. */
export function defaultParser(type: number): Parser {
  for (const { oid, array, parse } of Object.values(TYPES)) {
    if (type === oid) return parse;
    if (type === array) return (text) => readArrayText(text, ",", parse);
  }
  return String;
}
