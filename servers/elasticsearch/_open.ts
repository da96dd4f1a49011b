/** Opens a store with its schema, and changes that schema. */
import { resolve } from "@std/path";
import { RealFileSystem } from "../../_internal/disk/file_system.ts";
import { type Log, type LogEntry, logEntry, logTornTail, safeLog } from "../../_internal/log.ts";
import type { OptionRules } from "../../_internal/options.ts";
import { copyExact, stringifyExact } from "./_exact_json.ts";
import { RECORD } from "./_json.ts";
import {
  analyzerNames,
  DYNAMIC_RULE,
  type FieldEntry,
  type FlatSchema,
  flatten,
  Mapping,
  mergeEntries,
} from "./_mapping.ts";
import { Rows } from "./_rows.ts";
import { Writer } from "./_writer.ts";
import type { AnalysisSettings } from "./analysis/settings.ts";
import { loadAnalysis } from "./analysis/analyzer.ts";
import { namesSerbian, withoutSerbian } from "./analysis/withdrawn.ts";
import { SearchError } from "./errors.ts";
import type { SearchIndexOptions, SearchLimits } from "./options.ts";
import type { Schema } from "./schema.ts";
import { Folder } from "./storage/folder.ts";
import { load, recover, type Recovery } from "./storage/recover.ts";
import { type Settled, storageError, Store } from "./storage/store.ts";

export const SCHEMA_RULES: OptionRules<Schema> = {
  fields: RECORD,
  dynamic: DYNAMIC_RULE,
  analysis: RECORD,
  meta: "any",
};

function isSame(a: unknown, b: unknown): boolean {
  return stringifyExact(a ?? null) === stringifyExact(b ?? null);
}

/** The names of the analyzers that fields are indexed with, and all words that their definitions lead to. */
function namesForIndexing({ entries, analysis = {} }: FlatSchema): Set<string> {
  const names = new Set(
    entries.flatMap(([, { type, analyzer = "default", normalizer = [] }]) =>
      type === "text" ? analyzer : normalizer
    ),
  );
  for (const name of names) {
    const parts = Object.values(analysis).flatMap((all) => Object.values(all?.[name] ?? {}).flat());
    for (const word of parts.flatMap((part) => `${part}`.split(","))) names.add(word.trim());
  }
  return names;
}

/** Joins two sets of analyzers. What terms on disk may depend on cannot change. */
function mergeAnalysis(old: FlatSchema, added: AnalysisSettings): AnalysisSettings {
  const merged: Record<string, object> = { ...old.analysis };
  const used = namesForIndexing(old);
  for (const [kind, definitions] of Object.entries(added)) {
    const before = old.analysis?.[kind as keyof AnalysisSettings] ?? {};
    for (const [name, definition] of Object.entries(definitions ?? {})) {
      if (namesSerbian(definition) && !isSame(before[name], definition)) {
        throw new SearchError(
          "invalid_argument",
          `Cannot use the ${kind} "${name}": there is no stemmer "serbian"`,
        );
      }
      const isInUse = used.has(name) &&
        (Object.hasOwn(before, name) || kind === "analyzer" && name === "default");
      if (!isInUse || isSame(before[name], definition)) continue;
      throw new SearchError(
        "invalid_argument",
        `Cannot change the ${kind} "${name}": documents may be indexed with it. Index them anew into another folder`,
      );
    }
    merged[kind] = { ...before, ...definitions };
  }
  return merged;
}

function extendFlat(old: FlatSchema, schema: Schema, { maxFields }: SearchLimits): FlatSchema {
  const { fields = {}, analysis, dynamic, meta } = schema;
  const entries = mergeEntries(old.entries, flatten(fields));
  if (entries.length > Math.max(maxFields, old.entries.length)) {
    throw new SearchError(
      "invalid_argument",
      `Cannot add the fields: the limit of ${maxFields} fields is reached`,
    );
  }
  const flat = {
    ...old,
    entries,
    ...analysis && { analysis: mergeAnalysis(old, analysis) },
    ...dynamic !== undefined && { dynamic },
    ...meta !== undefined && { meta },
  };
  return copyExact(flat);
}

async function mappingFor(flat: FlatSchema): Promise<Mapping> {
  const analysis = await loadAnalysis(withoutSerbian(flat.analysis), analyzerNames(flat.entries));
  return new Mapping(flat, analysis);
}

/** Returns a mapping with more in its schema, or the same one. */
export async function extendMapping(
  mapping: Mapping,
  schema: Schema,
  limits: SearchLimits,
): Promise<Mapping> {
  const flat = extendFlat(mapping.flat, schema, limits);
  return isSame(flat, mapping.flat) ? mapping : await mappingFor(flat);
}

/**
 * Adds to a writer's schema, durably or not at all.
 *
 * @param storeNow Returns the store, or throws if it has been closed meanwhile.
 */
export async function extendSchema(
  writer: Writer,
  schema: Schema,
  storeNow: () => Store,
): Promise<void> {
  for (;;) {
    const before = writer.mapping;
    const mapping = await extendMapping(before, schema, storeNow().options.limits);
    if (mapping === before) return;
    const store = storeNow();
    store.settle();
    // A write may have added a field while the analyzers were loaded.
    if (writer.mapping !== before) continue;
    writer.mapping = mapping;
    try {
      return store.checkpoint();
    } catch (error) {
      writer.mapping = before;
      throw error;
    }
  }
}

function openFolder(
  path: string,
  { fileSystem }: SearchIndexOptions,
  log: Log | undefined,
): Folder {
  return fileSystem
    ? new Folder(path, fileSystem, log)
    : new Folder(resolve(path), new RealFileSystem(), log);
}

function recoveryOf(writer: Writer): Recovery {
  return {
    rowsOf: (text) => new Rows(text, writer.mapping).rows,
    addFields: (entries) => writer.mapping = writer.mapping.with(entries as FieldEntry[]),
  };
}

function reload(store: Store, writer: Writer, { sequence, logBytes }: Settled): void {
  const folder = store.options.folder!;
  const manifest = folder.readManifest()!;
  writer.mapping = new Mapping(manifest.schema as FlatSchema, writer.mapping.analysis);
  writer.forgetDeletes(sequence);
  load(store, folder, manifest, recoveryOf(writer), logBytes);
}

/** @param isForCheck Reads the folder without changing it. The store can then only be released. */
export async function openStore(
  path: string | undefined,
  options: SearchIndexOptions,
  limits: SearchLimits,
  isForCheck = false,
): Promise<{ store: Store; writer: Writer }> {
  const { clock, dynamicField, repair, sync = true } = options;
  const log = safeLog(options.log);
  const tell = (level: LogEntry["level"], message: string, details: object): void =>
    log?.(logEntry(level, message, details, clock));
  const repaired = (message: string, details: object): void => tell("warn", message, details);
  let store: Store | undefined;
  try {
    const folder = path === undefined ? undefined : openFolder(path, options, log);
    store = new Store({
      folder,
      limits,
      sync,
      reload: (settled) => reload(store!, writer, settled),
      schema: () => writer.mapping.flat,
      hasVectors: () => writer.mapping.flat.entries.some(([, { type }]) => type === "vector"),
      report: (error) => tell("error", "a merge failed", { error: storageError(error) }),
    });
    const manifest = folder?.readManifest(
      repair ? () => repaired("restored the manifest from its copy", {}) : undefined,
    );
    store.inventory = folder?.openInventory(
      manifest?.log,
      repair ? ({ name, reason }) => repaired("gave up lost writes", { name, reason }) : undefined,
    );
    const stored = manifest?.schema as FlatSchema | undefined;
    if (namesSerbian(stored?.analysis)) {
      tell("warn", "Serbian words are not stemmed: reindex, or searches will miss some", { path });
    }
    const mapping = await mappingFor(stored ?? extendFlat({ entries: [] }, options, limits));
    const writer: Writer = new Writer(store, mapping, {
      limits,
      ...dynamicField && { dynamicField },
    });
    if (isForCheck) {
      if (folder && manifest) load(store, folder, manifest, recoveryOf(writer));
      return { store, writer };
    }
    if (folder && manifest) {
      recover(store, folder, manifest, {
        ...recoveryOf(writer),
        torn: (file, droppedBytes) => logTornTail(log, file, droppedBytes),
        ...repair && { repaired },
      });
      await extendSchema(writer, options, () => store!);
    }
    if (manifest === undefined) store.checkpoint();
    else if (store.needsCheckpoint) store.checkpointUnlessFull();
    return { store, writer };
  } catch (error) {
    store?.release();
    throw storageError(error);
  }
}
