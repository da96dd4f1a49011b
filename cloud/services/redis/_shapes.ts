/** The types of Redis that have elements: how the console reads them in pages, and changes them. */
import { RespErrorReply, type RespValue } from "../../../servers/redis/mod.ts";
import { decode } from "./_reply.ts";
import type { RedisSession } from "./_session.ts";

/** The elements on a page, about: a scan may give more. */
const PAGE_ELEMENTS = 100;
/** The positions that one step of a search looks at, and the most steps for a page. */
const SEARCH_COUNT = 1_000;
const MAX_SCAN_STEPS = 100;

/** An element, with what names it for a removal. */
export interface Row {
  readonly cells: string[];
  readonly id: string;
}

/** The page of a key that starts `at` a position, or at the beginning if that is empty. */
export interface PageRequest {
  readonly key: string;
  readonly at: string;
  /** A pattern, or a text that fields or members contain. */
  readonly find: string;
}

interface Page {
  readonly rows: Row[];
  /** The position of the next page, if there is one. */
  readonly next: string | undefined;
}

interface Shape {
  readonly heads: readonly string[];
  readonly addLabel: string;
  readonly inputs: readonly { name: string; label: string }[];
  /** The command that counts elements. */
  readonly count: string;
  /** What `find` applies to, if it can be searched. */
  readonly searched?: string;
  read(session: RedisSession, request: PageRequest): Promise<Page>;
  add(key: string, first: string, second: string): string[];
  /** The command that reads an element's second cell, if that can change while its ID stays. */
  get?(key: string, id: string): string[];
  /** Whether `add` replaces the second cell of an element that exists. */
  readonly isReplacing?: boolean;
  remove(key: string, id: string): string[][];
}

const LAST_ARRAY_INDEX = String(2n ** 64n - 2n);
/** One element more than a page tells where the next begins. */
const COUNT = String(PAGE_ELEMENTS + 1);

/** What a list's element is set to before it is removed: LREM takes values, not places. */
const REMOVED = `removed by the console ${crypto.randomUUID()}`;

function pairs(reply: RespValue): [string, string][] {
  const flat = (Array.isArray(reply) ? reply : []).flat().map(String);
  return Array.from({ length: flat.length / 2 }, (_, i) => [flat[2 * i]!, flat[2 * i + 1]!]);
}

function pairRows(reply: RespValue): Row[] {
  return pairs(reply).map((cells) => ({ cells, id: cells[0] }));
}

function memberRows(reply: RespValue): Row[] {
  return (reply as string[]).map((member) => ({ cells: [member], id: member }));
}

async function look(session: RedisSession, ...command: string[]): Promise<RespValue> {
  const [reply] = await session.look([command]);
  if (reply instanceof RespErrorReply) throw new Error(decode(reply.message));
  return reply!;
}

/**
 * Reads a page by a cursor. A search may end a page early, so that it does not hold up the server.
 */
async function scan(
  session: RedisSession,
  command: string,
  { key, at, find }: PageRequest,
  rowsOf: (reply: RespValue) => Row[],
): Promise<Page> {
  const pattern = /[*?[]/.test(find) ? find : `*${find.replaceAll("\\", "\\\\")}*`;
  const rows = new Map<string, Row>();
  let cursor = at || "0";
  for (let step = 0; step < MAX_SCAN_STEPS && rows.size < PAGE_ELEMENTS; step++) {
    const count = String(find === "" ? PAGE_ELEMENTS - rows.size : SEARCH_COUNT);
    const reply = await look(session, command, key, cursor, "MATCH", pattern, "COUNT", count);
    const [after, found] = reply as [string, RespValue];
    for (const row of rowsOf(found)) rows.set(row.id, row);
    cursor = after;
    if (cursor === "0") break;
  }
  return { rows: [...rows.values()], next: cursor === "0" ? undefined : cursor };
}

/** Makes a page of rows whose IDs are their positions. */
function pageOf(rows: Row[]): Page {
  return { rows: rows.slice(0, PAGE_ELEMENTS), next: rows[PAGE_ELEMENTS]?.id };
}

/** Returns the first index of a page, and that of the element after it. */
function indexesOf(at: string): [first: string, next: string] {
  return [at || "0", String(Number(at) + PAGE_ELEMENTS)];
}

export const SHAPES: Readonly<Record<string, Shape>> = {
  hash: {
    heads: ["Field", "Value"],
    addLabel: "Set",
    inputs: [{ name: "first", label: "Field" }, { name: "second", label: "Value" }],
    count: "HLEN",
    searched: "fields",
    read: (session, request) => scan(session, "HSCAN", request, pairRows),
    add: (key, field, value) => ["HSET", key, field, value],
    get: (key, field) => ["HGET", key, field],
    isReplacing: true,
    remove: (key, field) => [["HDEL", key, field]],
  },
  set: {
    heads: ["Member"],
    addLabel: "Add",
    inputs: [{ name: "first", label: "Member" }],
    count: "SCARD",
    searched: "members",
    read: (session, request) => scan(session, "SSCAN", request, memberRows),
    add: (key, member) => ["SADD", key, member],
    remove: (key, member) => [["SREM", key, member]],
  },
  zset: {
    heads: ["Member", "Score"],
    addLabel: "Set",
    inputs: [{ name: "first", label: "Member" }, { name: "second", label: "Score" }],
    count: "ZCARD",
    searched: "members",
    async read(session, request) {
      if (request.find !== "") return await scan(session, "ZSCAN", request, pairRows);

      const [first, next] = indexesOf(request.at);
      const page = pageOf(
        pairRows(await look(session, "ZRANGE", request.key, first, next, "WITHSCORES")),
      );
      return { ...page, next: page.next === undefined ? undefined : next };
    },
    add: (key, member, score) => ["ZADD", key, score, member],
    get: (key, member) => ["ZSCORE", key, member],
    isReplacing: true,
    remove: (key, member) => [["ZREM", key, member]],
  },
  list: {
    heads: ["Place", "Value"],
    addLabel: "Append",
    inputs: [{ name: "first", label: "Value" }],
    count: "LLEN",
    async read(session, { key, at }) {
      const values = await look(session, "LRANGE", key, ...indexesOf(at)) as string[];
      return pageOf(pairRows(values.map((value, index) => [Number(at) + index, value])));
    },
    add: (key, value) => ["RPUSH", key, value],
    get: (key, index) => ["LINDEX", key, index],
    remove: (key, index) => [["LSET", key, index, REMOVED], ["LREM", key, "1", REMOVED]],
  },
  array: {
    heads: ["Index", "Value"],
    addLabel: "Set",
    inputs: [{ name: "first", label: "Index" }, { name: "second", label: "Value" }],
    count: "ARCOUNT",
    read: async (session, { key, at }) =>
      pageOf(
        pairRows(await look(session, "ARSCAN", key, at || "0", LAST_ARRAY_INDEX, "LIMIT", COUNT)),
      ),
    add: (key, index, value) => ["ARSET", key, index, value],
    get: (key, index) => ["ARGET", key, index],
    isReplacing: true,
    remove: (key, index) => [["ARDEL", key, index]],
  },
  stream: {
    heads: ["Id", "Fields"],
    addLabel: "Append",
    inputs: [{ name: "first", label: "Field" }, { name: "second", label: "Value" }],
    count: "XLEN",
    async read(session, { key, at }) {
      const entries = await look(session, "XREVRANGE", key, at || "+", "-", "COUNT", COUNT);
      return pageOf((entries as [string, string[]][]).map(([id, fields]) => ({
        cells: [id, pairs(fields).map(([name, value]) => `${name}: ${value}`).join("\n")],
        id,
      })));
    },
    add: (key, field, value) => ["XADD", key, "*", field, value],
    remove: (key, id) => [["XDEL", key, id]],
  },
};
