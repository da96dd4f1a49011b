import { FULL_NAME } from "../text/postgres_names.ts";
import { keyOf } from "../schema_diff.ts";
import { namesIn, normalize, qualified } from "../../sql_text/sql_tokens.ts";
import type {
  OtherDescription,
  SchemaDescription,
  SchemaDiff,
} from "../../ddl/schema_description.ts";

/** Marks a migration that drops views and creates them again: what was attached to them is restored. */
export const RECREATES = "-- recreated below, with its triggers, indexes and privileges\n";
/** Marks a view that the models declare, so that it is dropped when they no longer do. */
export const DECLARES = "-- declares: ";

const VIEW_HEAD = new RegExp(
  String.raw`^(?<head>CREATE VIEW ${FULL_NAME})(?: WITH \((?<options>[^()]*)\))?(?= AS\s)`,
  "u",
);

/** The options of a view that PostgreSQL has printed. */
export function viewOptionsOf(sql: string): Map<string, string> {
  const options = VIEW_HEAD.exec(sql)?.groups?.options?.split(", ") ?? [];
  return new Map(options.map((option) => option.split("=") as [string, string]));
}

/** The query of such a view. */
export function queryOf(sql: string): string {
  return sql.replace(VIEW_HEAD, "").replace(/^ AS\s+/, "");
}

/** The statement of such a view with other options. */
export function withViewOptions(sql: string, options: ReadonlyMap<string, string>): string {
  const list = [...options].map((option) => option.join("=")).join(", ");
  return sql.replace(VIEW_HEAD, (_, head: string) => list === "" ? head : `${head} WITH (${list})`);
}

/** The keys of a schema's views. */
export function viewKeys({ others }: SchemaDescription): string[] {
  return [...others].filter(([, { type }]) => type === "view").map(([key]) => key);
}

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

/** The managed views that come, go, or get another query. */
function changedViews(
  from: SchemaDescription,
  to: SchemaDescription,
  managed: readonly string[],
): Set<string> {
  const textOf = ({ others }: SchemaDescription, key: string) => {
    const view = others.get(key);
    return view?.type === "view" ? normalize(withViewOptions(view.sql, new Map())) : "";
  };
  return new Set(managed.filter((key) => textOf(from, key) !== textOf(to, key)));
}

/** The views that {@linkcode diffWithViews} drops, for good or to create them again. */
export function replacedViews(
  from: SchemaDescription,
  to: SchemaDescription,
  managed: readonly string[],
): OtherDescription[] {
  const changed = changedViews(from, to, managed);
  return withDependents(from, (view) => changed.has(ownerOf(view)));
}

/**
 * Adds to a diff of tables what brings the queries of the managed views to the target's. Other views
 * stay, and so do the options of all.
 */
export async function diffWithViews(
  from: SchemaDescription,
  to: SchemaDescription,
  managed: readonly string[],
  diffTables: (from: SchemaDescription) => Promise<SchemaDiff>,
): Promise<SchemaDiff> {
  const changed = changedViews(from, to, managed);
  const dropped = replacedViews(from, to, managed);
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
  const creates = viewsOf({ ...to, others: created }).map((view) => {
    const key = ownerOf(view);
    if (!changed.has(key)) return view.sql;

    const old = dropped.find((other) => ownerOf(other) === key) ?? view;
    return `${DECLARES}${JSON.stringify(key)}\n${
      withViewOptions(view.sql, viewOptionsOf(old.sql))
    }`;
  });
  return { statements: [...drops, ...statements, ...creates], losses };
}
