import { RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { Inventory } from "../../../_internal/disk/inventory.ts";
import { copyToLost, LOST_FOLDER, moveToLost } from "../../../_internal/disk/lost_folder.ts";
import { checkValue } from "../../../_internal/options.ts";
import { absolutePath } from "../../../_internal/platform.ts";
import { CorruptionError, Database } from "../../../kv/mod.ts";
import { unlessDamaged } from "../../../raft/internal.ts";
import { realRuntime, SharedLog, storeOf } from "../../multi_raft/internal.ts";
import type { ClusterRecord } from "./_cluster_machine.ts";
import { found } from "./_identity.ts";
import { type AddressBook, SCHEDULER_GROUP, type StoreAddress } from "./_protocol.ts";
import {
  ADDRESS_BOOK,
  FORMAT,
  getJson,
  IDENTITY,
  type Identity,
  readRegions,
  SCHEDULER,
} from "./_records.ts";
import { openRowStore, type RowStore } from "./_row_store.ts";
import { ShardedError } from "./sharded_error.ts";

const MEMORY_BYTES = 2 ** 24;
const disk = new RealFileSystem();

function openRows(path: string): Promise<RowStore> {
  return openRowStore(`${path}/rows`, disk, MEMORY_BYTES);
}

/** Returns where a store that is not running was; undefined if it never joined a cluster. */
export async function placeIn(path: string): Promise<StoreAddress | undefined> {
  if (!disk.list(path).includes("rows")) return undefined;
  const rows = await openRows(path);
  const id = getJson<Identity>(rows, IDENTITY)?.store;
  const book = getJson<AddressBook>(rows, ADDRESS_BOOK);
  await rows.close();
  return book?.stores.find((store) => store.id === id);
}

/** Reads every row, since opening them finds no damage inside a table. */
async function areRowsSound(path: string): Promise<boolean> {
  try {
    const rows = await openRows(path);
    await using _rows = { [Symbol.asyncDispose]: () => rows.close() };
    using all = rows.rows(Uint8Array.of(0), Uint8Array.of(0xff));
    while (all.nextSync() !== undefined);
    return true;
  } catch (error) {
    const causes = [error, (error as Error).cause];
    if (causes.some((cause) => cause instanceof CorruptionError)) return false;
    throw error;
  }
}

/** Returns the entry up to which the rows have each group; undefined if they lack some of their records. */
function appliedIn(rows: RowStore): Map<number, number> | undefined {
  const scheduler = getJson<ClusterRecord>(rows, SCHEDULER);
  const regions = unlessDamaged(() => readRegions(rows)) ?? [];
  const ends = new Map(regions.map(([{ start, end }]) => [start, end]));
  let count = 1;
  for (let key = ends.get(""); key !== ""; key = ends.get(key), count++) {
    if (key === undefined || count > regions.length) return undefined;
  }
  if (!scheduler || !rows.get(IDENTITY) || !rows.get(ADDRESS_BOOK)) return undefined;

  // A lost table leaves records of different ages: regions that overlap, or an id to be used twice.
  const hasNewerRegion = regions.some(([{ id }]) => id > scheduler.cluster.lastId);
  if (count < regions.length || hasNewerRegion) return undefined;
  return new Map(regions.map(([{ id }, { index }]) => [id, index]))
    .set(SCHEDULER_GROUP, scheduler.state.applied.index);
}

/** Makes the rows those of a new cluster, with one region for all keys. */
async function foundAgain(rows: RowStore): Promise<void> {
  for (const prefix of ["\0p", "\0r"]) {
    const from = new TextEncoder().encode(prefix);
    using records = rows.rows(from, Uint8Array.of(0, from[1]! + 1));
    for (let row; (row = records.nextSync()) !== undefined;) {
      await rows.write([{ type: "delete", key: row[0] }]);
    }
  }
  const identity = { format: FORMAT, ticket: crypto.randomUUID(), cluster: "", store: 0 };
  await found(rows, identity, { address: "", region: "", zone: "" }, realRuntime());
}

function hasOthers(rows: RowStore, log: SharedLog | undefined): boolean {
  const stores = getJson<ClusterRecord>(rows, SCHEDULER)?.cluster.stores;
  if (stores !== undefined && stores.filter(({ isLeaving }) => !isLeaving).length > 1) return true;
  const book = getJson<AddressBook>(rows, ADDRESS_BOOK);
  if (stores === undefined && book !== undefined) return book.stores.length > 1;
  // Rows that have lost their records may be far behind the log.
  return stores === undefined && [...log?.groups.values() ?? []].some((group) => {
    for (let index = group.firstIndex(); index <= group.lastIndex(); index++) {
      if (group.entries(index, index + 1, Infinity)![0]!.type !== "EntryNormal") return true;
    }
    return storeOf(group.member) !== 1;
  });
}

/** Returns whether the store is alone in its cluster, and can go on. */
async function salvage(path: string): Promise<boolean> {
  const folder = `${path}/log`;
  if (!await areRowsSound(path)) await Database.repair(`${path}/rows`);
  const rows = await openRows(path);
  await using _rows = { [Symbol.asyncDispose]: () => rows.close() };
  if ((getJson<Identity>(rows, IDENTITY)?.format ?? FORMAT) !== FORMAT) {
    throw new ShardedError("corrupted", `Cannot repair ${path}: a newer release wrote it`);
  }
  Inventory.discard(folder);
  // Without the inventory, opening takes damage at the end of the last file for a torn tail, and cuts it off.
  const last = disk.list(folder).filter((name) => name.endsWith(".log")).sort().at(-1);
  if (last !== undefined) copyToLost(disk, path, `${folder}/${last}`);
  const log = unlessDamaged(() => new SharedLog(disk, folder, Infinity));
  const isAlone = !hasOthers(rows, log);
  log?.segments.close();
  if (!isAlone) return false;
  if (appliedIn(rows) === undefined) await foundAgain(rows);
  const applied = appliedIn(rows)!;
  // A group whose log begins after its rows, or has buried it, would be dropped at the start.
  const fits = log !== undefined && ![...applied.keys()].some((id) => log.tombstones.has(id)) &&
    [...log.groups].every(([id, { baseIndex }]) => baseIndex <= (applied.get(id) ?? Infinity));
  if (fits) return true;
  moveToLost(disk, path, folder);
  new SharedLog(disk, folder, Infinity).segments.close();
  return true;
}

/**
 * Makes the damaged folder of a store usable again. A store that is alone in its cluster goes on with the
 * entries that are left in its rows and its log. One of several must not, since it may have forgotten its votes: its
 * files are moved aside, so that it joins as a new store, and the others send it their replicas.
 *
 * @returns A sentence that says which of the two was done.
 * @throws {ShardedError} `in_use` while the store runs; `invalid_argument` if the folder is not a store's.
 */
export async function repairStore(path: string): Promise<string> {
  path = absolutePath(checkValue("repairStore()", "path", path, "string"));
  if (!disk.list(path).some((name) => name === "rows" || name === "log")) {
    throw new ShardedError("invalid_argument", `Cannot repair ${path}: it is not a store's folder`);
  }
  const isAlone = await salvage(path);
  for (const name of isAlone ? [] : ["log", "rows"]) moveToLost(disk, path, `${path}/${name}`);
  return isAlone
    ? `The store in ${path} goes on with the entries that are left`
    : `The files were moved to ${path}/${LOST_FOLDER}. Start the store with --join, and its replicas are rebuilt`;
}
