/** A view with its owner's rights bypasses the policies of the tables that it reads. */
import { guardKey, guardsOf } from "../schema/guards.ts";
import { ownerOf, viewOptionsOf, viewsOf, withViewOptions } from "../schema/views.ts";
import { ROW_SECURITY } from "../../ddl/declared_guards.ts";
import type { SchemaDescription } from "../../ddl/schema_description.ts";
import { relationsIn } from "../../ddl/relations_in.ts";

const INVOKER = "security_invoker";

/** The names of the tables with row-level security, apart from some keys of guards. */
function guardedTables(schema: SchemaDescription, skips = (_key: string) => false): string[] {
  return [...guardsOf(schema)].filter(([key, { name }]) => name === ROW_SECURITY && !skips(key))
    .map(([, { source }]) => source.table);
}

/** The keys of the views that read one of some tables, also through each other. */
function viewsOver(schema: SchemaDescription, tables: readonly string[]): string[] {
  const reached = new Set(tables);
  const keys: string[] = [];
  for (const view of tables.length === 0 ? [] : viewsOf(schema)) {
    if (!relationsIn(view.sql).some((name) => name !== view.table && reached.has(name))) continue;
    reached.add(view.table);
    keys.push(ownerOf(view));
  }
  return keys;
}

/** The keys of the views that show a guarded table with their owners' rights. */
export function bypassingViews(schema: SchemaDescription): string[] {
  const guards = guardsOf(schema);
  return viewsOver(schema, guardedTables(schema))
    .filter((view) => !guards.has(guardKey(view, INVOKER)));
}

/**
 * Declares `security_invoker` for the models' views that read a guarded table, unless they decide it
 * themselves. The table may be guarded by hand. `recorded` are the guards of earlier models.
 */
export function withInvokerViews(
  present: SchemaDescription,
  models: SchemaDescription,
  recorded: ReadonlySet<string> = new Set(),
): SchemaDescription {
  if (models.types === undefined) return models;

  const decided = models.guards ?? new Set<string>();
  const handPolicies = [...guardsOf(present)].filter(([key, { policy }]) =>
    policy && !recorded.has(key)
  ).map(([, { relation }]) => guardKey(relation, ROW_SECURITY));
  const isTheModels = (key: string) =>
    decided.has(key) || (recorded.has(key) && !handPolicies.includes(key));
  const tables = [...guardedTables(models), ...guardedTables(present, isTheModels)];
  // The way may lead through a view that has no model.
  const exposed = viewsOver(
    { ...models, others: new Map([...present.others, ...models.others]) },
    tables,
  );

  const others = new Map(models.others);
  const guards = new Set(decided);
  for (const view of viewsOf(models)) {
    const key = ownerOf(view);
    const options = viewOptionsOf(view.sql);
    if (decided.has(guardKey(key, INVOKER))) continue;
    if (!exposed.includes(key) && !options.has(INVOKER)) continue;

    guards.add(guardKey(key, INVOKER));
    others.set(key, { ...view, sql: withViewOptions(view.sql, options.set(INVOKER, "true")) });
  }
  return guards.size === decided.size ? models : { ...models, others, guards };
}
