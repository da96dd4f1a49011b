/**
 * Data folders that a release has written, each packed into one file of a `testdata/` folder.
 *
 * A fixture is JSON under gzip, which `zcat` shows. Git would keep neither the modes nor the empty
 * folders of a plain copy. Its name is `format_FORMAT_VERSION[_NOTE].json.gz`.
 *
 * `.ci/test/write_fixtures.ts` adds the fixtures of this version, as `deno task record FILE` does
 * for one test file. Neither replaces a fixture.
 */
import { assert } from "@std/assert";
import { Buffer, isUtf8 } from "node:buffer";
import * as fs from "node:fs";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { VERSION } from "../../version.ts";
import { ifAllowed } from "../permissions.ts";
import { setting } from "../settings.ts";

/** The fixtures of one store. */
export interface Fixtures {
  /** Their folder, with a final slash. */
  folder: URL;
  /** The format that the store writes. It must have a fixture. */
  format: number;
}

interface PackedFile {
  kind: "file";
  mode: number;
  /** Many logs are filled up with zeros, which `contents` leaves out. */
  sizeBytes: number;
  encoding: "utf8" | "base64";
  contents: string;
}

type Entry = PackedFile | { kind: "folder"; mode: number } | { kind: "link"; target: string };

/** The entries below a folder by their paths, each after its parent. */
export type PackedFolder = Record<string, Entry>;

interface Fixture<Facts> {
  /** What the test must know about the folder, such as its contents. */
  facts: Facts;
  entries: PackedFolder;
}

/** It is read before a test file fixes its environment. */
const IS_RECORDING = Boolean(setting("GROUNDWORK_RECORD"));
const EXTENSION = ".json.gz";
const PERMISSION_BITS = 0o7777;
/** Stands for the packed folder's own path, in links and in text files. */
const OWN_PATH = "{{folder}}";

function packFile(path: string, mode: number, folder: string): PackedFile {
  const bytes = fs.readFileSync(path);
  if (isUtf8(bytes) && !bytes.includes(0)) {
    const contents = bytes.toString().replaceAll(folder, OWN_PATH);
    return { kind: "file", mode, sizeBytes: bytes.length, encoding: "utf8", contents };
  }

  const contents = bytes.toString("base64", 0, bytes.findLastIndex((byte) => byte !== 0) + 1);
  return { kind: "file", mode, sizeBytes: bytes.length, encoding: "base64", contents };
}

/** Packs the files, folders and links below a folder. */
export function packFolder(folder: string): PackedFolder {
  const entries: PackedFolder = {};
  const visit = (below: string) => {
    for (const name of fs.readdirSync(join(folder, below)).sort()) {
      const path = join(folder, below, name);
      const stats = fs.lstatSync(path);
      const mode = stats.mode & PERMISSION_BITS;

      if (stats.isFile()) entries[below + name] = packFile(path, mode, folder);
      else if (stats.isSymbolicLink()) {
        const target = fs.readlinkSync(path).replace(folder, OWN_PATH);
        entries[below + name] = { kind: "link", target };
      } else if (stats.isDirectory()) {
        entries[below + name] = { kind: "folder", mode };
        visit(`${below}${name}/`);
      }
    }
  };
  visit("");
  return entries;
}

function unpackFile({ mode, sizeBytes, encoding, contents }: PackedFile, path: string, at: string) {
  if (encoding === "utf8") {
    // The path is mostly in JSON, which would read a backslash as an escape.
    const text = contents.replaceAll(OWN_PATH, at.replaceAll("\\", "/"));
    return fs.writeFileSync(path, text, { mode });
  }

  const bytes = Buffer.alloc(sizeBytes);
  bytes.write(contents, encoding);
  fs.writeFileSync(path, bytes, { mode });
}

function read<Facts>(fixture: URL): Fixture<Facts> {
  return JSON.parse(gunzipSync(fs.readFileSync(fixture)).toString());
}

/** Returns what a fixture says about its folder. */
export function factsOf<Facts>(fixture: URL): Facts {
  return read<Facts>(fixture).facts;
}

/** Writes a fixture's entries into a folder, which it creates if necessary. Returns its facts. */
export function unpackFixture<Facts = undefined>(fixture: URL, folder: string): Facts {
  const { facts, entries } = read<Facts>(fixture);

  fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
  for (const [name, entry] of Object.entries(entries)) {
    const path = join(folder, name);
    if (entry.kind === "file") unpackFile(entry, path, folder);
    else if (entry.kind === "link") fs.symlinkSync(entry.target.replace(OWN_PATH, folder), path);
    else fs.mkdirSync(path, { recursive: true, mode: entry.mode });
  }
  return facts;
}

/** Writes a fixture, unless it exists. */
export function saveFixture(fixture: URL, entries: PackedFolder, facts?: unknown): void {
  if (fs.existsSync(fixture)) return;

  fs.mkdirSync(new URL("./", fixture), { recursive: true });
  const json = JSON.stringify({ facts, entries }, undefined, 1);
  fs.writeFileSync(fixture, gzipSync(json, { level: 9 }));
}

/** Returns the file for a fixture of this version. */
export function newFixture({ folder, format }: Fixtures, note?: string): URL {
  return new URL(`format_${format}_${VERSION}${note ? `_${note}` : ""}${EXTENSION}`, folder);
}

/** Runs a check on each fixture of a store, and names the one that fails. */
export async function checkFixtures(
  { folder, format }: Fixtures,
  check: (fixture: URL) => void | Promise<void>,
): Promise<void> {
  const names = fs.existsSync(folder) ? fs.readdirSync(folder).sort() : [];
  assert(
    names.some((name) => name.startsWith(`format_${format}_`)),
    `${folder} has no fixture of format ${format}. Run \`deno task record\` on this file.`,
  );

  for (const name of names) {
    try {
      await check(new URL(name, folder));
    } catch (cause) {
      throw new Error(`${name}: ${cause}`, { cause });
    }
  }
}

/** Registers the test with which `deno task record` writes a store's fixtures. */
export function recordFixtures(store: string, record: () => Promise<void>): void {
  if (IS_RECORDING) ifAllowed.test(`record the fixtures of ${store}`, record);
}
