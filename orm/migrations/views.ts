import { keyOf } from "./schema_diff.ts";
import { namesIn, normalize, qualified } from "../sql_text/sql_tokens.ts";
import type { OtherDescription, SchemaDescription, SchemaDiff } from "./schema_description.ts";

/** Marks a migration that drops views and creates them again: what was attached to them is restored. */
export const RECREATES = "-- recreated below, with its triggers, indexes and privileges\n";
/** Marks a view that the models declare, so that it is dropped when they no longer do. */
const DECLARES = "-- declares: ";

/** The key of a view, or of the table or view that something is attached to. */
export const ownerOf = ({ table, schema }: OtherDescription): string =>
  keyOf({ name: table, schema });

/** The views of a schema, each after those that it reads. */
export function viewsOf({ others }: SchemaDescription): OtherDescription[] {
  const left = new Set([...others.values()].filter(({ type }) => type === "view"));
  const visit = (view: OtherDescription): OtherDescription[] => {
    if (!left.delete(view)) return [];
    return [...[...left].filter((other) => reads(view, other.table)).flatMap(visit), view];
  };
  return [...left].flatMap(visit);
}

/** Whether a view's query names a table or view, other than as a column's alias. */
export function reads({ sql }: OtherDescription, table: string): boolean {
  return sql.includes(table.replaceAll('"', '""')) &&
    namesIn(sql).some((name, at, names) => name === table && names[at - 1] !== "AS");
}

/** Some views and those that depend on them, in the order of their creation. */
export function withDependents(
  schema: SchemaDescription,
  isChosen: (view: OtherDescription) => boolean,
): OtherDescription[] {
  const found: OtherDescription[] = [];
  for (const view of viewsOf(schema)) {
    if (isChosen(view) || found.some(({ table }) => reads(view, table))) found.push(view);
  }
  return found;
}

/** The statement that drops a view. */
export function dropView({ table, schema, sql }: OtherDescription): string {
  const kind = sql.startsWith("CREATE MATERIALIZED") ? "MATERIALIZED VIEW" : "VIEW";
  return `DROP ${kind} ${qualified({ name: table, schema })}`;
}

/** The keys of the views that migrations created for a declaration. */
export function declaredIn(texts: readonly string[]): string[] {
  return texts.flatMap((text) => text.split(/\r?\n/)).filter((line) => line.startsWith(DECLARES))
    .map((line) => JSON.parse(line.slice(DECLARES.length)));
}

/** Adds to a diff of tables what brings the managed views to the target's; other views stay. */
export async function diffWithViews(
  from: SchemaDescription,
  to: SchemaDescription,
  managed: readonly string[],
  diffTables: (from: SchemaDescription) => Promise<SchemaDiff>,
): Promise<SchemaDiff> {
  const textOf = ({ others }: SchemaDescription, key: string) =>
    normalize(others.get(key)?.sql ?? "");
  const changed = new Set(managed.filter((key) => textOf(from, key) !== textOf(to, key)));
  const dropped = withDependents(from, (view) => changed.has(ownerOf(view)));
  const created = new Map([
    ...viewsOf(to).filter((view) => changed.has(ownerOf(view))),
    ...dropped.filter((view) => !changed.has(ownerOf(view))),
  ].map((view) => [ownerOf(view), view]));
  const gone = dropped.map(ownerOf);
  const others = new Map([...from.others].filter(([, other]) => !gone.includes(ownerOf(other))));
  const { statements, losses } = await diffTables({ ...from, others });
  const drops = dropped.toReversed().map((view) =>
    (created.has(ownerOf(view)) ? RECREATES : "") + dropView(view)
  );
  const creates = viewsOf({ ...to, others: created }).map((view) =>
    changed.has(ownerOf(view))
      ? `${DECLARES}${JSON.stringify(ownerOf(view))}\n${view.sql}`
      : view.sql
  );
  return { statements: [...drops, ...statements, ...creates], losses };
}
