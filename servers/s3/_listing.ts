/** Pages of keys, versions and uploads, with those that share a prefix rolled up into one. */
import { Buffer } from "node:buffer";
import type { Database } from "../../kv/database.ts";
import { KEYS, NULL_VERSION, orderOf, textOf, type Upload, type Version } from "./_records.ts";
import type { ObjectStore } from "./object_store.ts";
import { S3Error } from "./s3_error.ts";

/** A byte that sorts after all of UTF-8. */
const BEYOND = Uint8Array.of(0xff);

export interface ListQuery {
  readonly bucket: string;
  readonly prefix: string;
  /** Empty for none. */
  readonly delimiter: string;
  /** The key or common prefix with which the page before has ended; empty for the first. */
  readonly marker: string;
  /** The version or upload of that key with which it has ended, if more of them may follow. */
  readonly idMarker?: string | undefined;
  readonly maxEntries: number;
}

/** A record with its key, or a common prefix alone. */
export interface Entry<Item> {
  readonly name: string;
  readonly item?: Item;
}

export interface Page<Item> {
  readonly items: Required<Entry<Item>>[];
  readonly prefixes: string[];
  /** Its last entry, if more follow. */
  readonly last: Entry<Item> | undefined;
}

/** Returns the common prefix into which a key is rolled up, if there is one. */
function commonPrefixOf(key: string, { prefix, delimiter }: ListQuery): string | undefined {
  if (delimiter === "" || !key.startsWith(prefix)) return undefined;
  const index = key.indexOf(delimiter, prefix.length);
  return index < 0 ? undefined : key.slice(0, index + delimiter.length);
}

/**
 * Yields the records below `base` whose keys match, from `start` on. A common prefix costs one seek,
 * however many keys it has.
 */
function* walk<Item>(
  db: Database,
  base: string,
  query: ListQuery,
  start: string,
  isListed: (item: Item) => boolean = () => true,
): Generator<Entry<Item>> {
  const first = Buffer.from(base + query.prefix);
  using records = db.iterator({ prefix: first });
  const skip = (prefix: string) =>
    records.seek(Buffer.concat([Buffer.from(base + prefix), BEYOND]));

  const resumed = Buffer.from(base + start);
  const markedPrefix = commonPrefixOf(query.marker, query);
  if (markedPrefix !== undefined) skip(markedPrefix);
  else if (query.marker !== "" && first.compare(resumed) < 0) records.seek(resumed);

  for (const [key, value] of records) {
    const item: Item = JSON.parse(textOf(value));
    if (!isListed(item)) continue;

    const name = textOf(key).slice(base.length).split("\0", 1)[0]!;
    const prefix = commonPrefixOf(name, query);
    yield prefix === undefined ? { name, item } : { name: prefix };
    if (prefix !== undefined) skip(prefix);
  }
}

function pageOf<Item>(entries: Iterable<Entry<Item>>, maxEntries: number): Page<Item> {
  const items: Required<Entry<Item>>[] = [];
  const prefixes: string[] = [];
  let last: Entry<Item> | undefined;

  for (const entry of entries) {
    if (items.length + prefixes.length >= maxEntries) return { items, prefixes, last };
    if (entry.item === undefined) prefixes.push(entry.name);
    else items.push({ name: entry.name, item: entry.item });
    last = entry;
  }
  return { items, prefixes, last: undefined };
}

/** Lists the objects of a bucket, in the order of their keys' UTF-8. */
export function listObjects({ db }: ObjectStore, query: ListQuery): Page<Version> {
  const isObject = (version: Version) => !version.isDeleteMarker;
  const entries = walk(db, KEYS.newest(query.bucket, ""), query, `${query.marker}\0`, isObject);
  return pageOf(entries, query.maxEntries);
}

export type ListedVersion = Version & { readonly isLatest: boolean };

/** Returns the order below which the versions of the marker's key are still to be listed. */
function orderAtMarker(store: ObjectStore, { bucket, marker, idMarker }: ListQuery): number {
  if (idMarker === undefined) return 0;
  // A client that empties a bucket has deleted the marker's version by now.
  if (idMarker === NULL_VERSION) return store.version(bucket, marker, idMarker)?.order ?? Infinity;

  const order = orderOf(idMarker);
  if (order === undefined) throw new S3Error("InvalidArgument", "Invalid version id specified");
  return order;
}

function* versionsIn(store: ObjectStore, query: ListQuery): Generator<Entry<ListedVersion>> {
  const { bucket, marker } = query;
  const markedOrder = orderAtMarker(store, query);

  for (const { name, item } of walk<Version>(store.db, KEYS.newest(bucket, ""), query, marker)) {
    if (item === undefined) {
      yield { name };
      continue;
    }

    const belowOrder = name === marker ? markedOrder : Infinity;
    if (item.order < belowOrder) yield { name, item: { ...item, isLatest: true } };
    if (item.order === 1) continue;
    for (const version of store.older(bucket, name, Math.min(belowOrder, item.order))) {
      yield { name, item: { ...version, isLatest: false } };
    }
  }
}

/** Lists versions and delete markers, those of a key from new to old. */
export function listVersions(store: ObjectStore, query: ListQuery): Page<ListedVersion> {
  return pageOf(versionsIn(store, query), query.maxEntries);
}

/** Lists multipart uploads, those of a key from old to new. */
export function listUploads({ db }: ObjectStore, query: ListQuery): Page<Upload> {
  const { bucket, marker, idMarker } = query;
  const start = idMarker === undefined ? `${marker}\x01` : `${marker}\0${idMarker}\0`;
  return pageOf(walk<Upload>(db, KEYS.uploads(bucket), query, start), query.maxEntries);
}
