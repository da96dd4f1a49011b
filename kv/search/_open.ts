/** Opens a store with its schema, and changes that schema. */
import { resolve } from "@std/path";
import { RealFileSystem } from "../../_internal/disk/file_system.ts";
import { type LogEntry, logEntry } from "../../_internal/log.ts";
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
import { type AnalysisSettings, loadAnalysis } from "./analysis/analyzer.ts";
import { SearchError } from "./errors.ts";
import type { SearchIndexOptions, SearchLimits } from "./options.ts";
import type { Schema } from "./schema.ts";
import { Folder } from "./storage/folder.ts";
import { recover } from "./storage/recover.ts";
import { storageError, Store } from "./storage/store.ts";

export const SCHEMA_RULES: OptionRules<Schema> = {
  fields: RECORD,
  dynamic: DYNAMIC_RULE,
  analysis: RECORD,
  meta: "any",
};

function isSame(a: unknown, b: unknown): boolean {
  return stringifyExact(a) === stringifyExact(b);
}

/** Joins two sets of analyzers. What terms on disk may depend on cannot change. */
function mergeAnalysis(old: FlatSchema, added: AnalysisSettings): AnalysisSettings {
  const merged: Record<string, object> = { ...old.analysis };
  const usesDefault = old.entries.some(([, { type, analyzer }]) => type === "text" && !analyzer);
  for (const [kind, definitions] of Object.entries(added)) {
    const before = old.analysis?.[kind as keyof AnalysisSettings] ?? {};
    for (const [name, definition] of Object.entries(definitions ?? {})) {
      const isInUse = Object.hasOwn(before, name) ||
        kind === "analyzer" && name === "default" && usesDefault;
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
  return new Mapping(flat, await loadAnalysis(flat.analysis, analyzerNames(flat.entries)));
}

/** Adds to a writer's schema, and returns whether that changed it. */
export async function extendSchema(
  writer: Writer,
  schema: Schema,
  limits: SearchLimits,
): Promise<boolean> {
  for (;;) {
    const before = writer.mapping;
    const flat = extendFlat(before.flat, schema, limits);
    if (isSame(flat, before.flat)) return false;
    const mapping = await mappingFor(flat);
    // A write may have added a field while the analyzers were loaded.
    if (writer.mapping !== before) continue;
    writer.mapping = mapping;
    return true;
  }
}

function openFolder(path: string, { fileSystem }: SearchIndexOptions): Folder {
  return fileSystem
    ? new Folder(path, fileSystem)
    : new Folder(resolve(path), new RealFileSystem());
}

export async function openStore(
  path: string | undefined,
  options: SearchIndexOptions,
  limits: SearchLimits,
): Promise<{ store: Store; writer: Writer }> {
  const { log, clock, dynamicField, repair } = options;
  const tell = (level: LogEntry["level"], message: string, details: object): void =>
    log?.(logEntry(level, message, details, clock));
  let store: Store | undefined;
  try {
    const folder = path === undefined ? undefined : openFolder(path, options);
    store = new Store({
      folder,
      limits,
      schema: () => writer.mapping.flat,
      report: (error) => tell("error", "a merge failed", { error: storageError(error) }),
    });
    const manifest = folder?.readManifest();
    const stored = manifest?.schema as FlatSchema | undefined;
    const mapping = await mappingFor(stored ?? extendFlat({ entries: [] }, options, limits));
    const writer: Writer = new Writer(store, mapping, {
      limits,
      ...dynamicField && { dynamicField },
    });
    if (folder && manifest) {
      recover(store, folder, manifest, {
        rowsOf: (text) => new Rows(text, writer.mapping).rows,
        addFields: (entries) => writer.mapping = writer.mapping.with(entries as FieldEntry[]),
        ...repair && { repaired: (message, details) => tell("warn", message, details) },
      });
    }
    if (manifest === undefined || await extendSchema(writer, options, limits)) store.checkpoint();
    else if (store.needsCheckpoint) store.checkpointUnlessFull();
    return { store, writer };
  } catch (error) {
    store?.release();
    throw storageError(error);
  }
}
