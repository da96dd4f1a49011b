/** Enums, composite types, domains and ranges. */
import { quoteText } from "../../../../orm/internal.ts";
import { indentedList, joined, statements } from "../sql_text.ts";
import { collateClause, type Column, columnSubject } from "./columns.ts";
import {
  type Constraint,
  constraintClause,
  constraintObject,
  notNullClause,
} from "./constraints.ts";
import { CATALOG, type DumpObject, type Named } from "./objects.ts";
import {
  FIRST_USER_OID,
  fullName,
  functionName,
  groupBy,
  namedColumns,
  type Source,
} from "./source.ts";

/** A domain needs objects of these catalogs only for its default. */
const EXPRESSION_CATALOGS: readonly number[] = [
  CATALOG.routine,
  CATALOG.operator,
  CATALOG.relation,
];

interface TypeRow extends Named {
  /** `b` base, `c` composite, `d` domain, `e` enum, `r` range, `p` shell. */
  kind: string;
  relation: string;
  base: string;
  collation: string | null;
  isNotNull: boolean;
  default: string | null;
}

/** The options of a range type by their names, and its OID. */
type RangeRow = { oid: string } & Record<string, string | null>;

function readRows(source: Source): Promise<TypeRow[]> {
  return source.userRows<TypeRow>(
    "pg_type",
    `${namedColumns("typ")}, typacl AS acl, typtype AS kind, typrelid AS relation,
      format_type(typbasetype, typtypmod) AS base, typnotnull AS "isNotNull",
      pg_get_expr(typdefaultbin, 0) AS default,
      CASE WHEN typcollation <> (SELECT b.typcollation FROM pg_type b WHERE b.oid = o.typbasetype)
        THEN ${fullName("pg_collation", "coll", "o.typcollation")} END AS collation`,
    // Arrays, multiranges and the row types of tables come with their owners.
    `typtype <> 'm' AND o.oid NOT IN (SELECT typarray FROM pg_type)
      AND (typrelid = 0 OR (SELECT relkind FROM pg_class c WHERE c.oid = typrelid) = 'c')`,
  );
}

async function readLabels(source: Source): Promise<Map<string, { label: string }[]>> {
  const rows = await source.select<{ type: string; label: string; place: number }>(
    "SELECT enumtypid AS type, enumlabel AS label, enumsortorder AS place FROM pg_enum",
  );
  return groupBy(rows.sort((a, b) => a.place - b.place), ({ type }) => type);
}

async function readRanges(source: Source): Promise<Map<string, string[]>> {
  const rows = await source.select<RangeRow>(
    `SELECT rngtypid AS oid, format_type(rngsubtype, NULL) AS subtype,
        format_type(rngmultitypid, NULL) AS multirange_type_name,
        CASE WHEN NOT (SELECT opcdefault FROM pg_opclass c WHERE c.oid = rngsubopc)
          THEN ${fullName("pg_opclass", "opc", "rngsubopc")} END AS subtype_opclass,
        CASE WHEN rngcollation <> (SELECT typcollation FROM pg_type t WHERE t.oid = rngsubtype)
          THEN ${fullName("pg_collation", "coll", "rngcollation")} END AS collation,
        ${functionName("rngcanonical")} AS canonical, ${functionName("rngsubdiff")} AS subtype_diff
      FROM pg_range WHERE rngtypid >= ${FIRST_USER_OID}`,
  );
  return new Map(rows.map(({ oid, ...options }) => [
    oid,
    Object.entries(options).flatMap(([name, value]) => value === null ? [] : `${name} = ${value}`),
  ]));
}

function defaultObject(source: Source, row: TypeRow): DumpObject {
  const { name, schema, owner } = row;
  const alter = `ALTER DOMAIN ${source.qualify(row)}`;
  return {
    type: "DEFAULT",
    name,
    schema,
    owner,
    claims: (need) => EXPRESSION_CATALOGS.includes(parseInt(need)),
    create: statements(`${alter} SET DEFAULT ${row.default}`),
    drop: statements(`${alter} DROP DEFAULT`),
  };
}

function domainObjects(source: Source, row: TypeRow, all: readonly Constraint[]): DumpObject[] {
  const holder = { ...row, keyword: "DOMAIN" };
  const objectOf = (constraint: Constraint) => constraintObject(source, holder, constraint);
  const checks = all.filter(({ kind }) => kind === "c");
  const notNull = all.find(({ kind }) => kind === "n");

  // The parts, with their clauses.
  const parts = new Map<DumpObject, string>();
  if (row.default !== null) parts.set(defaultObject(source, row), ` DEFAULT ${row.default}`);
  for (const check of checks.filter(({ isValid }) => isValid)) {
    parts.set(objectOf(check), `\n\t${constraintClause(source, check)}`);
  }

  const head = joined(" ", [
    `CREATE DOMAIN ${source.qualify(row)} AS ${row.base}${collateClause(row)}`,
    row.isNotNull && notNullClause(source, notNull, `${row.name}_not_null`),
  ]);
  const described = source.describe("type", "DOMAIN", row, { grantKind: "TYPE" });
  const domain: DumpObject = {
    ...described,
    parts: [...parts.keys()],
    comments: [...described.comments!, ...notNull ? objectOf(notNull).comments! : []],
    create: (isInline) =>
      statements(head + joined("", [...parts].map(([part, clause]) => isInline(part) && clause))),
  };
  return [domain, ...checks.filter(({ isValid }) => !isValid).map(objectOf)];
}

export async function readTypes(
  source: Source,
  columns: ReadonlyMap<string, Column[]>,
  constraints: ReadonlyMap<string, Constraint[]>,
): Promise<DumpObject[]> {
  const labels = await readLabels(source);
  const ranges = await readRanges(source);

  return (await readRows(source)).flatMap((row) => {
    if (row.kind === "d") return domainObjects(source, row, constraints.get(row.oid) ?? []);

    const fields = columns.get(row.relation) ?? [];
    const fieldClause = (field: Column) =>
      `${source.quote(field.name)} ${field.type}${collateClause(field)}`;
    const labelTexts = (labels.get(row.oid) ?? []).map(({ label }) => quoteText(label));
    const body = {
      c: ` AS ${indentedList(fields.map(fieldClause), "\t")}`,
      e: ` AS ENUM ${indentedList(labelTexts)}`,
      r: ` AS RANGE ${indentedList(ranges.get(row.oid) ?? [])}`,
      p: "",
    }[row.kind];

    const type = source.describe("type", "TYPE", row, { grantKind: "TYPE" });
    return {
      ...type,
      create: statements(`CREATE TYPE ${source.qualify(row)}${body}`),
      comments: [...type.comments!, ...fields.map((field) => columnSubject(source, row, field))],
      problem: body === undefined ? `the base type ${source.qualify(row)}` : undefined,
    };
  });
}
