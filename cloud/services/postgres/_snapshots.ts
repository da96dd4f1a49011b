/**
 * Saves the state of a running server under a name, and returns to it.
 *
 * A restore copies the snapshot to `sql.restoring` beside the server's folder, checks the copy, and renames
 * it to `sql.restored`. It then stops the server, moves its folder away as the snapshot `before-restore`, and
 * puts the copy in its place. A start that finds only `sql.restored` completes that. Each folder moves with the
 * settings of its first start, with which the server then runs.
 */
import { existsSync, readdirSync } from "node:fs";
import { messageOf } from "../../../_internal/message_of.ts";
import { changesSince, type TableChange } from "../../../orm/engine/internal.ts";
import { Engine, type EngineOptions } from "../../../orm/engine/mod.ts";
import { replacementOf } from "../../stack/data_folder.ts";
import {
  copyFirstStart,
  firstStartFileOf,
  forgetFirstStart,
} from "../../stack/first_start_settings.ts";
import { moveTree, removeTree } from "../../stack/move_tree.ts";
import { isEntryOf } from "../../stack/defined_service.ts";
import type { SnapshotReply, SnapshotRequest, SnapshotScope } from "../../stack/snapshots.ts";
import { POSTGRES } from "./definition.ts";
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
}

const stagingOf = (folder: string): string => `${folder}.restoring`;

function takeReplacement(folder: string): void {
  copyFirstStart(replacementOf(folder), folder);
  moveTree(replacementOf(folder), folder);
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
      case "restore":
        await this.#restore(name, store.dataOf(name));
        this.#store.noteRestore(this.#host.folder);
        return { done: `Restored "${name}". The state that it replaced is "${BEFORE_RESTORE}".` };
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
