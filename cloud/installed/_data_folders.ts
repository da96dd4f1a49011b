/**
 * The folders of one installed server: the one that it runs on, and the copies that it has captured.
 *
 * A server is copied once for as long as no client uses it, and each fork is a clone of that copy. Each capture
 * adds an empty file `FOLDER.UUID` to the workspace, which keeps the copy until the fork that it was for has ended.
 */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { Mutex } from "../../_internal/sync/mutex.ts";
import type { DriverContext } from "../drivers/driver.ts";
import { reserveReports } from "../drivers/server_exits.ts";
import { copyTree } from "./_copy_tree.ts";
import { readDeclared } from "./_declared.ts";
import { describeChoice, findProgram, isDeclared, type Program } from "./_find_program.ts";
import { explainFullDisk, type Measure, sizeBytesOf } from "./_full_disk.ts";
import type { Installation } from "./types.ts";
import { removeFolder, Workspace } from "./_workspace.ts";

/** A server's data at one moment. Nothing changes its folder. */
export interface Copy {
  /** The workspace. */
  readonly root: string;
  readonly folder: string;
  /** The file that keeps the folder. */
  readonly claim: string;
  readonly program: Program;
}

/** The settings that both drivers have. */
export interface InstalledSettings {
  readonly installed?: Installation;
  readonly version?: string | number;
}

type Context = Pick<
  DriverContext<InstalledSettings, Copy>,
  "settings" | "folder" | "data" | "warn"
>;

/**
 * Where the data rests in a host's folder while its server is stopped. The server cannot run there: the path is
 * too long for a socket, and no other user can enter it.
 */
const RESTING_FOLDER = "installed";

export class DataFolders implements AsyncDisposable {
  readonly workspace: Workspace;
  readonly program: Program;
  readonly #context: Context;
  /** The copies that this server has made. */
  readonly #copies = new Set<string>();
  /** One backup would remove the log that another needs. */
  readonly #mutex = new Mutex();
  /** The copy that equals the server's data, if one does. */
  #current: string | undefined;
  #useCount = 0;

  private constructor(workspace: Workspace, program: Program, context: Context) {
    this.workspace = workspace;
    this.program = program;
    this.#context = context;
  }

  static async open(kind: string, context: Context): Promise<DataFolders> {
    const { data, settings: { installed, version } } = context;
    if (data !== undefined) {
      return new DataFolders(Workspace.join(data.root), data.program, context);
    }

    const declared = readDeclared(kind, undefined, version);
    const program = installed?.program ?? findProgram(kind, kind, declared);
    if (installed?.program === undefined && !isDeclared(program, declared)) {
      context.warn(`it is ${describeChoice(program, declared)}`);
    }

    reserveReports();
    await using resources = new AsyncDisposableStack();
    const workspace = resources.use(await Workspace.create());
    const folders = new DataFolders(workspace, workspace.bringWithinReach(program), context);
    resources.move();
    return folders;
  }

  /** Returns a folder with the data that the server is to start with, unless this is its first start. */
  async takeExisting(): Promise<string | undefined> {
    const { data, folder } = this.#context;
    if (data !== undefined) return await this.clone(data.folder);
    if (folder === undefined || !existsSync(join(folder, RESTING_FOLDER))) return undefined;

    const own = this.workspace.makeFolder();
    await this.#move(join(folder, RESTING_FOLDER), own);
    this.workspace.handOver(own);
    return own;
  }

  /** Returns a new folder for the server to run on, with the data of a copy. */
  clone(copy: string): Promise<string> {
    return this.#fillFolder(
      () => sizeBytesOf(copy),
      (folder) => copyTree(this.workspace, copy, folder),
    );
  }

  /** Returns a new folder that `write` has filled. A failure frees its space. */
  async #fillFolder(measure: Measure, write: (folder: string) => Promise<void>): Promise<string> {
    let folder: string | undefined;
    try {
      folder = this.workspace.makeFolder();
      await write(folder);
      return folder;
    } catch (error) {
      if (folder !== undefined) removeFolder(folder);
      throw await explainFullDisk(error, this.workspace, measure);
    }
  }

  /** Notes that the server's data equals a copy. */
  noteEqualTo(copy: string): void {
    this.#current = copy;
  }

  /** Notes that a client may have changed the data. */
  noteUse(): void {
    this.#current = undefined;
    this.#useCount++;
  }

  /** Returns a copy of the server's data. If there is none yet, `write` fills an empty folder with one. */
  capture(measure: Measure, write: (folder: string) => Promise<void>): Promise<Copy> {
    return this.#mutex.run(async () => {
      const folder = this.#current ?? await this.#makeCopy(measure, write);
      const claim = `${folder}.${crypto.randomUUID()}`;
      writeFileSync(claim, "");
      return { root: this.workspace.root, folder, claim, program: this.program };
    });
  }

  async #makeCopy(measure: Measure, write: (folder: string) => Promise<void>): Promise<string> {
    const names = readdirSync(this.workspace.root);
    for (const copy of this.#copies) {
      if (names.some((name) => name.startsWith(`${basename(copy)}.`))) continue;
      this.#copies.delete(copy);
      removeFolder(copy);
    }

    const useCount = this.#useCount;
    const folder = await this.#fillFolder(measure, write);
    this.#copies.add(folder);
    if (this.#useCount === useCount) this.#current = folder;
    return folder;
  }

  /** Writes a copy into a host's folder, where the first start of a fork finds it. */
  async backUp(copy: Copy, folder: string): Promise<void> {
    const target = join(folder, RESTING_FOLDER);
    mkdirSync(target, { mode: 0o700 });
    await copyTree(this.workspace, copy.folder, target).finally(() => rmSync(copy.claim));
  }

  /** Puts the folder of a server that has stopped where its next start looks, or else deletes it. */
  async putAway(own: string): Promise<void> {
    const { folder } = this.#context;
    if (folder === undefined) return removeFolder(own);

    const target = join(folder, RESTING_FOLDER);
    mkdirSync(target, { recursive: true, mode: 0o700 });
    await this.#move(own, target);
  }

  /** @param target An empty folder. */
  async #move(source: string, target: string): Promise<void> {
    try {
      renameSync(source, target);
    } catch {
      // They are on different file systems, or this one does not replace folders.
      await copyTree(this.workspace, source, target);
      removeFolder(source);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#mutex.run(() => this.#copies.forEach(removeFolder));
    const { data } = this.#context;
    if (data !== undefined) rmSync(data.claim, { force: true });
    await this.workspace[Symbol.asyncDispose]();
  }
}
