import type { FileSystem } from "../../_internal/disk/file_system.ts";
import { readContents } from "../common/disk/read_contents.ts";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { TimeSeriesError } from "./errors.ts";

const VERSION = 1;

/** A small file in a store's folder that holds no samples or lines: `{"version":1,"state":…}`. */
export class StateFile<State> {
  constructor(readonly files: FileSystem, readonly folder: string, readonly name: string) {}

  /** @throws {TimeSeriesError} With the code `corrupt`, if it is there but unreadable. */
  read(): State | undefined {
    if (!this.files.list(this.folder).includes(this.name)) return undefined;
    const path = `${this.folder}/${this.name}`;
    try {
      return this.#parse(path);
    } catch (error) {
      const message = `Cannot read ${path}: ${messageOf(error)}. Restore it or delete it`;
      throw new TimeSeriesError("corrupt", message);
    }
  }

  /**
   * Reads a file that the server can do without. One that is unreadable, or that `isSound` refuses or throws
   * for, is renamed to `NAME.damaged`.
   */
  salvage(
    isSound: (state: State) => boolean,
    report: (path: string, reason: string) => void,
  ): State | undefined {
    if (!this.files.list(this.folder).includes(this.name)) return undefined;
    const path = `${this.folder}/${this.name}`;
    let reason = "a part of it is missing";
    try {
      const state = this.#parse(path);
      if (isSound(state)) return state;
    } catch (error) {
      reason = messageOf(error);
    }
    this.files.rename(path, `${path}.damaged`);
    report(`${path}.damaged`, reason);
  }

  #parse(path: string): State {
    const json = JSON.parse(new TextDecoder().decode(readContents(this.files, path)));
    if (json.version !== VERSION) throw new Error(`its version is ${json.version}`);
    return json.state;
  }

  write(state: State): void {
    const text = JSON.stringify({ version: VERSION, state });
    replaceContents(`${this.folder}/${this.name}`, text, this.files);
  }
}
