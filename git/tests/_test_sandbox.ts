/**
 * A folder whose content is saved, compared and put back cheaply, so that thousands of cases can
 * start from a few prepared repositories.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { type DiskState, readIndex } from "./_test_disk_state.ts";
import { maskComments } from "./_test_prose.ts";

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

/** A change of a file, a folder, a link, a file's mode or an entry of an index. */
export interface Change {
  kind: Entry["kind"] | "mode" | "index";
  /** Relative to the root. An index entry is under the path of its index. */
  path: string;
  /** Missing if it is new. */
  before?: string;
  /** Missing if it is gone. */
  after?: string;
  /** A file that had this content before. */
  sameAs?: string | undefined;
}

const IN_GIT_DIRECTORY = /\.git\//;
const NAMED_BY_CONTENT = /\/objects\/pack\/pack-/;
/**
 * Files with compressed data, stat data or samples, those that only one of the programs keeps, and
 * those that a case names `*.scratch` because they are long.
 */
const NOT_COMPARED =
  /\.(pack|idx|rev|bundle|zip|tgz|gz|scratch)$|\.git\/(.*\/)?(objects\/(?!info\/alternates)|hooks\/.*sample|description|info\/exclude|sharedindex|AUTO_MERGE|reftable\/|rebase-apply\/|rebase-merge\/(?!done|git-rebase-todo$|onto|head-name|orig-head|autostash)|COMMIT_EDITMSG|BISECT_RUN|fast_import_crash|subtree-cache|thisimage)/;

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

  /** Replaces the path of the folder, and the random names of Git's temporary files. */
  mask(text: string): string {
    return text.replaceAll(this.root, "ROOT").replace(/(?<=\.merge_file_)\w{6}/g, "XXXXXX");
  }

  /** Reads the folder again, and returns the changes since the last time. */
  scan(): Change[] {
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
    return this.#changes(before, after);
  }

  #changes(before: Snapshot, after: Snapshot): Change[] {
    const changes = new Map<string, Change>();
    for (
      const [side, one, other] of [["before", before, after], ["after", after, before]] as const
    ) {
      for (const [file, entry] of one) {
        if (other.get(file) === entry || NOT_COMPARED.test(file)) continue;
        for (const [kind, path, value] of factsOf(file, entry)) {
          const key = `${path}\0${kind}`;
          changes.set(key, {
            ...changes.get(key),
            kind,
            path,
            [side]: this.mask(maskComments(value)),
          });
        }
      }
    }

    return [...changes.keys()].sort().map((key) => changes.get(key)!)
      .filter((change) => change.before !== change.after)
      .map((change) => ({ ...change, sameAs: originalOf(change, before) }));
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
      // Git makes its packs read-only, and only root may write to such a file.
      if (spare !== undefined) Deno.chmodSync(full, 0o600);
      Deno.writeFileSync(full, Buffer.from(content, "latin1"));
      if (info === undefined) continue;
      Deno.chmodSync(full, info.mode! & 0o777);
      Deno.utimeSync(full, info.mtime!, info.mtime!);
    }
    this.#current = snapshot;
  }
}

/** Lists what is compared of an entry. */
function factsOf(path: string, { kind, content, info }: Entry): [Change["kind"], string, string][] {
  if (kind === "folder") return IN_GIT_DIRECTORY.test(path) ? [] : [[kind, `${path}/`, ""]];
  if (kind === "link") return [[kind, path, content]];
  if (content.startsWith("DIRC\0\0\0\x04")) return [["index", path, "version 4"]];
  if (content.startsWith("DIRC")) {
    const entries: DiskState = new Map();
    readIndex(content, path, entries);
    return Array.from(entries, ([name, value]) => ["index", name, value]);
  }

  const isExecutable = ((info?.mode ?? 0) & 0o100) !== 0;
  return isExecutable
    ? [[kind, path, content], ["mode", path, "executable"]]
    : [[kind, path, content]];
}

/** Finds a file that had the content of a changed one, if that has several lines. */
function originalOf({ kind, after }: Change, before: Snapshot): string | undefined {
  if (kind !== "file" || after === undefined || after.split("\n", 4).length < 4) return undefined;
  return [...before].filter(([path, { content }]) => content === after && !NOT_COMPARED.test(path))
    .map(([path]) => path).sort().at(-1);
}
