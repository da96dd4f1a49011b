/** The indexes of this server, with their settings, aliases and templates. */
import { type Log, logEntry } from "../../../_internal/log.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import type { Clock } from "../../../_internal/time.ts";
import { stringifyExact } from "../_exact_json.ts";
import { mappingOf } from "../_internals.ts";
import { extendMapping } from "../_open.ts";
import { isNumeric } from "../_values.ts";
import { SearchError } from "../errors.ts";
import { DEFAULT_SEARCH_LIMITS, type SearchLimits } from "../options.ts";
import { defined } from "../query_string/leaves.ts";
import type { Schema } from "../schema.ts";
import { SearchIndex } from "../search_index.ts";
import { classOf } from "./_classes.ts";
import { ROUTING } from "./fields/routing.ts";
import {
  type Alias,
  DataFolder,
  emptyState,
  type IndexInfo,
  NO_UUID,
  type ServerState,
  type StoredKind,
} from "./data_folder.ts";
import { Dialect } from "./_dialect.ts";
import { Failure, illegal, noSuchIndex } from "./_failure.ts";
import { mergeRoots } from "./fields/runtime.ts";
import { numberField, type ReadMappings, readMappings } from "./_mappings.ts";
import { checkIndexName } from "./_names.ts";
import { dictionary, type Json, own } from "./_reader.ts";
import { readSettings, type Settings, type Tuning, withSettings } from "./_settings.ts";
import type { SearchHttpLimits } from "./limits.ts";
import type { SearchHandlerOptions } from "./options.ts";

/** An open index. */
export interface Entry {
  readonly index: SearchIndex;
  tuning: Tuning;
  limits: SearchLimits;
  dynamicField: ReadMappings["dynamicField"];
  source: ReadMappings["source"];
  isRouted: boolean;
  requiresRouting: boolean;
}

/** The part of an entry that a search reads. */
export interface SearchedEntry extends Pick<Entry, "tuning" | "limits" | "source" | "isRouted"> {
  readonly index: Pick<SearchIndex, "schema">;
}

export type AliasChanges = [index: string, alias: string, definition: Alias | null][];

/** A change that every server makes. Each can be repeated. */
export type Change =
  /** The index stays hidden from requests until it is published, when all servers have it. */
  | { type: "create"; name: string; info: IndexInfo; mappings: Json; mayExist: boolean }
  | { type: "publish"; name: string }
  | { type: "delete"; names: string[] }
  | { type: "closed"; names: string[]; isClosed: boolean }
  | { type: "mappings"; name: string; mappings: Json }
  | { type: "settings"; name: string; settings: Json }
  | { type: "aliases"; changes: AliasChanges }
  | { type: "template"; kind: StoredKind; name: string; body: Json | null }
  | { type: "cluster"; persistent: Json; transient: Json };

export interface CatalogOptions
  extends Pick<SearchHandlerOptions, "dataDir" | "indexes" | "sync" | "version"> {
  place: ServerState["node"];
  limits: SearchHttpLimits;
  log: Log;
  clock: Clock;
}

const MAX_NOTED = 1_000;
/** Stands for all policies among the settings that have been noted. */
const POLICIES = "";
const NO_INFO: IndexInfo = { uuid: NO_UUID, createdAtMs: 0, settings: {}, root: {}, aliases: {} };

function withEntry<Value>(table: Record<string, Value>, name: string, value: Value | null) {
  const copy = dictionary(Object.entries(table));
  if (value === null) delete copy[name];
  else copy[name] = value;
  return copy;
}

function checkSort({ index, tuning }: Entry): void {
  for (const name of tuning.sort.flatMap(Object.keys)) {
    const field = mappingOf(index).field(name);
    if (field?.name !== name) throw illegal(`unknown index sort field:[${name}]`);
    const hasColumn = field.type === "keyword" || field.type === "ip" || isNumeric(field.type);
    if (!hasColumn || field.nestedPath !== "") throw illegal(`invalid index sort field:[${name}]`);
  }
}

export class Catalog {
  readonly dialect: Dialect;
  state: ServerState;
  transient: Settings = {};
  readonly #options: CatalogOptions;
  #folder: DataFolder | undefined;
  /** An index that cannot be opened fails its own requests only. */
  readonly #entries = new Map<string, Entry | Failure>();
  /** The indexes that are not published yet, each with its definition. */
  readonly #hidden = new Map<string, string>();
  readonly #noted = new Set<string>();
  readonly #changes = new Mutex();
  #isClosed = false;

  private constructor(options: CatalogOptions) {
    this.#options = options;
    this.dialect = new Dialect(options.version);
    this.state = emptyState(options.place);
  }

  static async open(options: CatalogOptions): Promise<Catalog> {
    const catalog = new Catalog(options);
    try {
      await catalog.#load();
    } catch (error) {
      await catalog.close();
      throw error;
    }
    return catalog;
  }

  async #load(): Promise<void> {
    const { dataDir, indexes = {}, place, log, clock } = this.#options;
    this.#folder = dataDir === undefined ? undefined : new DataFolder(dataDir, log);
    this.state = this.#folder?.read(place) ?? this.state;
    const losses = this.#folder?.losses(this.state) ?? new Map<string, string>();
    for (const [name, index] of Object.entries(indexes)) {
      checkIndexName(name);
      this.#entries.set(name, { index, ...this.#tune(this.info(name)) });
    }
    for (const name of new Set([...this.#folder?.indexNames() ?? [], ...losses.keys()])) {
      if (this.#entries.has(name)) continue;
      try {
        if (losses.has(name)) throw new SearchError("corrupt", losses.get(name)!);
        this.#entries.set(name, await this.#open(this.#folder!.pathOf(name), this.info(name), {}));
      } catch (error) {
        log(logEntry("error", "cannot open an index", { index: name, error }, clock));
        const failure = new Failure(503, "no_shard_available_action_exception", messageOf(error));
        this.#entries.set(name, failure);
      }
    }
    const kept = Object.entries(this.state.indexes).filter(([name]) => this.#entries.has(name));
    this.state = { ...this.state, indexes: dictionary(kept) };
  }

  #tune({ settings, root }: IndexInfo): Omit<Entry, "index"> {
    const tuning = readSettings(settings), limits = { ...DEFAULT_SEARCH_LIMITS };
    for (const name of Object.keys(limits) as (keyof SearchLimits)[]) {
      limits[name] = tuning.limits[name] ?? this.#options.limits[name];
    }
    const { dynamicField, source, isRouted, requiresRouting } = readMappings(root, settings);
    return { tuning, limits, dynamicField, source, isRouted, requiresRouting };
  }

  /** Loads the analyzers of dynamic templates, which a write cannot wait for. */
  async #loadAnalyzers(index: SearchIndex, { dynamic_templates: templates = [] }: Json) {
    const named = stringifyExact(templates).matchAll(/"(?:search_(?:quote_)?)?analyzer":"(\w+)"/g);
    await mappingOf(index).analysis.load([...named].map(([, name]) => name!));
  }

  async #open(path: string | undefined, info: IndexInfo, schema: Schema): Promise<Entry> {
    const { sync = true, log, clock } = this.#options, tuned = this.#tune(info);
    const index = await SearchIndex.open(path, {
      ...schema,
      refreshIntervalMs: tuned.tuning.refreshIntervalMs,
      limits: tuned.limits,
      dynamicField: (path, value, usual, digits) =>
        entry.dynamicField(path, digits === undefined ? usual : numberField(digits), value),
      sync,
      log,
      clock,
    });
    const entry: Entry = { index, ...tuned };
    try {
      await this.#loadAnalyzers(index, info.root);
    } catch (error) {
      await index.close();
      throw error;
    }
    return entry;
  }

  /** The names of the published indexes, in order. */
  names(): string[] {
    return [...this.#entries.keys()].filter((name) => !this.#hidden.has(name)).sort();
  }

  has(name: string): boolean {
    return this.#entries.has(name) && !this.#hidden.has(name);
  }

  info(name: string): IndexInfo {
    return own(this.state.indexes, name) ?? NO_INFO;
  }

  /** A stored script, pipeline or template. */
  stored(kind: StoredKind, name: string): Json | undefined {
    return own(this.state.templates[kind] ?? {}, name);
  }

  entry(name: string): Entry {
    const entry = this.#entries.get(name) ?? noSuchIndex(name);
    if (entry instanceof Failure) throw entry;
    return entry;
  }

  /** Returns a sentence if the folder is gone. */
  problem(): string | undefined {
    return this.#folder?.problem();
  }

  /** Throws if a change does not fit its index. It changes nothing. */
  async check(change: Change): Promise<void> {
    this.#folder?.requirePresent();
    if (change.type === "delete") {
      const given = change.names.find((name) => Object.hasOwn(this.#options.indexes ?? {}, name));
      if (given) throw illegal(`index [${given}] belongs to the program that serves it`);
    }
    if (change.type !== "mappings" && change.type !== "settings") return;
    const { index, limits } = this.entry(change.name), { info, schema } = this.#changed(change);
    this.#tune(info);
    await this.#loadAnalyzers(index, info.root);
    await extendMapping(mappingOf(index), schema, limits);
  }

  #changed(
    change: Change & { type: "mappings" | "settings" },
  ): { info: IndexInfo; schema: Schema } {
    const info = this.info(change.name);
    if (change.type === "mappings") {
      const { schema, root, requiresRouting } = readMappings(change.mappings, info.settings);
      // A stored index that has not kept its documents' routings cannot begin to follow them.
      if (!requiresRouting) delete schema.fields?.[ROUTING];
      return { info: { ...info, root: mergeRoots(info.root, root) }, schema };
    }
    const settings = withSettings(info.settings, change.settings);
    const { analysis } = readSettings(settings);
    return { info: { ...info, settings }, schema: defined<Schema>({ analysis }) };
  }

  /** Makes changes one after the other. */
  apply(change: Change): Promise<void> {
    return this.#changes.run(() => this.#apply(change));
  }

  #save(changed: Partial<ServerState>): void {
    const state = { ...this.state, ...changed };
    this.#folder?.write(state);
    this.state = state;
  }

  async #apply(change: Change): Promise<void> {
    if (this.#isClosed) throw new Failure(503, "node_closed_exception", "the server is closing");
    await this.check(change);
    switch (change.type) {
      case "create":
        return await this.#create(change);
      case "publish":
        return void this.#hidden.delete(change.name);
      case "delete":
        return await this.#delete(change.names);
      case "mappings":
      case "settings": {
        const { info, schema } = this.#changed(change);
        return await this.#update(change.name, info, schema);
      }
      case "aliases": {
        let { indexes } = this.state;
        for (const [name, alias, definition] of change.changes) {
          const info = own(indexes, name) ?? NO_INFO;
          const aliases = withEntry(info.aliases, alias, definition);
          indexes = withEntry(indexes, name, { ...info, aliases });
        }
        return this.#save({ indexes });
      }
      case "closed": {
        let { indexes } = this.state;
        for (const name of change.names) {
          indexes = withEntry(indexes, name, { ...this.info(name), isClosed: change.isClosed });
        }
        return this.#save({ indexes });
      }
      case "template": {
        const { templates } = this.state, { kind, name, body } = change;
        if (body && (/policy|lifecycle/.test(kind) || Object(body.template).lifecycle)) {
          this.#notePolicy(name);
        }
        return this.#save({
          templates: { ...templates, [kind]: withEntry(templates[kind] ?? {}, name, body) },
        });
      }
      case "cluster":
        this.#save({ settings: withSettings(this.state.settings, change.persistent) });
        this.transient = withSettings(this.transient, change.transient);
    }
  }

  async #create({ name, info, mappings, mayExist }: Change & { type: "create" }): Promise<void> {
    const { limits, log, clock } = this.#options;
    const definition = stringifyExact([info.settings, mappings]);
    checkIndexName(info.stream ? name.slice(1) : name);
    if (this.#entries.has(name)) {
      if (mayExist || this.#hidden.get(name) === definition) return;
      const reason = `index [${name}/${this.info(name).uuid}] already exists`;
      throw new Failure(400, "resource_already_exists_exception", reason, { index: name });
    }
    if (this.#entries.size >= limits.maxIndexes) {
      throw illegal(`the server has its limit of ${limits.maxIndexes} indexes, maxIndexes`);
    }
    if (this.#folder?.indexNames().includes(name)) {
      throw illegal(`the folder of [${name}] has appeared since the start: restart the server`);
    }
    const { schema, root } = readMappings(mappings, info.settings);
    const { analysis } = readSettings(info.settings);
    const folder = this.#folder;
    const stored = { ...info, root };
    const state = { ...this.state, indexes: withEntry(this.state.indexes, name, stored) };

    let entry: Entry | undefined;
    try {
      const draft = folder?.startDraft(name);
      entry = await this.#open(draft, stored, defined<Schema>({ ...schema, analysis }));
      checkSort(entry);
      if (folder !== undefined) {
        await entry.index.close();
        folder.adoptDraft(name, state);
        entry = await this.#open(folder.pathOf(name), stored, {});
      }
      this.state = state;
    } catch (error) {
      await entry?.index.close().catch(() => {});
      folder?.abandonDraft(name, this.state);
      throw error;
    }
    this.#entries.set(name, entry);
    this.#hidden.set(name, definition);
    log(logEntry("info", "created an index", { index: name }, clock));
    this.#noteTuning(info.settings);
  }

  /** Logs each setting that has no effect, when it is first given. */
  #noteTuning(given: Settings): void {
    const { log, clock } = this.#options;
    const settings = Object.keys(given)
      .filter((name) => !this.#noted.has(name) && classOf("settings", name) === "tuning");
    if (settings.length === 0 || this.#noted.size > MAX_NOTED) return;
    for (const name of settings) this.#noted.add(name);
    log(logEntry("info", "stored settings that have no effect here", { settings }, clock));
  }

  #notePolicy(policy: string): void {
    const { log, clock } = this.#options;
    if (this.#noted.has(POLICIES)) return;
    this.#noted.add(POLICIES);
    const message = "stored a lifecycle policy; no policy rolls over or deletes an index here";
    log(logEntry("warn", message, { policy }, clock));
  }

  async #update(name: string, info: IndexInfo, schema: Schema): Promise<void> {
    const entry = this.entry(name), tuned = this.#tune(info), before = this.info(name);
    // The state comes first, since it can be taken back and the schema cannot.
    const { indexes } = this.state, isNew = stringifyExact(info) !== stringifyExact(before);
    if (isNew) this.#save({ indexes: withEntry(indexes, name, info) });
    try {
      await entry.index.extend(schema);
    } catch (error) {
      this.state = { ...this.state, indexes };
      if (isNew) this.#folder?.writeUnlessFull(this.state);
      throw error;
    }
    await this.#loadAnalyzers(entry.index, info.root);
    this.#noteTuning(info.settings);
    const { tuning: { refreshIntervalMs }, limits } = Object.assign(entry, tuned);
    if (info.settings !== before.settings) entry.index.configure({ refreshIntervalMs, limits });
  }

  async #delete(names: string[]): Promise<void> {
    const { log, clock } = this.#options;
    for (const name of names) {
      const entry = this.#entries.get(name);
      if (entry === undefined) continue;
      this.#entries.delete(name);
      this.#hidden.delete(name);
      // On a full disk closing fails, and deleting is the remedy.
      if (!(entry instanceof Failure)) await entry.index.close().catch(() => {});
      this.#folder?.remove(name);
      this.state = { ...this.state, indexes: withEntry(this.state.indexes, name, null) };
      log(logEntry("info", "deleted an index", { index: name }, clock));
    }
    this.#folder?.writeUnlessFull(this.state);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#changes.run(() => {});
    const { indexes = {} } = this.#options;
    const closed = await Promise.allSettled(
      [...this.#entries].map(([name, entry]) =>
        entry instanceof Failure || Object.hasOwn(indexes, name) ? undefined : entry.index.close()
      ),
    );
    this.#folder?.close();
    for (const result of closed) if (result.status === "rejected") throw result.reason;
  }
}
