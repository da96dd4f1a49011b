/**
 * The folder of a durable state machine. It has `kv` databases in numbered folders, and `CURRENT` with the number of the
 * one in use. A snapshot is received into the next, so a crash leaves the old state or the new one.
 */
import type { FileSystem } from "../../_internal/disk/file_system.ts";
import { prepareContents } from "../../_internal/disk/replace_contents.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { RaftError } from "../errors.ts";

/** More than any number takes. */
const MAX_CURRENT_BYTES = 32;
/** The files in the folder of a `kv` database. */
const DATABASE_FILE =
  /^(?:CURRENT|LOCK|UNREPAIRED|INVENTORY(?:\.new)?|(?:MANIFEST|UNDONE)-[\d-]+|\d{6,}\.(?:ldb|sst|log|dbtmp))$/;

export class StateFolder {
  readonly path: string;
  readonly fileSystem: FileSystem;
  #commit: (() => void) | undefined;

  constructor(path: string, fileSystem: FileSystem) {
    this.path = path;
    this.fileSystem = fileSystem;
  }

  /** The number of the database in use; undefined before the first. */
  current(): number | undefined {
    if (!this.fileSystem.list(this.path).includes("CURRENT")) return undefined;

    const file = this.fileSystem.open(`${this.path}/CURRENT`);
    using _file = { [Symbol.dispose]: () => file.close() };
    const bytes = new Uint8Array(MAX_CURRENT_BYTES);
    const text = String.fromCharCode(...bytes.subarray(0, file.read(bytes, 0)));
    if (!/^\d+\n$/.test(text)) throw new RaftError("corrupted", `${this.path}/CURRENT is damaged`);
    return Number(text);
  }

  /** The numbers of the databases that are there, lowest first. */
  numbers(): number[] {
    const names = this.fileSystem.list(this.path).filter((name) => /^[1-9]\d*$/.test(name));
    return names.map(Number).sort((a, b) => a - b);
  }

  /** Makes room for another database, and returns its number. */
  async next(): Promise<number> {
    this.fileSystem.makeDirectory(this.path);
    await this.removeUnused();
    return (this.current() ?? 0) + 1;
  }

  /** Writes the number of a complete database, for {@linkcode commit}. */
  async prepare(number: number): Promise<void> {
    this.#commit = await prepareContents(`${this.path}/CURRENT`, `${number}\n`, this.fileSystem);
  }

  /** Puts the prepared database in use. After an exception it is not known which one a start would find. */
  commit(): void {
    this.#commit!();
  }

  /** Removes the other databases, which must be closed. Files that are not theirs stay. */
  async removeUnused(): Promise<void> {
    const { fileSystem } = this;
    const current = this.current() ?? 0;
    // Since `next()` clears up first, only the previous database and the next one can be left.
    const unused = this.numbers().filter((number) => Math.abs(number - current) === 1);
    // A process that was killed in `commit()` may have left its rename unsynced.
    fileSystem.syncDirectory(this.path);
    for (const folder of unused.map((name) => `${this.path}/${name}`)) {
      for (const name of fileSystem.list(folder).filter((name) => DATABASE_FILE.test(name))) {
        fileSystem.remove(`${folder}/${name}`);
        await turnIfDue(Infinity);
      }
      if (fileSystem.list(folder).length === 0) fileSystem.removeDirectory(folder);
    }
  }
}
