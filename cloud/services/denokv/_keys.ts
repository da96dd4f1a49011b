/** A Deno KV database as the source of a grid. Keys are FoundationDB's tuples, and are written as JSON arrays. */
import { Buffer } from "node:buffer";
import { inspect, isDeepStrictEqual } from "node:util";
import { deserialize, serialize } from "node:v8";
import {
  clientKey,
  decodeKey,
  encodeKey,
  storedKey,
} from "../../../servers/kv_connect/internal.ts";
import { databasePrefix } from "../../../servers/kv_connect/mod.ts";
import type { ShardedClient } from "../../../servers/denokv/mod.ts";
import type { Filter, GridRow, GridSource } from "../../console/grid.ts";
import { parseTypedJson } from "../../console/typed_json.ts";

/** The first byte of a stored value. */
const [V8_VALUE, U64_VALUE] = [1, 2];

/** Returns a key as it is written in JavaScript. */
export function formatKey(key: Uint8Array): string {
  const parts = decodeKey(clientKey(key, 0)).map((part) => {
    if (part instanceof Uint8Array) return `Uint8Array.of(${part})`;
    return typeof part === "string" ? JSON.stringify(part) : inspect(part);
  });
  return `[${parts.join(", ")}]`;
}

/** Reads a JSON array of strings, numbers and booleans. Other text is a key of one string. */
export function parseKey(text: string): Uint8Array {
  const parts = text.trimStart().startsWith("[") ? parseTypedJson(text) as string[] : [text];
  if (parts.every((part) => /^(?:string|number|boolean)$/.test(typeof part))) {
    return storedKey(new Uint8Array(0), encodeKey(parts));
  }
  throw new Error("Write a key as a JSON array of strings, numbers and booleans.");
}

/** A value that JSON can hold is shown and edited as JSON. */
function describeValue(stored: Uint8Array): { shown: unknown; isFixed: boolean } {
  const data = Buffer.from(stored.subarray(1));
  if (stored[0] === U64_VALUE) return { shown: `KvU64 ${data.readBigUInt64LE()}`, isFixed: true };
  if (stored[0] !== V8_VALUE) return { shown: data, isFixed: true };
  let value: unknown = data;
  try {
    value = deserialize(data);
    const shown = JSON.stringify(value);
    if (isDeepStrictEqual(JSON.parse(shown), value)) return { shown, isFixed: false };
  } catch {
    // It has a BigInt or a cycle, or comes from a newer V8.
  }
  return { shown: inspect(value, { depth: 8 }), isFixed: true };
}

export function keySource(client: ShardedClient, database: string): GridSource {
  const base = databasePrefix(database);
  const stored = (key: Uint8Array): Uint8Array => Buffer.concat([base, key]);
  const rangeOf = (filters: readonly Filter[]) => ({
    prefix: filters.length > 0 ? stored(parseKey(filters.at(-1)!.value)) : base,
  });
  const get = async (id: string): Promise<GridRow | undefined> => {
    const key = Uint8Array.fromHex(id);
    const value = await client.get(stored(key));
    if (value === undefined) return undefined;
    const { shown, isFixed } = describeValue(value);
    return { id, isFixed, cells: [formatKey(key), shown] };
  };
  return {
    name: database || "Deno KV",
    columns: [
      {
        name: "Key",
        type: '["users", 1]',
        operators: ["starts with"],
        isSortable: true,
        editable: "when new",
      },
      { name: "Value", type: "JSON" },
    ],
    async read({ filters, isDescending, offset, limit }) {
      const rows = [];
      let skipped = 0;
      for await (
        const key of client.keys({
          ...rangeOf(filters),
          reverse: isDescending,
          limit: offset + limit,
        })
      ) {
        if (skipped++ >= offset) rows.push(get(key.subarray(base.length).toHex()));
      }
      return (await Promise.all(rows)).filter((row) => row !== undefined);
    },
    async count(filters) {
      let count = 0;
      for await (const _ of client.keys(rangeOf(filters))) count++;
      return count;
    },
    get,
    delete: (id) => client.delete(stored(Uint8Array.fromHex(id))),
    async write(id, values) {
      const key = id === undefined ? parseKey(values.get("Key") ?? "[]") : Uint8Array.fromHex(id);
      if (key.length === 0) throw new Error("A key needs at least one part.");
      if (id === undefined && await get(key.toHex())) {
        throw new Error(`There is a key ${formatKey(key)} already.`);
      }
      const value = serialize(parseTypedJson(values.get("Value") ?? "null"));
      await client.replaceValue(stored(key), Buffer.concat([Buffer.of(V8_VALUE), value]));
    },
  };
}
