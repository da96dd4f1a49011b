/**
 * The manifest of an append-only set: `<name>.manifest`, a line for each file,
 * `file <name> seq <number> type <b|i|h>` for a base, an increment or one that is to be removed.
 */
import { DamageError, exists, type Files } from "./files.ts";
import { readRdb } from "../rdb/file.ts";
import { splitArguments } from "../resp.ts";

/** A file of the set. */
export interface AofFile {
  name: string;
  sequence: number;
  type: "b" | "i" | "h";
}

/** The files of a set, as its folder and its manifest have them. */
export class AofManifest {
  /** Files in use, in the order in which they are replayed. */
  files: AofFile[] = [];

  /**
   * @param files The file system.
   * @param folder Folder of the set.
   * @param name Value of appendfilename.
   */
  constructor(readonly system: Files, readonly folder: string, readonly name: string) {}

  /** Where the manifest is. */
  get path(): string {
    return `${this.folder}/${this.name}.manifest`;
  }

  /** Whether there is one. */
  get exists(): boolean {
    return exists(this.path);
  }

  /** The manifest as it is on disk. A replacement that throws may still have changed it. */
  storedText(): string {
    return this.exists ? Deno.readTextFileSync(this.path) : "";
  }

  /** Where a file of the set is. */
  pathOf(file: AofFile): string {
    return `${this.folder}/${file.name}`;
  }

  /** Reads the manifest, and removes what an earlier run had yet to remove. @throws {DamageError}. */
  read(): void {
    const files: AofFile[] = [];
    for (const line of Deno.readTextFileSync(this.path).split("\n")) {
      if (line.trim() === "" || line.startsWith("#")) continue;
      const [word, name, seq, sequence, type, kind] = splitArguments(line) ?? [];
      if (
        word !== "file" || seq !== "seq" || type !== "type" || !/^[0-9]+$/.test(sequence ?? "") ||
        !/^[bih]$/.test(kind ?? "") || /[/\\]/.test(name!)
      ) {
        throw new DamageError(`Cannot load ${this.path}: bad line "${line}"`);
      }
      files.push({ name: name!, sequence: Number(sequence), type: kind as AofFile["type"] });
    }
    if (files.every((file) => file.type === "h")) {
      throw new DamageError(`Cannot load ${this.path}: it lists no file`);
    }
    this.files = files.filter((file) => file.type !== "h");
    if (files.length > this.files.length) this.#remove(files.filter((file) => file.type === "h"));
    this.#removeUnknown();
  }

  /** Removes increments that were made and never named: a process was killed between the two. */
  #removeUnknown(): void {
    for (const { name } of Deno.readDirSync(this.folder)) {
      if (!name.startsWith(`${this.name}.`) || !/\.[0-9]+\.incr\.aof$/.test(name)) continue;
      if (this.files.some((file) => file.name === name)) continue;
      const path = `${this.folder}/${name}`;
      if (Deno.statSync(path).size === 0) this.system.remove(path);
    }
  }

  /** The files of the folder that have the name of one of this set, by their numbers. */
  present(): AofFile[] {
    const found: AofFile[] = [];
    for (const { name } of Deno.readDirSync(this.folder)) {
      if (name === this.name) found.push({ name, sequence: 1, type: "b" });
      if (!name.startsWith(this.name)) continue;
      const match = /^\.([0-9]+)\.(base|incr)\.(?:rdb|aof)$/.exec(name.slice(this.name.length));
      if (match === null) continue;
      found.push({ name, sequence: Number(match[1]), type: match[2] === "base" ? "b" : "i" });
    }
    return found.sort((a, b) => a.sequence - b.sequence);
  }

  /** The files of the folder that a manifest which is lost or cut short would have gone on to list, in order. */
  unlisted(): AofFile[] {
    const found = this.present();
    // Of two bases the newer one is from a rewrite that has not ended: all increments follow the older one.
    const bases = this.files.length > 0
      ? []
      : found.filter((file) => file.type === "b").slice(0, 1);
    const last = this.files.findLast((file) => file.type === "i")?.sequence ?? 0;
    return [...bases, ...found.filter((file) => file.type === "i" && file.sequence > last)];
  }

  /** Checks that the manifest and the folder agree. @throws {DamageError} */
  check(): void {
    const missing = this.files.find((file) => !exists(this.pathOf(file)));
    if (missing !== undefined) {
      throw new DamageError(`Cannot load ${this.pathOf(missing)}: the file is missing`);
    }
    const stray = this.unlisted().find((file) => this.#holdsData(file));
    if (stray === undefined) return;
    const reason = this.exists ? `it does not list ${stray.name}` : "the file is missing";
    throw new DamageError(`Cannot load ${this.path}: ${reason}`);
  }

  /** A crash can leave an empty increment or the empty base of a new set, before the manifest lists them. */
  #holdsData(file: AofFile): boolean {
    const path = this.pathOf(file);
    if (!path.endsWith(".rdb")) return Deno.statSync(path).size > 0;
    let hasKeys = false;
    try {
      readRdb(Deno.readFileSync(path), { key: () => void (hasKeys = true) }, false);
    } catch {
      return true;
    }
    return hasKeys;
  }

  /** A file that neither the manifest nor the folder has yet. */
  next(type: "b" | "i"): AofFile {
    const suffix = type === "b" ? "base.rdb" : "incr.aof";
    let sequence = 1;
    for (const file of this.files) {
      if (file.type === type) sequence = Math.max(sequence, file.sequence + 1);
    }
    while (exists(`${this.folder}/${this.name}.${sequence}.${suffix}`)) sequence++;
    return { name: `${this.name}.${sequence}.${suffix}`, sequence, type };
  }

  /** Makes these the files of the set, durably, then removes the others. */
  replace(files: AofFile[]): void {
    const old = [...this.files.filter((file) => !files.includes(file)), ...this.#skipped(files)];
    this.#write([...old.map((file) => ({ ...file, type: "h" as const })), ...files]);
    this.files = files;
    if (old.length > 0) this.#remove(old);
  }

  /** The bases between the present one and that of `files`, which interrupted rewrites left. */
  #skipped(files: readonly AofFile[]): AofFile[] {
    const [from, to] = [this.files[0], files[0]];
    if (from?.type !== "b" || to?.type !== "b") return [];

    return this.present().filter(({ type, sequence }) =>
      type === "b" && sequence > from.sequence && sequence < to.sequence
    );
  }

  #remove(files: readonly AofFile[]): void {
    try {
      for (const file of files) this.system.remove(this.pathOf(file));
      this.#write(this.files);
    } catch {
      // They stay, marked, and are removed at the next start.
    }
  }

  #write(files: readonly AofFile[]): void {
    const quote = (name: string): string => /[\s"'\\]/.test(name) ? JSON.stringify(name) : name;
    const lines = files.map((file) =>
      `file ${quote(file.name)} seq ${file.sequence} type ${file.type}\n`
    );
    this.system.replaceContents(this.path, lines.join(""));
  }
}
