/** The part of DNS messages (RFC 1035) that a small authoritative server needs. */
import { isIP } from "node:net";
import { parseIp } from "./parse_ip.ts";

export const TYPES = { a: 1, aaaa: 28, srv: 33, opt: 41, any: 255 } as const;
export const CODES = { ok: 0, serverFailure: 2, noSuchName: 3, refused: 5 } as const;
const HEADER_BYTES = 12, MAX_NAME_BYTES = 255, CLASS_IN = 1;
/** What fits a datagram without EDNS, and with it on any path. */
const PLAIN_BYTES = 512, EDNS_BYTES = 1_232;

export interface Question {
  /** In lower case, without the final dot. */
  readonly name: string;
  readonly type: number;
  /** The largest datagram that the client takes. */
  readonly datagramBytes: number;
  readonly hasEdns: boolean;
  /** The query up to the end of its question. */
  readonly head: Uint8Array;
}

export interface DnsRecord {
  /** [default: that of the question] */
  readonly name?: string;
  readonly type: number;
  readonly data: readonly number[];
}

export interface Answer {
  readonly code: number;
  readonly records?: readonly DnsRecord[];
  readonly additional?: readonly DnsRecord[];
  /** [default: 1, since the replicas of a service come and go within seconds] */
  readonly ttlSeconds?: number;
}

function word(value: number): number[] {
  return [value >> 8, value & 0xff];
}

function nameBytes(name: string): number[] {
  return [
    ...name.split(".").flatMap((label) => [label.length, ...new TextEncoder().encode(label)]),
    0,
  ];
}

/** Returns the A or AAAA record of an IP address, and none for a host name. */
export function addressRecords(address: string): DnsRecord[] {
  const family = isIP(address), length = family === 4 ? 4 : 16;
  if (family === 0) return [];
  const value = parseIp(address)!;
  const data = Array.from(
    { length },
    (_, i) => Number(value >> BigInt(8 * (length - 1 - i)) & 0xffn),
  );
  return [{ type: family === 4 ? TYPES.a : TYPES.aaaa, data }];
}

/** RFC 2782. */
export function serviceRecord(target: string, port: number): DnsRecord {
  return { type: TYPES.srv, data: [...word(0), ...word(1), ...word(port), ...nameBytes(target)] };
}

/** Returns nothing for what is not a standard query with one question. */
export function readQuestion(query: Uint8Array): Question | undefined {
  const wordAt = (at: number) => query[at]! << 8 | query[at + 1]!;
  if (query.length < HEADER_BYTES || query[2]! & 0xf8 || wordAt(4) !== 1) return undefined;
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (
    ;
    query[at]! > 0 && query[at]! < 64 && at < HEADER_BYTES + MAX_NAME_BYTES;
    at += query[at]! + 1
  ) {
    labels.push(String.fromCharCode(...query.subarray(at + 1, at + 1 + query[at]!)));
  }
  const end = at + 5;
  if (query[at] !== 0 || end > query.length) return undefined;
  const hasEdns = wordAt(10) > 0 && query[end] === 0 && wordAt(end + 1) === TYPES.opt;
  return {
    name: labels.join(".").toLowerCase(),
    type: wordAt(at + 1),
    datagramBytes: hasEdns
      ? Math.min(Math.max(wordAt(end + 3), PLAIN_BYTES), EDNS_BYTES)
      : PLAIN_BYTES,
    hasEdns,
    head: query.subarray(0, end),
  };
}

/** Leaves out the records that don't fit, and marks the reply as truncated if an answer is among them. */
export function writeAnswer(
  { head, hasEdns }: Question,
  { code, records = [], additional = [], ttlSeconds = 1 }: Answer,
  maxBytes: number,
  isRecursive: boolean,
): Uint8Array {
  const opt = hasEdns ? [0, ...word(TYPES.opt), ...word(EDNS_BYTES), 0, 0, 0, 0, 0, 0] : [];
  const bytes = [...head];
  let count = 0;
  for (const { name, type, data } of [...records, ...additional]) {
    const owner = name === undefined ? [0xc0, HEADER_BYTES] : nameBytes(name);
    const record = [
      owner,
      word(type),
      word(CLASS_IN),
      0,
      0,
      word(ttlSeconds),
      word(data.length),
      data,
    ].flat();
    if (bytes.length + record.length + opt.length > maxBytes) break;
    bytes.push(...record);
    count++;
  }
  const answers = Math.min(count, records.length);
  const isAuthoritative = code === CODES.ok || code === CODES.noSuchName;
  const flags = 0x80 | (isAuthoritative ? 4 : 0) | (answers < records.length ? 2 : 0) |
    head[2]! & 1;
  const counts = [1, answers, 0, count - answers + Number(hasEdns)].flatMap(word);
  bytes.splice(2, HEADER_BYTES - 2, flags, (isRecursive ? 0x80 : 0) | code, ...counts);
  return Uint8Array.from([...bytes, ...opt]);
}
