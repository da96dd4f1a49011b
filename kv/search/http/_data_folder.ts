/**
 * The folder of a server.
 *
 *     NAME/          an index, as `SearchIndex.open()` writes it
 *     _server.json   {@linkcode ServerState}: all that Elasticsearch's API knows and an index does not
 *     _lock
 *     _deleted-…/    an index that is being removed
 *
 * The name of an index never starts with `_`.
 */
import * as fs from "node:fs";
import { join } from "node:path";
import { lockFile, type StorageLock } from "../../../_internal/disk/lock_file.ts";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { absolutePath, syncFolder } from "../../../_internal/platform.ts";
import { parseExact, stringifyExact } from "../_exact_json.ts";
import { SearchError } from "../errors.ts";
import type { Json } from "./_reader.ts";
import type { Settings } from "./_settings.ts";

export interface Alias {
  filter?: Json;
  is_write_index?: boolean;
}

export interface IndexInfo {
  uuid: string;
  createdAtMs: number;
  settings: Settings;
  /** The mapping without its fields. */
  root: Json;
  aliases: Record<string, Alias>;
}

export type TemplateKind = "index_template" | "component_template" | "template";

export interface ServerState {
  format: number;
  /** This server's place among the servers, and their number. Both decide which ids it holds. */
  node: [place: number, count: number];
  indexes: Record<string, IndexInfo>;
  templates: Record<TemplateKind, Record<string, Json>>;
  /** The persistent settings of the cluster. */
  settings: Settings;
}

const FORMAT = 1;
const STATE = "_server.json";

export function emptyState(node: ServerState["node"]): ServerState {
  const templates = { index_template: {}, component_template: {}, template: {} };
  return { format: FORMAT, node, indexes: {}, templates, settings: {} };
}

export class DataFolder {
  readonly #path: string;
  readonly #lock: StorageLock;

  constructor(path: string) {
    this.#path = absolutePath(path);
    const has = (...names: string[]) => fs.existsSync(join(this.#path, ...names));
    if (has("manifest") && !has(STATE)) {
      throw this.#error("invalid_argument", "it is an index itself; give the folder above it");
    }
    const foreign = has() && !has(STATE) && this.#entries()
      .find(({ name }) => !has(name, "manifest"));
    if (foreign) {
      throw this.#error(
        "invalid_argument",
        `it holds "${foreign.name}", which is not a search index`,
      );
    }
    makePrivateFolder(this.#path);
    const lock = lockFile(join(this.#path, "_lock"));
    if (typeof lock === "number") {
      throw this.#error(
        "locked",
        `it is in use by ${lock > 0 ? `process ${lock}` : "another process"}`,
      );
    }
    this.#lock = lock;
  }

  #error(code: SearchError["code"], reason: string): SearchError {
    return new SearchError(code, `Cannot serve ${this.#path}: ${reason}`);
  }

  #entries(): fs.Dirent[] {
    return fs.readdirSync(this.#path, { withFileTypes: true })
      .filter(({ name }) => !/^(?:[._]|lost\+found$)/.test(name));
  }

  indexNames(): string[] {
    return this.#entries().filter((entry) => !entry.isFile()).map(({ name }) => name);
  }

  pathOf(index: string): string {
    return join(this.#path, index);
  }

  /** Reads the state, and finishes removals that a crash has interrupted. */
  read(node: ServerState["node"]): ServerState {
    const path = join(this.#path, STATE);
    if (!fs.existsSync(path)) this.write(emptyState(node));
    let state: ServerState;
    try {
      state = parseExact(fs.readFileSync(path, "utf8"));
    } catch (error) {
      throw error instanceof SyntaxError ? this.#error("corrupt", `${STATE} is not JSON`) : error;
    }
    if (state.format !== FORMAT) {
      throw this.#error(
        "unsupported",
        `it has format ${state.format}, and this version reads ${FORMAT}`,
      );
    }
    if (`${state.node}` !== `${node}` && this.indexNames().length > 0) {
      const [was, now] = [state.node, node].map(([place, count]) => `node ${place} of ${count}`);
      throw this.#error("invalid_argument", `it holds the documents of ${was}, and this is ${now}`);
    }
    for (const name of fs.readdirSync(this.#path)) {
      if (name.startsWith("_deleted-")) fs.rmSync(this.pathOf(name), { recursive: true });
    }
    return { ...state, node };
  }

  write(state: ServerState): void {
    replaceContents(join(this.#path, STATE), stringifyExact(state));
  }

  remove(index: string): void {
    if (!fs.existsSync(this.pathOf(index))) return;
    const doomed = this.pathOf(`_deleted-${crypto.randomUUID()}`);
    fs.renameSync(this.pathOf(index), doomed);
    syncFolder(this.#path);
    fs.rmSync(doomed, { recursive: true });
  }

  close(): void {
    this.#lock.release();
  }
}
