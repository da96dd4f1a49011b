/**
 * SQLite's DISTINCT and set operations compare the stored text, in which `1.0` is not `1.00` and
 * `P1D` is not `PT24H`. Rows with such values are grouped by their keys instead.
 *
 * @module
 */
import { EQUALITY_KEY, keyed } from "../values/keys.ts";
import { fixedScale, storedScale } from "../values/scales.ts";
import type { Selection } from "../statements/mapper.ts";
import { isInteger } from "../values/integer_sums.ts";
import { codecAs } from "../values/mappings.ts";
import { isDated } from "../values/times.ts";
import { Column } from "../column.ts";
import { identifier, join, raw, Sql, sql } from "../sql.ts";

/** The name of the column that says which side a row is from. */
const SIDE = "\u0001side";

/** The fields that the selects of a compound have at one position. */
export type Fields = readonly Sql[];

/** The field by whose kind all are compared: the first that has a kind, or a number with a fraction. */
export function leadingField(fields: Fields): Sql {
  const known = fields.filter(({ kind }) => kind !== undefined);
  const [first = fields[0]!] = known;
  if (!isInteger(first)) return first;
  return known.find(({ kind }) => kind === "numeric" || kind === "real") ?? first;
}

/** The first field, in the kind of the others if it has mapped integers and they have fractions. */
export function readerOf(fields: Fields): Sql {
  const first = fields[0]!;
  if (first.codec === undefined || !isInteger(first)) return first;

  const { kind } = leadingField(fields);
  return kind === first.kind ? first : new Sql(first.chunks, kind, codecAs(first, kind!));
}

/** Whether the first field has a scale that another one lacks. */
export function hasMixedScales([first, ...others]: Fields): boolean {
  const scale = first instanceof Column ? first.definition.scale : undefined;
  return scale !== undefined && others.some((field) => storedScale(field) !== scale);
}

/** Whether equal values of the fields may be stored as different texts. */
export function hasSeveralSpellings(fields: Fields): boolean {
  const scale = fixedScale(fields[0]!);
  const isUniform = scale !== undefined &&
    fields.every((field) => field.kind === "numeric" && fixedScale(field) === scale);
  if (isUniform) return false;
  return /^(?:numeric|interval|json\[)/.test(leadingField(fields).kind ?? "");
}

/** Whether SQLite stores some of the fields in a form that never equals that of the first. */
export function hasMixedForms([first, ...others]: Fields): boolean {
  return others.some(({ kind }) =>
    kind !== first!.kind &&
    (isDated(kind) ? isDated(first!.kind) : kind === "numeric" && first!.kind === "real")
  );
}

/** Whether equal rows may differ in their texts. With its table's key, a row has only one spelling. */
export function hasAmbiguousRows(
  positions: readonly Fields[],
  isAmbiguous = hasSeveralSpellings,
): boolean {
  const tableOf = ([first, ...others]: Fields) =>
    first instanceof Column &&
      others.every((other) => other instanceof Column && other.definition === first.definition)
      ? first.table
      : undefined;
  const identified = positions.filter(([first]) =>
    first instanceof Column && first.definition.primaryKey
  )
    .flatMap((fields) => tableOf(fields) ?? []);
  return positions.some((fields) => isAmbiguous(fields) && !identified.includes(tableOf(fields)!));
}

/** One of each group of equal rows of a query, whose columns have the selection's names. */
export function distinctRows(query: Sql, { names, expressions }: Selection): Sql {
  const columns = names.map((name) => identifier(name));
  const keys = columns.map((column, at) => keyed(column, expressions[at]!.kind, EQUALITY_KEY));
  return sql`SELECT ${join(columns)} FROM (${query}) GROUP BY ${join(keys)}`;
}

/** The UNION, INTERSECT or EXCEPT of two queries. */
export function combinedRows(left: Sql, operator: string, right: Sql, selection: Selection): Sql {
  const side = identifier(SIDE);
  const both = sql`SELECT *, 1 AS ${side} FROM (${left}) UNION ALL SELECT *, 2 FROM (${right})`;
  const groups = distinctRows(both, selection);
  if (operator === "UNION") return groups;
  return sql`${groups} HAVING sum(DISTINCT ${side}) = ${raw(operator === "EXCEPT" ? "1" : "3")}`;
}
