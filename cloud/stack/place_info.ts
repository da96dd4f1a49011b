/**
 * `info.json` in the folder of a volume, or of a container's data: `{ "version": 1, "labels": { NAME: VALUE, … },
 * "users": [Checkout, …] }`. The users are the checkouts that have started a container on it. The file may be
 * missing.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { replaceSharedContents } from "../../_internal/disk/replace_contents.ts";
import type { Checkout } from "./checkout.ts";
import { readSaved } from "./read_saved.ts";

const INFO_FILE = "info.json";
const VERSION = 1;

export interface PlaceInfo {
  /** Missing if they are unknown. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly users: readonly Checkout[];
}

export function readPlaceInfo(place: string): PlaceInfo | undefined {
  const saved = readSaved<PlaceInfo>(join(place, INFO_FILE), VERSION);
  return Array.isArray(saved?.users) ? saved : undefined;
}

/** Makes the folder if it is new. */
export function writePlaceInfo(place: string, { labels, users }: PlaceInfo): void {
  const path = join(place, INFO_FILE);
  const text = JSON.stringify({ version: VERSION, labels, users });
  if (existsSync(path) && readFileSync(path, "utf8") === text) return;
  makePrivateFolder(place);
  replaceSharedContents(path, text);
}

/** Returns the names in a folder that are data, and not about it. */
export function dataEntriesOf(place: string): string[] {
  // macOS leaves a `.DS_Store` in each folder that its user opens.
  return (existsSync(place) ? readdirSync(place) : [])
    .filter((name) => name !== INFO_FILE && !name.startsWith(".")).sort();
}
