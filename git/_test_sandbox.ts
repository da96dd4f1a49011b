/**
 * A folder whose content is saved, compared and put back cheaply, so that thousands of cases can
 * start from a few prepared repositories.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { type DiskState, readIndex } from "./_test_disk_state.ts";

interface Entry {
  kind: "folder" | "file" | "link";
  content: string;
  /** Left out where Git never looks at it. */
  info?: Deno.FileInfo;
  /** Another name of a working file. It keeps the inode, which an index has recorded. */
  spare?: string;
}

/** The entries by path, each folder before what it holds. */
export type Snapshot = ReadonlyMap<string, Entry>;

const IN_GIT_DIRECTORY = /\.git\//;
const NAMED_BY_CONTENT = /\/objects\/pack\/pack-/;
/** Files with compressed data, stat data or samples, and those that only one of the programs keeps. */
const NOT_COMPARED =
  /\.(pack|idx|rev|bundle|zip|tgz|gz)$|\.git\/(.*\/)?(objects\/(?!info\/alternates)|hooks\/.*sample|description|info\/exclude|sharedindex|AUTO_MERGE|reftable\/|rebase-apply\/|rebase-merge\/(?!done|git-rebase-todo$|onto|head-name|orig-head|autostash)|COMMIT_EDITMSG|fast_import_crash|subtree-cache|thisimage)/;

function isSame(one: Entry, other: Entry | undefined): boolean {
  return one.kind === other?.kind && one.content === other.content &&
    one.info?.ino === other.info?.ino && one.info?.mode === other.info?.mode &&
    one.info?.mtime?.getTime() === other.info?.mtime?.getTime();
}

/** The folder `root`, with room for spare names beside it. */
export class Sandbox {
  readonly root: string;
  readonly #spares: string;
  #spareCount = 0;
  /** The content at the last scan. */
  #current: Snapshot = new Map();

  constructor(folder: string) {
    this.root = `${Deno.realPathSync(folder)}/root`;
    this.#spares = `${folder}/spares`;
    Deno.mkdirSync(this.root);
    Deno.mkdirSync(this.#spares);
  }

  /** Reads the folder again, and describes each change since the last time in a line. */
  scan(): string[] {
    const before = this.#current;
    const after = new Map<string, Entry>();
    const visit = (prefix: string): void => {
      for (const { name, isDirectory, isSymlink } of Deno.readDirSync(`${this.root}/${prefix}`)) {
        const path = prefix + name;
        after.set(path, this.#read(path, isDirectory ? "folder" : isSymlink ? "link" : "file"));
        if (isDirectory) visit(`${path}/`);
      }
    };
    visit("");
    this.#current = after;
    const [old, now]: [DiskState, DiskState] = [new Map(), new Map()];
    for (const [path, entry] of before) if (after.get(path) !== entry) describe(path, entry, old);
    for (const [path, entry] of after) if (before.get(path) !== entry) describe(path, entry, now);
    return [...new Set([...old.keys(), ...now.keys()])].sort().flatMap((key) => {
      const [was, is] = [old.get(key), now.get(key)];
      if (was === is) return [];
      if (is === undefined) return [`${key} is gone`];
      const grew = was !== undefined && is.startsWith(was);
      return [`${key} ${grew ? "+=" : "="} ${grew ? is.slice(was.length) : is}`];
    });
  }

  #read(path: string, kind: Entry["kind"]): Entry {
    const known = this.#current.get(path);
    if (known?.kind === kind && (kind === "folder" || NAMED_BY_CONTENT.test(path))) return known;
    const entry: Entry = { kind, content: "" };
    if (kind === "folder") return entry;
    const full = `${this.root}/${path}`;
    if (!IN_GIT_DIRECTORY.test(path) || /\/index$|\/hooks\//.test(path)) {
      entry.info = Deno.lstatSync(full);
    }
    if (kind === "link") entry.content = Deno.readLinkSync(full);
    else entry.content = Buffer.from(Deno.readFileSync(full)).toString("latin1");
    return isSame(entry, known) ? known! : entry;
  }

  /** Returns the content at the last scan, in a form that can be put back. */
  save(): Snapshot {
    for (const [path, entry] of this.#current) {
      if (entry.info === undefined || entry.spare !== undefined) continue;
      entry.spare = `${this.#spares}/${this.#spareCount++}`;
      Deno.linkSync(`${this.root}/${path}`, entry.spare);
    }
    return this.#current;
  }

  /** Puts a snapshot back. Nothing may have changed since the last scan. */
  restore(snapshot: Snapshot): void {
    const current = this.#current;
    if (current === snapshot) return;
    const stays = (path: string, entry: Entry, other: Snapshot) =>
      other.get(path) === entry || (entry.kind === "folder" && other.get(path)?.kind === "folder");
    for (const [path, entry] of [...current].reverse()) {
      if (!stays(path, entry, snapshot)) Deno.removeSync(`${this.root}/${path}`);
    }
    for (const [path, entry] of snapshot) {
      if (stays(path, entry, current)) continue;
      const { kind, content, info, spare } = entry;
      const full = `${this.root}/${path}`;
      if (kind === "folder") Deno.mkdirSync(full);
      if (spare !== undefined) Deno.linkSync(spare, full);
      if (kind !== "file") continue;
      Deno.writeFileSync(full, Buffer.from(content, "latin1"));
      if (info === undefined) continue;
      Deno.chmodSync(full, info.mode! & 0o777);
      Deno.utimeSync(full, info.mtime!, info.mtime!);
    }
    this.#current = snapshot;
  }
}

function describe(path: string, { kind, content, info }: Entry, state: DiskState): void {
  if (NOT_COMPARED.test(path)) return;
  if (kind === "folder") {
    if (!IN_GIT_DIRECTORY.test(path)) state.set(`${path}/`, "folder");
  } else if (kind === "link") state.set(path, `link to ${content}`);
  else if (content.startsWith("DIRC\0\0\0\x04")) state.set(path, "version 4");
  else if (content.startsWith("DIRC")) readIndex(content, path, state);
  else state.set(path, ((info?.mode ?? 0) & 0o100 ? "executable\n" : "") + content);
}
