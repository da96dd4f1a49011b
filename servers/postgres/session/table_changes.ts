// Which tables and how many rows differ between two clusters, such as a backup and its origin. Tables are matched
// by name, and rows by their primary key. Leaves whose pages have the same checksum on both sides are not read,
// so the cost follows the changes more than the size.
import { turnIfDue } from "../../../_internal/event_loop.ts";
import type { Catalog } from "../catalog/catalog.ts";
import type { Table } from "../catalog/objects.ts";
import type { Tree } from "../storage/btree.ts";
import type { Item, Tuple } from "../storage/items.ts";
import { digestOf } from "../storage/large_value.ts";
import { cellsOf } from "../storage/lazy_row.ts";
import { isLeafPage, type Node, readPage } from "../storage/node.ts";
import { ValueWriter } from "../storage/value_codec.ts";
import { heapOf, treeOf } from "../storage/versions.ts";
import type { Value } from "../types/mod.ts";
import type { Cluster } from "./cluster.ts";
import type { TableChange } from "../table_change.ts";

interface TableState extends Pick<TableChange, "database" | "schema" | "table"> {
  readonly outline: string;
  /** The columns of the primary key, if it has one. */
  readonly key: readonly number[] | undefined;
  readonly rows: Tree<Item>;
}

/** A hash of each row, and one of what identifies it. Both are sorted. */
interface Hashes {
  readonly rows: Float64Array;
  readonly keys: Float64Array;
}

type Counts = Pick<TableChange, "inserted" | "updated" | "deleted">;

function outlineOf(catalog: Catalog, table: Table): string {
  const columns = table.columns.filter(({ dropped }) => !dropped).map((column) => {
    const { name, type, typmod, notNull = false } = column;
    return [name, catalog.findType(type)?.name, typmod, notNull, column.default?.sql];
  });
  const parts = catalog.allChildren(table.oid).map(({ kind, name }) => `${kind} ${name}`);
  return JSON.stringify([columns, parts.sort()]);
}

function tablesOf({ databases }: Cluster): Map<string, TableState> {
  const tables = new Map<string, TableState>();
  for (const [databaseName, database] of databases) {
    const catalog = database.committedCatalog();
    for (const table of [...catalog.ofKind("table"), ...catalog.ofKind("materialized view")]) {
      if (catalog.isTemporary(table)) continue;
      const names = {
        database: databaseName,
        schema: catalog.find(table.schema)!.name,
        table: table.name,
      };
      const primary = catalog.children(table.oid, "constraint").find(({ type }) =>
        type === "primary"
      );
      tables.set(JSON.stringify(Object.values(names)), {
        ...names,
        outline: outlineOf(catalog, table),
        key: primary?.columns,
        rows: treeOf(database.forest, heapOf(table.oid)),
      });
    }
  }
  return tables;
}

/** The leaves of a tree. It reads only the inner pages, and leaves the cache as it is. */
async function leafNodes(tree: Tree<Item>): Promise<Node<Item>[]> {
  const leaves: Node<Item>[] = [];
  for (let pending = [tree], node; (node = pending.pop());) {
    const isUnread = node.loaded === undefined && !isLeafPage(node.page!);
    const children = isUnread ? readPage(node.page!).children : node.children;
    if (children === undefined) leaves.push(node);
    else pending.push(...children);
    await turnIfDue();
  }
  return leaves;
}

/** Returns the leaves of each side whose pages the other side lacks. */
function withoutShared(a: Node<Item>[], b: Node<Item>[]): [Node<Item>[], Node<Item>[]] {
  // A page holds the positions of its rows, so no tree has the same one twice.
  const signatureOf = ({ page }: Node<Item>) => page && page.sizeBytes * 2 ** 32 + page.checksum;
  const lackedBy = (other: Node<Item>[]) => {
    const signatures = new Set(other.map(signatureOf));
    return (leaf: Node<Item>) => leaf.page === undefined || !signatures.has(signatureOf(leaf));
  };
  return [a.filter(lackedBy(b)), b.filter(lackedBy(a))];
}

const writer = new ValueWriter();

/** Returns 53 bits, from two multiplicative hashes of the values as pages store them. */
function hashOf(values: readonly (Value | undefined)[]): number {
  writer.clear();
  for (const value of values) writer.value(value);

  let high = 0x811c9dc5;
  let low = 0x9e3779b9;
  const { bytes, length } = writer;
  for (let i = 0; i < length; i++) {
    high = Math.imul(high ^ bytes[i]!, 0x85ebca6b);
    high ^= high >>> 15;
    low = Math.imul(low ^ bytes[i]!, 0xc2b2ae35);
    low ^= low >>> 13;
  }
  return (high >>> 11) * 2 ** 32 + (low >>> 0);
}

async function hashRows(leaves: Node<Item>[], key: TableState["key"]): Promise<Hashes> {
  const count = leaves.reduce((sum, { size }) => sum + size, 0);
  const rows = new Float64Array(count);
  const keys = new Float64Array(count);

  let index = 0;
  for (const leaf of leaves) {
    const tuples = (leaf.loaded ?? readPage(leaf.page!).items) as Tuple[];
    for (const { values, rowId } of tuples) {
      rows[index] = hashOf(cellsOf(values).map(digestOf));
      keys[index++] = key === undefined ? rowId : hashOf(key.map((column) => values[column]));
    }
    await turnIfDue(tuples.length);
  }
  return { rows: rows.sort(), keys: keys.sort() };
}

function countCommon(a: Float64Array, b: Float64Array): number {
  let count = 0;
  for (let i = 0, j = 0; i < a.length && j < b.length;) {
    const order = a[i]! - b[j]!;
    if (order === 0) count++;
    if (order <= 0) i++;
    if (order >= 0) j++;
  }
  return count;
}

async function countChanges(before: TableState, after: TableState): Promise<Counts> {
  const leaves = withoutShared(await leafNodes(before.rows), await leafNodes(after.rows));
  const hasKey = before.key !== undefined && before.key.length === after.key?.length;
  const old = await hashRows(leaves[0], hasKey ? before.key : undefined);
  const current = await hashRows(leaves[1], hasKey ? after.key : undefined);

  const unchanged = countCommon(old.rows, current.rows);
  // Without a primary key, a row that was deleted and inserted again has another id.
  const kept = Math.max(unchanged, countCommon(old.keys, current.keys));
  return {
    inserted: current.rows.length - kept,
    updated: kept - unchanged,
    deleted: old.rows.length - kept,
  };
}

async function compare(
  before: TableState | undefined,
  after: TableState | undefined,
): Promise<Counts & Pick<TableChange, "definition">> {
  if (before === undefined || after === undefined) {
    const definition = before === undefined ? "created" : "dropped";
    const [deleted, inserted] = [before?.rows?.size ?? 0, after?.rows?.size ?? 0];
    return { definition, inserted, updated: 0, deleted };
  }
  const definition = before.outline === after.outline ? "same" : "altered";
  return { definition, ...await countChanges(before, after) };
}

/** Returns the tables that differ between two clusters that nobody changes, ordered by their names. */
export async function tableChanges(before: Cluster, after: Cluster): Promise<TableChange[]> {
  const old = tablesOf(before);
  const current = tablesOf(after);
  const changes: TableChange[] = [];
  for (const name of [...new Set([...old.keys(), ...current.keys()])].sort()) {
    const change = await compare(old.get(name), current.get(name));
    const { definition, inserted, updated, deleted } = change;
    if (definition === "same" && inserted + updated + deleted === 0) continue;

    const { database, schema, table } = old.get(name) ?? current.get(name)!;
    changes.push({ database, schema, table, ...change });
  }
  return changes;
}
