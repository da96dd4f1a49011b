/**
 * Saves the state of a running server under a name, and returns to it.
 *
 * A restore copies the snapshot to `sql.restoring` beside the server's folder, checks the copy, and renames
 * it to `sql.restored`. It then stops the server, moves its folder away as the snapshot `before-restore`, and
 * puts the copy in its place. A start that finds only `sql.restored` completes that. Each folder moves with the
 * settings of its first start, with which the server then runs.
 */
import { existsSync, readdirSync } from "node:fs";
import { commandLine } from "../../../_internal/cli/command_name.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { changesSince, type TableChange } from "../../../servers/postgres/internal.ts";
import { Engine, type EngineOptions } from "../../../servers/postgres/mod.ts";
import { replacementOf } from "../../stack/data_folder.ts";
import {
  copyFirstStart,
  describeUnknownLogin,
  firstStartFileOf,
  forgetFirstStart,
  withFirstStart,
} from "../../stack/first_start_settings.ts";
import { moveTree, removeTree } from "../../stack/move_tree.ts";
import { isEntryOf } from "../../stack/defined_service.ts";
import type { SnapshotReply, SnapshotRequest, SnapshotScope } from "../../stack/snapshots.ts";
import { FIRST_START_SETTINGS, POSTGRES } from "./definition.ts";
import {
  BEFORE_RESTORE,
  checkName,
  isBeforeRestore,
  SnapshotStore,
} from "../../stack/snapshot_store.ts";

/** The parts of a server that its snapshots need. */
export interface SnapshotHost {
  readonly scope: SnapshotScope;
  /** The server's folder. */
  readonly folder: string;
  /** Returns the options with which to open that folder, or a copy of it. */
  optionsFor(folder: string): EngineOptions;
  engine(): Engine;
  /** Closes the server's port and its folder. */
  suspend(): Promise<void>;
  /** Opens them again. If it fails, they stay closed. */
  resume(): Promise<void>;
  /** Hears of each restore, once the server runs on its data. */
  readonly onRestore?: (() => void) | undefined;
}

const stagingOf = (folder: string): string => `${folder}.restoring`;

function takeReplacement(folder: string): void {
  copyFirstStart(replacementOf(folder), folder);
  moveTree(replacementOf(folder), folder);
}

/** Returns a line about what a snapshot will do to the login and locale of a server's folder, if they can change. */
function describeLogin(name: string, source: string, folder: string): string | undefined {
  // The servers of `start` keep none.
  const present = withFirstStart(folder, {}, FIRST_START_SETTINGS);
  if (present === undefined) return undefined;
  const saved = withFirstStart(source, {}, FIRST_START_SETTINGS);
  if (saved === undefined) return describeUnknownLogin(`the snapshot "${name}"`, folder);

  const changed = FIRST_START_SETTINGS.filter((setting) => saved[setting] !== present[setting]);
  if (changed.length === 0) return undefined;
  const list = new Intl.ListFormat("en-GB").format(changed);
  return `The server now has the snapshot's ${list}. "${commandLine("env")}" prints its address.`;
}

/** Completes or discards a restore that a crash has interrupted. */
export function recoverRestore(folder: string): void {
  if (!existsSync(folder) && existsSync(replacementOf(folder))) {
    takeReplacement(folder);
  }
  removeTree(replacementOf(folder));
  forgetFirstStart(replacementOf(folder));
  removeTree(stagingOf(folder));
}

/** Its user runs one request at a time. */
export class Snapshots {
  readonly #store: SnapshotStore;
  readonly #host: SnapshotHost;

  constructor(folder: string, host: SnapshotHost) {
    this.#store = new SnapshotStore(folder, host.scope);
    this.#host = host;
  }

  async answer(request: SnapshotRequest): Promise<SnapshotReply> {
    const { action, name = "", replace = false, purge = false, of } = request;
    const store = of === undefined ? this.#store : this.#store.of([of]);
    if (action === "list") return { snapshots: store.list(), others: store.others() };
    checkName(name);
    switch (action) {
      case "save": {
        const note = await this.#save(name, replace, purge);
        return { done: `Saved the snapshot "${name}".`, ...note && { note } };
      }
      case "restore": {
        const note = describeLogin(name, store.dataOf(name), this.#host.folder);
        await this.#restore(name, store.dataOf(name));
        this.#host.onRestore?.();
        this.#store.noteRestore(this.#host.folder);
        const done = `Restored "${name}". The state that it replaced is "${BEFORE_RESTORE}".`;
        return { done, ...note && { note } };
      }
      case "diff":
        return { changes: await this.#changesIn(store.dataOf(name)) };
      case "delete": {
        const note = store.delete(name, purge);
        return { done: `Deleted the snapshot "${name}".`, ...note && { note } };
      }
    }
  }

  async #save(name: string, replace: boolean, purge: boolean): Promise<string | undefined> {
    if (isBeforeRestore(name)) {
      throw new Error(`Restores keep what they replace as "${name}". Choose another name.`);
    }
    if (!replace && this.#store.has(name)) {
      throw new Error(`The snapshot "${name}" exists. Choose another name, or add --replace.`);
    }
    const write = async (folder: string): Promise<void> => {
      await this.#host.engine().backup(folder);
      copyFirstStart(this.#host.folder, folder);
    };
    return await this.#store.add(name, write, purge);
  }

  async #changesIn(source: string): Promise<TableChange[]> {
    await using saved = await Engine.open(source, this.#host.optionsFor(source));
    return await changesSince(saved, this.#host.engine());
  }

  async #restore(name: string, source: string): Promise<void> {
    const { folder } = this.#host;
    try {
      const other = readdirSync(folder).find((entry) => !isEntryOf(POSTGRES, entry));
      if (other !== undefined) throw new Error(`${folder} also holds "${other}"; move that away`);
      await this.#prepare(source);
      await this.#swap();
    } catch (cause) {
      const reason = messageOf(cause).replace(/\.$/, "");
      throw new Error(`Cannot restore "${name}": ${reason}. The data is as it was.`, { cause });
    } finally {
      recoverRestore(folder);
      this.#store.tidy();
    }
  }

  /** Writes the server's next folder. Copying it reads every page, and so checks its checksum. */
  async #prepare(source: string): Promise<void> {
    const { folder } = this.#host;
    // The engine would make a new database of an empty folder.
    if (readdirSync(source).length === 0) throw new Error(`${source} is empty`);
    await using saved = await Engine.open(source, this.#host.optionsFor(source));
    await saved.backup(stagingOf(folder));
    copyFirstStart(existsSync(firstStartFileOf(source)) ? source : folder, replacementOf(folder));
    moveTree(stagingOf(folder), replacementOf(folder));
  }

  async #swap(): Promise<void> {
    const { folder } = this.#host;
    let takeBack: (() => void) | undefined;
    try {
      await this.#host.suspend();
      takeBack = this.#store.adopt(folder);
      takeReplacement(folder);
      await this.#host.resume();
    } catch (error) {
      if (takeBack !== undefined) {
        if (existsSync(folder)) moveTree(folder, replacementOf(folder));
        takeBack();
      }
      await this.#host.resume();
      throw error;
    }
  }
}
