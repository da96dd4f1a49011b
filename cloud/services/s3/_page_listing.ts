/** The rows of the S3 page: buckets, or the folders and objects below a prefix, with their sizes. */
import { immediate } from "../../../_internal/time.ts";
import { encode, listObjects, type ObjectStore } from "../../../servers/s3/internal.ts";
import { formatNumber, formatSize, formatTime } from "../../console/format.ts";
import { markOf } from "../../console/marks.ts";
import { S3 } from "./definition.ts";

const PAGE_ENTRIES = 200;
/** The store keeps no totals, so a page adds up objects: about this many for all of its rows. */
const MAX_COUNTED_OBJECTS = 50_000;
const STEP_OBJECTS = MAX_COUNTED_OBJECTS / PAGE_ENTRIES;
const FOLDER_ICON = "M3 5h6l2 3h10v11H3z";
const OBJECT_ICON = "M6 3h8l4 4v14H6zM14 3v4h4";

/** A folder of a bucket. Without a bucket, it is the list of buckets. */
export type Place = Readonly<Record<"bucket" | "prefix", string>>;

/** The names in a place that start with `search` and come `after` a name. Both may be empty. */
type ListRequest = Place & Readonly<Record<"search" | "after", string>>;

/** Makes an address of the page, or of a route below it. */
export type LinkTo = (query: Record<string, string>, route?: string) => string;

interface Listing {
  readonly rows: object[];
  /** The last name, if more follow. */
  readonly last: string | undefined;
}

interface Usage {
  readonly count: string;
  readonly size: string;
}

/** Returns the mark by which a form notices that an object has been replaced. */
export function markOfObject(object: { modifiedMs: number; etag: string } | undefined): string {
  return markOf(object && `${object.modifiedMs} ${object.etag}`);
}

/** Whether an object only makes its folder appear. */
function isFolderMarker({ name, item }: { name: string; item: { sizeBytes: number } }): boolean {
  return name.endsWith("/") && item.sizeBytes === 0;
}

/**
 * Adds up the current objects of each place. The places take turns, so that a large one does not
 * keep the small ones from exact figures. A figure that is incomplete starts with "≥".
 */
export async function measure(
  store: ObjectStore,
  places: readonly Place[],
  maxObjects: number = MAX_COUNTED_OBJECTS,
): Promise<Usage[]> {
  const sums = places.map((place) => ({ place, marker: "", count: 0, sizeBytes: 0 }));
  const unfinished = [...sums];
  for (let counted = 0; counted < maxObjects && unfinished.length > 0;) {
    const sum = unfinished.shift()!;
    const query = { ...sum.place, delimiter: "", marker: sum.marker, maxEntries: STEP_OBJECTS };
    const { items, last } = listObjects(store, query);
    counted += items.length;
    for (const entry of items) {
      if (!isFolderMarker(entry)) sum.count++;
      sum.sizeBytes += entry.item.sizeBytes;
    }

    if (last !== undefined) {
      sum.marker = last.name;
      unfinished.push(sum);
    }
    await new Promise<void>(immediate);
  }

  return sums.map((sum) => {
    const sign = unfinished.includes(sum) ? "≥ " : "";
    return { count: sign + formatNumber(sum.count), size: sign + formatSize(sum.sizeBytes) };
  });
}

/** Returns a page of buckets. */
export async function listBuckets(
  store: ObjectStore,
  { search, after }: ListRequest,
  linkTo: LinkTo,
): Promise<Listing> {
  const found = store.buckets().filter(({ name }) => name.startsWith(search) && name > after);
  const shown = found.slice(0, PAGE_ENTRIES);
  const usages = await measure(store, shown.map(({ name }) => ({ bucket: name, prefix: "" })));

  const rows = shown.map(({ name, createdMs }, at) => ({
    ...usages[at],
    name,
    id: name,
    icon: S3.page.icon,
    href: linkTo({ bucket: name }),
    time: formatTime(createdMs),
  }));
  return { rows, last: found.length > shown.length ? shown.at(-1)!.name : undefined };
}

/** Returns a page of a folder. */
export async function listFolder(
  store: ObjectStore,
  { bucket, prefix, search, after }: ListRequest,
  linkTo: LinkTo,
): Promise<Listing> {
  const list = (prefix: string, marker: string, maxEntries: number) =>
    listObjects(store, { bucket, prefix, delimiter: "/", marker, maxEntries });
  const isEmpty = (folder: string): boolean => {
    const { items, last } = list(folder, "", 1);
    return last === undefined && items.some(isFolderMarker);
  };
  const page = list(prefix + search, after, PAGE_ENTRIES);
  const usages = await measure(store, page.prefixes.map((prefix) => ({ bucket, prefix })));

  // IDs are encoded, since a form would change the line breaks in a key.
  const folders = page.prefixes.map((folder, at) => ({
    ...usages[at],
    name: folder.slice(prefix.length),
    id: isEmpty(folder) && encode(folder),
    icon: FOLDER_ICON,
    href: linkTo({ bucket, prefix: folder }),
  }));
  const objects = page.items.filter((entry) => entry.name !== prefix || !isFolderMarker(entry))
    .map(({ name: key, item }) => ({
      name: key.slice(prefix.length) || key,
      id: encode(key),
      seen: markOfObject(item),
      icon: OBJECT_ICON,
      href: linkTo({ bucket, key }, "/details"),
      download: linkTo({ bucket, key }, "/download"),
      count: "",
      size: formatSize(item.sizeBytes),
      time: formatTime(item.modifiedMs),
    }));
  return { rows: [...folders, ...objects], last: page.last?.name };
}
