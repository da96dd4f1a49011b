/** Views and materialized views. */
import { joined, splitOption, statements, storageOptions } from "../sql_text.ts";
import { columnSettings, defaultObject } from "./column_settings.ts";
import { collateClause } from "./columns.ts";
import { addressOf, type DumpObject } from "./objects.ts";
import { belongingTo, describeRelation, type Relation, type Relations } from "./relations.ts";
import type { Source } from "./source.ts";

/** The rule that holds a view's query. */
interface QueryRow {
  oid: string;
  view: string;
  query: string;
}

function viewObjects(source: Source, view: Relation, { oid, query }: QueryRow): DumpObject[] {
  const check = view.options?.find((option) => splitOption(option)[0] === "check_option");
  const options = storageOptions(view.options?.filter((option) => option !== check) ?? null);
  const definition = joined("\n", [
    joined(" ", [`VIEW ${view.qualified}`, options, "AS"]),
    query,
    check && `  WITH ${splitOption(check)[1].toUpperCase()} CHECK OPTION`,
  ]);

  // While the query cannot be created, one with the same columns stands in for it.
  const nulls = view.columns.map((column) =>
    `\n    NULL::${column.type}${collateClause(column)} AS ${source.quote(column.name)}`
  );
  const standIn = `VIEW ${view.qualified} AS\nSELECT${nulls.join(",")}`;
  const rule: DumpObject = {
    ...belongingTo(view),
    type: "RULE",
    name: `${view.name} _RETURN`,
    sortKey: `_RETURN\0${view.name}`,
    address: addressOf("rule", oid),
    create: statements(`CREATE OR REPLACE ${definition}`),
    drop: statements(`CREATE OR REPLACE ${standIn}`),
  };

  const defaults = view.columns.filter(({ expression }) => expression !== null);
  return [{
    ...describeRelation(source, view),
    parts: [rule],
    create: (isInline) => statements(`CREATE ${isInline(rule) ? definition : standIn}`),
  }, ...defaults.map((column) => defaultObject(source, view, column))];
}

function materializedObjects(source: Source, view: Relation, { query }: QueryRow): DumpObject[] {
  const subject = `MATERIALIZED VIEW ${view.qualified}`;
  const head = joined("\n", [`CREATE ${subject}`, storageOptions(view.options)]);
  const object = {
    ...describeRelation(source, view),
    create: statements(`${head} AS\n${query}\n  WITH NO DATA`, ...columnSettings(source, view)),
  };
  const refresh: DumpObject = {
    ...belongingTo(view),
    type: "MATERIALIZED VIEW DATA",
    create: statements(`REFRESH ${subject}`),
  };
  return view.isPopulated ? [object, refresh] : [object];
}

export async function readViews(source: Source, relations: Relations): Promise<DumpObject[]> {
  const rows = await source.userRows<QueryRow>(
    "pg_rewrite",
    "o.oid, ev_class AS view, rtrim(pg_get_viewdef(ev_class), ';') AS query",
    "rulename = '_RETURN'",
  );
  return rows.flatMap((row) => {
    const view = relations.get(row.view);
    if (view === undefined) return [];
    return (view.kind === "m" ? materializedObjects : viewObjects)(source, view, row);
  });
}
