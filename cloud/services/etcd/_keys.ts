/** etcd's keys as the source of a grid. They are read from one node, with or without a quorum. */
import { escapeBytes } from "../../../_internal/bytes/escape_bytes.ts";
import { unescapeBytes } from "../../../kv/internal.ts";
import type { KeyValue } from "../../../servers/etcd/client.ts";
import type { EtcdMember } from "../../../servers/etcd/mod.ts";
import { type Filter, type GridRow, type GridSource, valueOfBytes } from "../../console/grid.ts";

/** As the start or the end of a range, it stands for no limit. */
const OPEN = Uint8Array.of(0);

/** Returns the range of the keys that start with the last filter's value. */
function rangeOf(filters: readonly Filter[]): { key: Uint8Array; rangeEnd: Uint8Array } {
  const key = unescapeBytes(filters.at(-1)?.value ?? "");
  const last = key.findLastIndex((byte) => byte < 0xff);
  const rangeEnd = last < 0 ? OPEN : key.slice(0, last + 1).with(last, key[last]! + 1);
  return { key: key.length > 0 ? key : OPEN, rangeEnd };
}

function rowOf({ key, value, version, modRevision, lease }: KeyValue): GridRow {
  const cells = [key, valueOfBytes(value), version, modRevision, lease ? lease.toString(16) : ""];
  return { id: escapeBytes(key), cells };
}

export function keySource(member: EtcdMember): GridSource {
  const range = (request: object) => member.call("KV", "range", { ...request, serializable: true });
  const find = async (id: string): Promise<KeyValue | undefined> =>
    (await range({ key: unescapeBytes(id) })).kvs[0];
  return {
    name: "etcd",
    columns: [
      { name: "Key", operators: ["starts with"], isSortable: true, editable: "when new" },
      { name: "Value" },
      ...["Version", "Revision", "Lease"].map((name) => ({ name, editable: "never" as const })),
    ],
    async read({ filters, isDescending, offset, limit }) {
      const order = isDescending ? { sortOrder: "DESCEND" } : {};
      const request = { ...rangeOf(filters), ...order, limit: BigInt(offset + limit) };
      return (await range(request)).kvs.slice(offset).map(rowOf);
    },
    count: async (filters) => Number((await range({ ...rangeOf(filters), countOnly: true })).count),
    get: (id) => find(id).then((found) => found && rowOf(found)),
    delete: (id) => member.call("KV", "deleteRange", { key: unescapeBytes(id) }),
    async write(id, values) {
      const name = id ?? values.get("Key") ?? "";
      const old = await find(name);
      if (id === undefined && old) throw new Error(`There is a key ${name} already.`);
      const text = values.get("Value") ?? "";
      const isEscaped = old && typeof valueOfBytes(old.value) !== "string";
      const value = isEscaped ? unescapeBytes(text) : new TextEncoder().encode(text);
      await member.call("KV", "put", { key: unescapeBytes(name), value, lease: old?.lease ?? 0n });
    },
  };
}
