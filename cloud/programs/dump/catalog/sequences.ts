/** Sequences, also those of identity columns, and their values. */
import { quoteText } from "../../../../orm/internal.ts";
import { indentedList, joined, statements } from "../sql_text.ts";
import { addressOf, CATALOG, type DumpObject } from "./objects.ts";
import { belongingTo, describeRelation, type Relation, type Relations } from "./relations.ts";
import type { Source } from "./source.ts";

const BITS: Readonly<Record<string, bigint>> = { smallint: 16n, integer: 32n, bigint: 64n };

/** Its numbers are texts, since they may have 64 bits. */
interface SequenceRow extends Record<"start" | "step" | "least" | "most" | "cache", string> {
  oid: string;
  type: string;
  cycles: boolean;
  /** The table and the column that own it. */
  table: string | null;
  column: number | null;
  isIdentity: boolean | null;
}

function optionsOf({ type, start, step, least, most, cache, cycles }: SequenceRow): string[] {
  const limit = 1n << (BITS[type]! - 1n);
  const [usualLeast, usualMost] = step.startsWith("-") ? [-limit, -1n] : [1n, limit - 1n];
  return [
    `START WITH ${start}`,
    `INCREMENT BY ${step}`,
    BigInt(least) === usualLeast ? "NO MINVALUE" : `MINVALUE ${least}`,
    BigInt(most) === usualMost ? "NO MAXVALUE" : `MAXVALUE ${most}`,
    `CACHE ${cache}`,
    ...cycles ? ["CYCLE"] : [],
  ];
}

function valueObject(source: Source, sequence: Relation): DumpObject {
  const { qualified } = sequence;
  return {
    ...belongingTo(sequence),
    type: "SEQUENCE SET",
    async create() {
      const [row] = await source.select<{ value: string; isUsed: boolean }>(
        `SELECT last_value::text AS value, is_called AS "isUsed" FROM ${qualified}`,
      );
      return statements(
        `SELECT pg_catalog.setval(${quoteText(qualified)}, ${row!.value}, ${row!.isUsed})`,
      );
    },
  };
}

function identityObject(
  source: Source,
  sequence: Relation,
  row: SequenceRow,
  table: Relation,
): DumpObject {
  const { name, identity } = table.columns.find(({ number }) => number === row.column)!;
  const options = [`SEQUENCE NAME ${sequence.qualified}`, ...optionsOf(row)].join("\n    ");
  const persistence = sequence.isUnlogged ? "UNLOGGED" : "LOGGED";
  return {
    ...describeRelation(source, sequence),
    relation: table.oid,
    create: statements(
      `ALTER ${table.keyword} ${table.qualified} ALTER COLUMN ${
        source.quote(name)
      } ADD GENERATED ` +
        `${identity === "a" ? "ALWAYS" : "BY DEFAULT"} AS IDENTITY ${indentedList([options])}`,
      sequence.isUnlogged !== table.isUnlogged &&
        `ALTER SEQUENCE ${sequence.qualified} SET ${persistence}`,
    ),
    drop: undefined,
  };
}

function plainObjects(
  source: Source,
  sequence: Relation,
  row: SequenceRow,
  table: Relation | undefined,
): DumpObject[] {
  const { oid, qualified, isUnlogged } = sequence;
  const object = {
    ...describeRelation(source, sequence),
    create: statements(joined("\n    ", [
      `CREATE ${isUnlogged ? "UNLOGGED " : ""}SEQUENCE ${qualified}`,
      row.type !== "bigint" && `AS ${row.type}`,
      ...optionsOf(row),
    ])),
  };
  if (table === undefined) return [object];

  const { name } = table.columns.find(({ number }) => number === row.column)!;
  return [object, {
    ...belongingTo(table),
    type: "SEQUENCE OWNED BY",
    name: sequence.name,
    needs: [addressOf("relation", oid)],
    create: statements(
      `ALTER SEQUENCE ${qualified} OWNED BY ${table.qualified}.${source.quote(name)}`,
    ),
  }];
}

/** Also returns the OID of the table that owns each sequence. */
export async function readSequences(
  source: Source,
  relations: Relations,
): Promise<{ objects: DumpObject[]; tables: Map<string, string> }> {
  const rows = await source.select<SequenceRow>(
    `SELECT seqrelid AS oid, format_type(seqtypid, NULL) AS type, seqstart::text AS start,
        seqincrement::text AS step, seqmin::text AS least, seqmax::text AS most,
        seqcache::text AS cache, seqcycle AS cycles, refobjid AS table, refobjsubid AS column,
        deptype = 'i' AS "isIdentity"
      FROM pg_sequence LEFT JOIN pg_depend ON classid = ${CATALOG.relation} AND objid = seqrelid
        AND refclassid = ${CATALOG.relation} AND deptype IN ('a', 'i')`,
  );

  const objects = rows.flatMap((row) => {
    const sequence = relations.get(row.oid);
    if (sequence === undefined) return [];
    const table = relations.get(row.table ?? "");
    const definition = row.isIdentity
      ? [identityObject(source, sequence, row, table!)]
      : plainObjects(source, sequence, row, table);
    return [...definition, {
      ...valueObject(source, sequence),
      relation: definition[0]!.relation!,
    }];
  });
  const tables = new Map(rows.flatMap(({ oid, table }) => table ? [[oid, table] as const] : []));
  return { objects, tables };
}
