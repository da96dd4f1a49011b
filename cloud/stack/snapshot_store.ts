/**
 * The named snapshots of one server. Each is a folder with a random name, which holds:
 *
 * - `data/`: a folder of the engine;
 * - `data.first-start.json`: see `first_start_settings.ts`. Without it, a restore keeps the server's login;
 * - `snapshot.json`: `{ format: 1, name, savedAt }`. Format 2 adds `marks`, which say whose data it is.
 *
 * A snapshot exists once it has both. One without marks belongs to any data of its server. Of two with one name,
 * the later one has that name, and the other is shown with a number.
 *
 * Under `up` they are in `PROJECT/snapshots/SERVICE` of the server that has saved them. Data can move to another
 * service or project, so a server also looks for its marks in all other such folders.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import { systemClock } from "../../_internal/time.ts";
import { listBin } from "./bin.ts";
import { describeBinned } from "./bin_messages.ts";
import { checkRoom } from "./bin_room.ts";
import { deleteExempt, discard, newCommand, noteIrreversible } from "./deletion_gate.ts";
import { copyFirstStart } from "./first_start_settings.ts";
import { moveTree } from "./move_tree.ts";
import { folderSize } from "./folder_size.ts";
import { dataEntriesOf } from "./place_info.ts";
import { shellWord } from "./shell_word.ts";
import type { SnapshotInfo, SnapshotScope } from "./snapshots.ts";

/** The snapshot that has what the latest restore has replaced. Those of earlier restores have numbers. */
export const BEFORE_RESTORE = "before-restore";
/** The mark of data in no mount, which belongs to its service. */
export const NO_VOLUME = "no-volume";
/** The folder of a project that has the snapshots of each service. */
export const SNAPSHOTS_FOLDER = "snapshots";
const NUMBERED = /^before-restore-(?<number>\d{1,15})$/;
const PLAIN_FORMAT = 1;
/** Adds the marks of the data that a snapshot belongs to, since other data may have a snapshot of the same name. */
const MARKED_FORMAT = 2;
const INFO_FILE = "snapshot.json";
const DATA_FOLDER = "data";
const ENTRY = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/;
const MAX_NAME_LENGTH = 200;
/** The part of a name that a folder in the bin is named after. */
const MAX_STEM_LENGTH = 40;

interface Entry {
  readonly name: string;
  readonly savedAt: string;
  readonly folder: string;
  readonly marks: readonly string[] | undefined;
  /** Present if it is in the folder of another server. */
  readonly project?: string;
}

/** Whether a name is one of those under which restores keep what they replace. */
export function isBeforeRestore(name: string): boolean {
  return name === BEFORE_RESTORE || NUMBERED.test(name);
}

/** @throws {Error} For a name that could not be typed or shown. */
export function checkName(name: string): void {
  if (name.trim() === "") throw new Error("A snapshot needs a name.");
  if (name.length > MAX_NAME_LENGTH || /\p{Cc}/u.test(name) || name !== name.trim()) {
    throw new Error(
      `A snapshot's name is one line of up to ${MAX_NAME_LENGTH} characters, without spaces at its ends.`,
    );
  }
}

function readEntry(folder: string): Entry {
  const path = join(folder, INFO_FILE);
  const text = readFileSync(path, "utf8");
  let info: Record<string, unknown> | null = null;
  try {
    info = JSON.parse(text);
  } catch {
    // The check below names the file.
  }

  const { format, name, savedAt, marks } = info ?? {};
  if (typeof name === "string" && typeof savedAt === "string") {
    if (format === PLAIN_FORMAT) return { name, savedAt, folder, marks: undefined };
    if (format === MARKED_FORMAT && Array.isArray(marks)) return { name, savedAt, folder, marks };
  }
  const reason = Number(format) > MARKED_FORMAT
    ? "a later version has written it"
    : "it is damaged";
  throw new Error(
    `Cannot read ${path}: ${reason}. Move its folder away to use the other snapshots.`,
  );
}

function writeInfo({ folder, name, savedAt, marks }: Entry): void {
  const format = marks === undefined ? PLAIN_FORMAT : MARKED_FORMAT;
  replaceContents(join(folder, INFO_FILE), JSON.stringify({ format, name, savedAt, marks }));
}

function isWhole(folder: string): boolean {
  return [INFO_FILE, DATA_FOLDER].every((name) => existsSync(join(folder, name)));
}

function foldersIn(parent: string): string[] {
  if (!existsSync(parent)) return [];
  return readdirSync(parent).filter((name) => ENTRY.test(name)).map((name) => join(parent, name));
}

/** Returns what can be read in the folder of another server. A snapshot of that service gets `PROJECT/SERVICE` as its mark. */
function foreignEntriesIn(parent: string): Entry[] {
  const project = basename(dirname(dirname(parent)));
  return foldersIn(parent).filter(isWhole).flatMap((folder) => {
    try {
      const entry = readEntry(folder);
      const isOfService = entry.marks?.includes(NO_VOLUME) ?? true;
      const marks = isOfService ? [`${project}/${basename(parent)}`] : entry.marks;
      return { ...entry, marks, project };
    } catch {
      // The server that has saved it reports that.
      return [];
    }
  });
}

/** Gives a number to each snapshot whose name an earlier one in the list has. */
function withUniqueNames(entries: readonly Entry[]): Entry[] {
  const taken = new Set(entries.map(({ name }) => name));
  return entries.map((entry) => {
    if (entries.find(({ name }) => name === entry.name) === entry) return entry;
    let count = 2;
    while (taken.has(`${entry.name}.${count}`)) count++;
    taken.add(`${entry.name}.${count}`);
    return { ...entry, name: `${entry.name}.${count}` };
  });
}

/** Its user runs one operation at a time. */
export class SnapshotStore {
  readonly #folder: string;
  readonly #scope: SnapshotScope;

  /** @param scope Without marks, the store has all snapshots in the folder, and no others. */
  constructor(folder: string, scope: SnapshotScope) {
    this.#folder = folder;
    this.#scope = scope;
  }

  /** Returns the store of other data. */
  of(marks: readonly string[]): SnapshotStore {
    return new SnapshotStore(this.#folder, { ...this.#scope, marks });
  }

  /** Names the other data that has snapshots in this project, or in one whose checkout is gone. */
  others(): string[] {
    const { project: own, formerProjects = [] } = this.#scope;
    const others = this.#allEntries().filter((entry) => !this.#isOwn(entry))
      .filter(({ project = own }) => project === own || formerProjects.includes(project!));
    return [...new Set(others.map(({ marks }) => marks![0]!))];
  }

  /** Returns the snapshots, with the latest first. */
  list(): SnapshotInfo[] {
    return this.#entries().map(({ name, savedAt, folder }) => (
      { name, savedAt, sizeBytes: folderSize(join(folder, DATA_FOLDER)) }
    ));
  }

  /** Returns the snapshots of all data with their folders, or none if one of them cannot be read. */
  readable(): readonly Entry[] {
    try {
      return this.#allEntries();
    } catch {
      return [];
    }
  }

  /** Returns the names of its snapshots, or none if one of them cannot be read. */
  readableNames(): string[] {
    return withUniqueNames(this.readable().filter((entry) => this.#isOwn(entry)))
      .map(({ name }) => name);
  }

  has(name: string): boolean {
    return this.#entries().some((entry) => entry.name === name);
  }

  /** Returns the engine's folder in a snapshot. */
  dataOf(name: string): string {
    return join(this.#find(name).folder, DATA_FOLDER);
  }

  /**
   * Adds a snapshot whose data `write` puts into a new folder. It replaces one of that name, and returns a line
   * about that.
   */
  async add(
    name: string,
    write: (folder: string) => Promise<void>,
    hasPurgeFlag: boolean,
  ): Promise<string | undefined> {
    const folder = this.#newFolder();
    try {
      await write(join(folder, DATA_FOLDER));
      const replaced = this.#entries().find((entry) => entry.name === name);
      if (replaced !== undefined && !hasPurgeFlag) {
        checkRoom(this.#scope.root, [{
          path: replaced.folder,
          description: `the snapshot "${name}"`,
        }]);
      }
      this.#describe(folder, name);
      if (replaced === undefined) return undefined;

      // It takes the other's path, so that `undo` exchanges the two.
      const note = this.#discard(replaced, "snapshot save --replace", hasPurgeFlag);
      moveTree(folder, replaced.folder);
      return note;
    } finally {
      this.tidy();
    }
  }

  /** Moves a closed folder of the engine here as {@linkcode BEFORE_RESTORE}. Returns the step that undoes that. */
  adopt(data: string): () => void {
    const entries = this.#entries();
    const earlier = entries.find(({ name }) => name === BEFORE_RESTORE);
    if (earlier !== undefined) {
      const numbers = entries.map(({ name }) =>
        Number(NUMBERED.exec(name)?.groups?.["number"] ?? 0)
      );
      const name = `${BEFORE_RESTORE}-${Math.max(...numbers) + 1}`;
      writeInfo({ ...earlier, name });
    }

    const folder = this.#newFolder();
    // The description comes first, so that the data is never in a folder that counts as unfinished.
    this.#describe(folder, BEFORE_RESTORE);
    copyFirstStart(data, join(folder, DATA_FOLDER));
    moveTree(data, join(folder, DATA_FOLDER));
    return () => {
      copyFirstStart(join(folder, DATA_FOLDER), data);
      moveTree(join(folder, DATA_FOLDER), data);
      if (earlier !== undefined) writeInfo(earlier);
    };
  }

  /** Tells `undo` that the latest command on a server's folder is a restore. */
  noteRestore(path: string): void {
    const { root, project } = this.#scope;
    const description = "the state that a snapshot has replaced";
    const data = { root, path, stem: "snapshot-restore", description, users: [] };
    const command = newCommand("snapshot restore", project);
    noteIrreversible(data, command, `snapshot restore ${BEFORE_RESTORE}`);
  }

  /** Returns a line about where the snapshot has gone. */
  delete(name: string, hasPurgeFlag: boolean): string | undefined {
    const entry = this.#find(name);
    this.tidy();
    return this.#discard(entry, "snapshot delete", hasPurgeFlag);
  }

  /** Deletes the snapshots that are unfinished. One that has data but no description is only a copy. */
  tidy(): void {
    for (const folder of foldersIn(this.#folder)) if (!isWhole(folder)) deleteExempt(folder);
  }

  #discard({ name, folder }: Entry, title: string, hasPurgeFlag: boolean): string | undefined {
    const { root, project } = this.#scope;
    const command = newCommand(title, project, hasPurgeFlag);
    const stem = [project ?? [], "snapshot", name.slice(0, MAX_STEM_LENGTH)].flat().join("-");
    const data = { root, path: folder, stem, description: `the snapshot "${name}"`, users: [] };

    discard(data, "named", () => {}, command);
    const binned = listBin(root).filter(({ stamp }) => stamp?.command === command.id);
    return binned.length > 0 ? describeBinned(root, binned) : undefined;
  }

  #find(name: string): Entry {
    const entries = this.#entries();
    const entry = entries.find((entry) => entry.name === name);
    if (entry !== undefined) return entry;
    const known = entries.map((entry) => `"${entry.name}"`).join(", ");
    const advice = this.others().filter((other) => this.of([other]).has(name))
      .map((other) => ` One of that name is of other data: add --of ${shellWord(other)}`).join("");
    throw new Error(`There is no snapshot "${name}".${known && ` There are: ${known}.`}${advice}`);
  }

  /** Returns the folders in which the store's other servers have their snapshots. */
  #foreignFolders(): string[] {
    const { root, marks } = this.#scope;
    if (marks === undefined) return [];
    return dataEntriesOf(root).map((project) => resolve(root, project, SNAPSHOTS_FOLDER))
      .flatMap((parent) => dataEntriesOf(parent).map((service) => join(parent, service)))
      .filter((folder) => folder !== resolve(this.#folder));
  }

  #allEntries(): Entry[] {
    const own = foldersIn(this.#folder).filter(isWhole).map(readEntry);
    return [...own, ...this.#foreignFolders().flatMap(foreignEntriesIn)]
      .sort((a, b) => Date.parse(b.savedAt) - Date.parse(a.savedAt));
  }

  #isOwn({ marks }: Entry): boolean {
    const own = this.#scope.marks;
    return marks === undefined || own === undefined || marks.some((mark) => own.includes(mark));
  }

  #entries(): Entry[] {
    return withUniqueNames(this.#allEntries().filter((entry) => this.#isOwn(entry)));
  }

  #newFolder(): string {
    const folder = join(this.#folder, crypto.randomUUID());
    makePrivateFolder(folder);
    return folder;
  }

  #describe(folder: string, name: string): void {
    // It must be later than the one that it replaces, even if the clock has been set back.
    const replaced = this.#entries().find((entry) => entry.name === name);
    const timeMs = Math.max(systemClock.now(), replaced ? Date.parse(replaced.savedAt) + 1 : 0);
    writeInfo({ folder, name, savedAt: new Date(timeMs).toISOString(), marks: this.#scope.marks });
  }
}
