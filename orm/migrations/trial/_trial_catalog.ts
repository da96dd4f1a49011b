/** Makes the guards of a trial in the live database see the stand-ins, and not the real schemas. */
import { quoteText } from "../../sql_text/sql_tokens.ts";

/** The catalogs that guards read, each with the column that names or numbers a row's schema. */
const SCHEMA_COLUMNS: Readonly<Record<string, string>> = {
  "information_schema.columns": "table_schema",
  "information_schema.tables": "table_schema",
  "information_schema.views": "table_schema",
  "information_schema.table_constraints": "table_schema",
  "information_schema.key_column_usage": "table_schema",
  "information_schema.constraint_column_usage": "table_schema",
  "information_schema.triggers": "trigger_schema",
  "information_schema.sequences": "sequence_schema",
  "pg_tables": "schemaname",
  "pg_views": "schemaname",
  "pg_matviews": "schemaname",
  "pg_indexes": "schemaname",
  "pg_policies": "schemaname",
  "pg_namespace": "nspname",
  "pg_class": "relnamespace",
  "pg_constraint": "connamespace",
  "pg_type": "typnamespace",
  "pg_proc": "pronamespace",
};

/** The words after a table's name that are not its alias. */
const CLAUSES = "WHERE|JOIN|INNER|LEFT|RIGHT|FULL|CROSS|NATURAL|ON|USING|GROUP|ORDER|LIMIT|UNION|" +
  "INTO|LOOP|THEN";
const SOURCE = new RegExp(
  String.raw`(?<before>\b(?:FROM|JOIN)\s+|,\s*)(?:pg_catalog\.)?` +
    String.raw`(?<catalog>information_schema\.\w+|pg_\w+)\b(?![.(])` +
    String.raw`(?<alias>\s+(?:AS\s+)?(?!(?:${CLAUSES})\b)\w+)?`,
  "gi",
);
const SCHEMA_LITERAL =
  /(?<before>\b(?:\w+_schema|schemaname|nspname)\s*=\s*)(?<literal>'(?:[^']|'')*')|(?<cast>'(?:[^']|'')*')(?=::regnamespace)/gi;

/** Limits the catalogs that some code reads to the schemas with a prefix. */
export function withTrialCatalog(code: string, prefix: string): string {
  const limited = code.replaceAll(
    SOURCE,
    (all, before: string, catalog: string, alias?: string) => {
      const column = SCHEMA_COLUMNS[catalog.toLowerCase()];
      if (column === undefined) return all;

      const schema = column.endsWith("namespace") ? `${column}::regnamespace` : column;
      const isStandIn = `strpos(${schema}::text, ${quoteText(prefix)}) > 0`;
      const name = alias ?? ` ${catalog.split(".").at(-1)}`;
      return `${before}(SELECT * FROM ${catalog} WHERE ${isStandIn})${name}`;
    },
  );
  return limited.replaceAll(
    SCHEMA_LITERAL,
    (_, before = "", literal?: string, cast?: string) =>
      `${before}'${prefix}${(literal ?? cast)!.slice(1)}`,
  );
}
