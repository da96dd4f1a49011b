/** The whole way from one schema to another: renames, guards, views and tables. */
import { type Guard, guardKey, guardsOf, readGuardKey } from "../schema/guards.ts";
import { withoutCasts } from "../text/printed_text.ts";
import { diffDescriptions, onConnection } from "../trial/trial.ts";
import type { TrialSite } from "../trial/trial_site.ts";
import { POLICY, ROW_SECURITY } from "../../ddl/declared_guards.ts";
import { guardLoss } from "../text/losses.ts";
import { describeAfter } from "../schema/postgres_schema.ts";
import type {
  OtherDescription,
  Renames,
  SchemaDescription,
  SchemaDiff,
} from "../../ddl/schema_description.ts";
import { renameStatements } from "../schema_diff.ts";
import {
  diffWithViews,
  ownerOf,
  reads,
  replacedViews,
  viewOptionsOf,
  withViewOptions,
} from "../schema/views.ts";
import { withoutTables } from "../../adoption/unmanaged_tables.ts";
import { schemaDialectOf } from "../schema/schema_dialect.ts";
import { namesIn } from "../../sql_text/sql_tokens.ts";

/** The views and the guards to bring to the target's. All others stay as they are. */
export interface Managed {
  readonly views: readonly string[];
  /** Their keys, with the names that their tables have after the renames. */
  readonly guards: ReadonlySet<string>;
  /** The keys of the source's tables to leave alone. Their policies may still be in the way. */
  readonly ignored?: readonly string[];
}

/** A guard before and after a step; `undefined` where it is off. */
interface GuardChange {
  readonly old: Guard | undefined;
  readonly wanted: Guard | undefined;
}

const hasRelation = ({ tables, others }: SchemaDescription, key: string) =>
  tables.has(key) || others.get(key)?.type === "view";

/** Names the protection that a change takes away, if it may let someone reach more rows. */
function weakeningBy(
  { old, wanted }: GuardChange,
  present: ReadonlyMap<string, Guard>,
): string | undefined {
  const { relation, name, policy } = old ?? wanted!;
  if (policy === undefined) {
    const isStronger = old === undefined || wanted?.value === "cascaded";
    return isStronger ? undefined : guardLoss(relation, name);
  }

  if (!present.has(guardKey(relation, ROW_SECURITY))) return undefined;
  // Whether one condition implies another cannot be decided in general.
  if (old !== undefined && wanted !== undefined) return guardLoss(relation, `changed ${name}`);
  if (wanted === undefined) {
    return policy.isRestrictive ? guardLoss(relation, `restrictive ${name}`) : undefined;
  }
  return policy.isRestrictive ? undefined : guardLoss(relation, `new permissive ${name}`);
}

/** Whether a policy differs only in its casts, and reads a column that gets another type. */
function isOnlyRecast({ old, wanted }: GuardChange, retyped: readonly string[]): boolean {
  if (old?.policy === undefined || wanted === undefined) return false;
  return withoutCasts(old.value) === withoutCasts(wanted.value) &&
    namesIn(old.policy.conditions).some((name) => retyped.includes(name));
}

/** The names of the columns that get another type. */
function retypedColumns(from: SchemaDescription, to: SchemaDescription): string[] {
  return [...from.tables].flatMap(([key, { columns }]) =>
    columns.filter(({ name, type }) =>
      to.tables.get(key)?.columns.some((other) => other.name === name && other.type !== type)
    ).map(({ name }) => name)
  );
}

/** The managed guards that differ, on the tables and views that stay or come. */
function changesOf(
  from: SchemaDescription,
  to: SchemaDescription,
  managed: ReadonlySet<string>,
): GuardChange[] {
  const [present, target] = [guardsOf(from), guardsOf(to)];
  const hasForeignPolicy = (table: string) =>
    [...present].some(([key, { relation, name }]) =>
      relation === table && name.startsWith(POLICY) && !managed.has(key)
    );

  return [...managed].flatMap((key) => {
    const [relation, name] = readGuardKey(key);
    const [old, wanted] = [present.get(key), target.get(key)];
    // A new view is created with its options.
    const isNewView = wanted?.source.type === "view" && !hasRelation(from, relation);
    if (old?.value === wanted?.value || !hasRelation(to, relation) || isNewView) return [];

    // Policies that were written by hand need the switch, unless a model turns it off itself.
    const isLeftOut = to.guards?.has(key) === false && wanted === undefined;
    return isLeftOut && name === ROW_SECURITY && hasForeignPolicy(relation) ? [] : { old, wanted };
  });
}

/** A description as it is once some policies and options of views are dropped. */
function withoutGuards(schema: SchemaDescription, dropped: readonly Guard[]): SchemaDescription {
  const others = [...schema.others].flatMap(([key, other]) => {
    const own = dropped.filter(({ source }) => source === other);
    if (own.some(({ policy }) => policy !== undefined)) return [];
    if (own.length === 0 || other.type !== "view") return [[key, other] as const];

    const options = viewOptionsOf(other.sql);
    for (const { name } of own) options.delete(name);
    return [[key, { ...other, sql: withViewOptions(other.sql, options) }] as const];
  });
  return { ...schema, others: new Map(others) };
}

/** The options that are lost if a view is renamed: it goes, and a new one reads the same table. */
function lostWithViews(
  from: SchemaDescription,
  to: SchemaDescription,
  replaced: readonly OtherDescription[],
): string[] {
  const target = guardsOf(to);
  const added = [...to.others].filter(([key, { type }]) =>
    type === "view" && !from.others.has(key)
  );
  const hasWeakerHeir = ({ source, name }: Guard) => {
    const tables = [...from.tables.values()].filter((table) => reads(source, table.name));
    return added.some(([key, view]) =>
      !target.has(guardKey(key, name)) && tables.some((table) => reads(view, table.name))
    );
  };

  return [...guardsOf(from).values()]
    .filter(({ source, relation }) => replaced.includes(source) && !hasRelation(to, relation))
    .filter(hasWeakerHeir)
    .map(({ relation, name }) => guardLoss(relation, name));
}

async function diffWithGuards(
  from: SchemaDescription,
  to: SchemaDescription,
  managed: Managed,
  site: TrialSite,
): Promise<SchemaDiff> {
  const present = guardsOf(from);
  const changes = changesOf(from, to, managed.guards);
  const dropped = changes.flatMap(({ old, wanted }) => old && (old.policy || !wanted) ? old : []);

  // A policy keeps the views and the tables that it reads from being dropped.
  const goneTables = [...from.tables].filter(([key]) => !to.tables.has(key));
  const replaced = replacedViews(from, to, managed.views);
  const goneNames = [
    ...replaced.map(({ table }) => table),
    ...goneTables.map(([, { name }]) => name),
  ];
  const blocking = [...present.values()].filter(({ policy, source }) =>
    policy !== undefined && !dropped.some((guard) => guard.source === source) &&
    goneNames.some((name) => name !== source.table && reads(source, name))
  );
  const lifted = blocking.filter(({ relation }) => !goneTables.some(([key]) => key === relation));

  const { statements, losses } = await diffWithViews(
    withoutGuards(from, [...dropped, ...blocking]),
    to,
    managed.views,
    (rest) => diffDescriptions(rest, to, {}, site),
  );

  // On the way back, a table that was dropped returns with what was attached to it.
  const attached = [...to.others.values()].filter((other) =>
    (other.type === "trigger" || other.type === "rule") && to.tables.has(ownerOf(other)) &&
    !from.tables.has(ownerOf(other))
  );
  const retyped = retypedColumns(from, to);
  const weakenings = changes.filter((change) => !isOnlyRecast(change, retyped))
    .flatMap((change) => weakeningBy(change, present) ?? []);
  return {
    statements: [
      ...[...dropped, ...blocking].map(({ drop }) => drop),
      ...statements,
      ...attached.map(({ sql }) => sql),
      ...lifted.map(({ create }) => create),
      ...changes.flatMap(({ wanted }) => wanted?.create ?? []),
    ],
    losses: [...losses, ...weakenings, ...lostWithViews(from, to, replaced)],
  };
}

/** Finds the statements that turn the tables, and the managed views and guards, into the target's. */
export async function diffManaged(
  from: SchemaDescription,
  to: SchemaDescription,
  managed: Managed,
  renames: Renames,
  site: TrialSite,
): Promise<SchemaDiff> {
  const { ignored = [] } = managed;
  if (site?.dialect.name !== "postgres") {
    const diffTables = (rest: SchemaDescription) => diffDescriptions(rest, to, renames, site);
    return await diffWithViews(withoutTables(from, ignored), to, managed.views, diffTables);
  }

  // Views and policies follow a rename by themselves, so they are compared after it.
  const renaming = renameStatements(site.dialect, from, to, renames);
  const renamed = renaming.length === 0 ? from : await onConnection(
    site,
    (connection, dialect) =>
      describeAfter(schemaDialectOf(dialect).scratch, connection, from, renaming),
  );
  const tables = new Map([...renamed.tables].filter(([key]) => !ignored.includes(key)));
  const { statements, losses } = await diffWithGuards({ ...renamed, tables }, to, managed, site);
  return { statements: [...renaming, ...statements], losses };
}
