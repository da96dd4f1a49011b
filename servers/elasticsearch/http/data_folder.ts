/**
 * The folder of a server.
 *
 *     NAME/               an index, as `SearchIndex.open()` writes it
 *     _server.json        {@linkcode ServerState}: all that Elasticsearch's API knows and an index does not
 *     _server.copy.json   the same, for a repair; it may be absent, as when it could not be written
 *     _lock
 *     _deleted-HASH/      an index that was deleted, by the SHA-256 of its name, until the state
 *                         says so too; or one that is being created, which a crash takes back
 *
 * The name of an index never starts with `_`, and with a dot only as the `.ds-` of a data stream's index.
 */
import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { join } from "node:path";
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import { RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { lockFile, type StorageLock } from "../../../_internal/disk/lock_file.ts";
import { makePrivateFolder } from "../../../_internal/disk/private_files.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { type Log, logEntry } from "../../../_internal/log.ts";
import { absolutePath } from "../../../_internal/platform.ts";
import { parseExact, stringifyExact } from "../_exact_json.ts";
import { SearchError } from "../errors.ts";
import { repairCommand } from "../storage/advice.ts";
import { isIndexFolder } from "../storage/folder.ts";
import { dictionary, type Json } from "./_reader.ts";
import type { Settings } from "./_settings.ts";

export interface Alias {
  filter?: Json;
  is_write_index?: boolean;
  is_hidden?: boolean;
  index_routing?: string;
  search_routing?: string;
}

export interface IndexInfo {
  uuid: string;
  createdAtMs: number;
  settings: Settings;
  /** The mapping without its fields. */
  root: Json;
  aliases: Record<string, Alias>;
  isClosed?: boolean;
  /** The data stream whose documents it holds. */
  stream?: { name: string; timestampField: string };
}

export type TemplateKind = "index_template" | "component_template" | "template";

/** The kinds of definitions that are kept by name. A state may lack all but the templates. */
export type StoredKind =
  | TemplateKind
  | "script"
  | "pipeline"
  | "search_pipeline"
  | "ilm_policy"
  | "ism_policy"
  | "stream_lifecycle";

export interface ServerState {
  format: number;
  /** This server's place among the servers, and their number. Both decide which ids it holds. */
  node: [place: number, count: number];
  indexes: Record<string, IndexInfo>;
  templates:
    & Record<TemplateKind, Record<string, Json>>
    & Partial<Record<StoredKind, Record<string, Json>>>;
  /** The persistent settings of the cluster. */
  settings: Settings;
}

const files = new RealFileSystem();

const FORMAT = 1;
/** Format 2 adds data streams, whose folders a reader of format 1 does not see. Only a state with one has it. */
const STREAM_FORMAT = 2;
const STATE_MEMBERS = ["format", "node", "indexes", "templates", "settings"];
const INDEX_MEMBERS = ["uuid", "createdAtMs", "settings", "root", "aliases"];
const TEMPLATE_KINDS = ["index_template", "component_template", "template"];
const STATE = "_server.json";
const COPY = "_server.copy.json";
const LOCK = "_lock";
const DELETED = "_deleted-";
/** The `uuid` of an index that was not created through the API. */
export const NO_UUID = "_na_";

/** The place in a state that a repair has made. The next server puts its own there. */
const UNKNOWN_NODE: ServerState["node"] = [0, 0];

export function emptyState(node: ServerState["node"]): ServerState {
  const templates = { index_template: {}, component_template: {}, template: {} };
  return { format: FORMAT, node, indexes: {}, templates, settings: {} };
}

/** Tells whether a server has used a folder. */
export function isDataFolder(path: string): boolean {
  return [STATE, COPY, LOCK].some((name) => fs.existsSync(join(path, name)));
}

function markerOf(index: string): string {
  return DELETED + createHash("sha256").update(index).digest("hex");
}

function textOf(state: ServerState): string {
  const hasStreams = Object.values(state.indexes).some(({ stream }) => stream);
  return stringifyExact({ ...state, format: hasStreams ? STREAM_FORMAT : FORMAT });
}

/** A flipped bit in a name leaves valid JSON. A newer format may have other members. */
function isWhole(state: ServerState): boolean {
  const has = (object: object, names: string[]) => names.every((name) => name in object);
  if (state.format > STREAM_FORMAT) return true;

  return has(Object(state), STATE_MEMBERS) && has(state.templates, TEMPLATE_KINDS) &&
    Object.values(state.indexes).every((info) => has(info, INDEX_MEMBERS));
}

/** Returns nothing if the file is missing or damaged. */
function readState(path: string): ServerState | undefined {
  if (!fs.existsSync(path)) return undefined;
  try {
    const state = parseExact<ServerState | null>(fs.readFileSync(path, "utf8"));
    return state !== null && isWhole(state) ? state : undefined;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

function removeContents(folder: string): void {
  for (const name of fs.readdirSync(folder)) fs.rmSync(join(folder, name), { recursive: true });
}

export class DataFolder {
  readonly #path: string;
  readonly #lock: StorageLock;
  readonly #log: Log;
  /** Whether a server had the folder before, so that its state must be there. */
  readonly #wasServed: boolean;
  #hasVanished = false;

  constructor(path: string, log: Log) {
    this.#path = absolutePath(path);
    this.#log = log;
    this.#wasServed = isDataFolder(this.#path);
    const has = (...names: string[]) => fs.existsSync(join(this.#path, ...names));
    if (has("manifest") && !has(STATE)) {
      throw this.#error("invalid_argument", "it is an index itself; give the folder above it");
    }
    const foreign = has() && !this.#wasServed && this.#entries()
      .find(({ name }) => !has(name, "manifest"));
    if (foreign) {
      throw this.#error(
        "invalid_argument",
        `it holds "${foreign.name}", which is not a search index`,
      );
    }
    makePrivateFolder(this.#path);
    const lock = lockFile(join(this.#path, LOCK));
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
      .filter(({ name }) => !/^(?:_|\.(?!ds-)|lost\+found$)/.test(name));
  }

  indexNames(): string[] {
    return this.#entries().filter((entry) => !entry.isFile()).map(({ name }) => name);
  }

  pathOf(index: string): string {
    return join(this.#path, index);
  }

  /** Looks whether the folder is still there, and returns a sentence if it is not. */
  problem(): string | undefined {
    if (!this.#hasVanished && this.#lock.isLost?.()) {
      this.#hasVanished = true;
      this.#log(logEntry("error", "data was deleted while in use", { path: this.#path }));
    }
    return this.#hasVanished ? `${this.#path} was deleted or replaced while in use` : undefined;
  }

  requirePresent(): void {
    const problem = this.problem();
    if (problem) throw new SearchError("unavailable", `Cannot change the indexes: ${problem}`);
  }

  #advice(purpose: string): string {
    return `Run \`${repairCommand("--data", this.#path)}\` while no server runs, ${purpose}`;
  }

  #has(name: string): boolean {
    return fs.existsSync(this.pathOf(name));
  }

  /** Returns nothing if there is no state yet. */
  #stored(): ServerState | undefined {
    const state = readState(this.pathOf(STATE));
    const isNeeded = this.#has(STATE) || this.#has(COPY) ||
      this.#wasServed && this.indexNames().length > 0;
    if (state !== undefined || !isNeeded) return state;
    const purpose = readState(this.pathOf(COPY)) === undefined
      ? "to go on without aliases, templates and settings"
      : "to restore it from its copy";
    const fault = this.#has(STATE) ? "is damaged" : "is missing";
    throw this.#error("corrupt", `${STATE} ${fault}. ${this.#advice(purpose)}`);
  }

  #isMissing(index: string): boolean {
    return !this.#has(index) || !isIndexFolder(fs.readdirSync(this.pathOf(index)));
  }

  /**
   * Reads the state, and finishes removals that a crash has interrupted.
   *
   * @param node The server's place, if the folder is to be served.
   */
  read(node?: ServerState["node"]): ServerState {
    const stored = this.#stored();
    const state = stored ?? emptyState(node ?? UNKNOWN_NODE);
    if (state.format !== FORMAT && state.format !== STREAM_FORMAT) {
      throw this.#error(
        "unsupported",
        `it has format ${state.format}, and this version reads up to ${STREAM_FORMAT}`,
      );
    }
    const isOther = node && ![`${node}`, `${UNKNOWN_NODE}`].includes(`${state.node}`);
    if (isOther && this.indexNames().length > 0) {
      const [was, now] = [state.node, node].map(([place, count]) => `node ${place} of ${count}`);
      throw this.#error("invalid_argument", `it holds the documents of ${was}, and this is ${now}`);
    }
    // A killed process may have left a rename unsynced.
    files.syncDirectory(this.#path);
    for (const marker of this.#markers()) removeContents(marker);
    // A state without a copy may still list indexes whose folders were deleted on purpose.
    const isOld = !this.#has(COPY);
    const indexes = Object.entries(state.indexes).filter(([index, { uuid }]) => {
      if (this.#has(index) || uuid === NO_UUID) return true;
      if (this.#has(markerOf(index))) return false;
      if (isOld) this.#log(logEntry("warn", "forgot an index whose folder is gone", { index }));
      return !isOld;
    });
    const current = { ...state, node: node ?? state.node, indexes: dictionary(indexes) };
    if (stored === undefined) this.write(current);
    else if (stringifyExact(readState(this.pathOf(COPY)) ?? null) !== textOf(current)) {
      this.writeUnlessFull(current);
    }
    return current;
  }

  /** Returns a message for each index of the state whose folder is missing or holds no index. */
  losses({ indexes }: ServerState): Map<string, string> {
    const lost = Object.keys(indexes)
      .filter((name) => indexes[name]!.uuid !== NO_UUID && this.#isMissing(name));
    const advice = this.#advice("or delete the index, to go on without it");
    return new Map(lost.map((name) => [
      name,
      `The files of the index in ${this.pathOf(name)}, with its manifest, are missing. ${advice}`,
    ]));
  }

  /** Restores a missing or damaged state from its copy, or else starts an empty one. */
  repairState(): void {
    if (readState(this.pathOf(STATE)) !== undefined) return;
    const copy = readState(this.pathOf(COPY));
    this.write(copy ?? emptyState(UNKNOWN_NODE));
    const done = copy
      ? "restored the state from its copy"
      : "gave up aliases, templates and settings";
    this.#log(logEntry("warn", done, { file: this.pathOf(STATE) }));
  }

  #markers(): string[] {
    return fs.readdirSync(this.#path).filter((name) => name.startsWith(DELETED))
      .map((name) => this.pathOf(name));
  }

  /** @param draft A folder from {@linkcode startDraft}, which stays. */
  write(state: ServerState, draft?: string): void {
    this.requirePresent();
    const text = textOf(state);
    replaceContents(this.pathOf(STATE), text);
    // The change has taken effect, so nothing below may refuse it.
    try {
      replaceContents(this.pathOf(COPY), text);
      for (const marker of this.#markers()) {
        if (marker !== draft) fs.rmSync(marker, { recursive: true });
      }
    } catch {
      fs.rmSync(this.pathOf(COPY), { force: true });
    }
  }

  /** For a state that differs from the stored one only by what the folder itself shows. */
  writeUnlessFull(state: ServerState): void {
    try {
      this.write(state);
    } catch (error) {
      if (!isDiskFull(error)) throw error;
    }
  }

  /** Returns the path at which to create an index. It counts as deleted until it is adopted. */
  startDraft(index: string): string {
    const draft = this.pathOf(markerOf(index));
    if (fs.existsSync(draft)) removeContents(draft);
    return draft;
  }

  /** Stores a state that has a new index, and then gives the closed draft its name. */
  adoptDraft(index: string, state: ServerState): void {
    const draft = this.pathOf(markerOf(index));
    this.write(state, draft);
    files.rename(draft, this.pathOf(index));
    files.syncDirectory(this.#path);
  }

  /** Takes back a creation that has failed at any step, given the state before it. */
  abandonDraft(index: string, state: ServerState): void {
    if (this.problem() !== undefined) return;
    this.remove(index);
    this.writeUnlessFull(state);
  }

  /** Deletes an index durably. That needs no room on the disk. */
  remove(index: string): void {
    if (this.problem() !== undefined || !this.#has(index)) return;
    const marker = this.pathOf(markerOf(index));
    fs.rmSync(marker, { recursive: true, force: true });
    files.rename(this.pathOf(index), marker);
    files.syncDirectory(this.#path);
    removeContents(marker);
  }

  close(): void {
    this.#lock.release();
  }
}
