/** Indexes, the constraints that have one, and foreign keys. */
import { statements, storageOptions } from "../sql_text.ts";
import type { Column } from "./columns.ts";
import { constraintObject } from "./constraints.ts";
import { addressOf, type DumpObject } from "./objects.ts";
import { belongingTo, type Relation, type Relations, tablespaceName } from "./relations.ts";
import { FIRST_USER_OID, type Source } from "./source.ts";

/** The kinds of constraints that create an index. */
const KEY_KINDS = "pux";
const DEFERRAL = /(?: DEFERRABLE(?: INITIALLY DEFERRED)?)?$/;

interface IndexRow {
  oid: string;
  name: string;
  table: string;
  definition: string;
  options: string[] | null;
  tablespace: string;
  isValid: boolean;
  isClustered: boolean;
  isReplicaIdentity: boolean;
  /** The index of the partitioned table that it is attached to. */
  parent: string | null;
}

interface Index extends IndexRow {
  readonly relation: Relation;
  readonly qualified: string;
  readonly columns: readonly Column[];
}

/** Returns the statements for what an index's definition leaves out. */
function settingsOf(source: Source, index: Index): string {
  const table = index.relation.qualified;
  const name = source.quote(index.name);
  return statements(
    index.isClustered && `\nALTER TABLE ${table} CLUSTER ON ${name}`,
    ...index.columns.filter(({ statistics }) => statistics !== null).map(({ number, statistics }) =>
      `ALTER INDEX ${index.qualified} ALTER COLUMN ${number} SET STATISTICS ${statistics}`
    ),
    index.isReplicaIdentity && `\nALTER TABLE ONLY ${table} REPLICA IDENTITY USING INDEX ${name}`,
  );
}

function indexObject(source: Source, index: Index): DumpObject {
  const { relation, tablespace } = index;
  const object = source.describe("relation", "INDEX", { ...relation, ...index });
  const key = relation.constraints.find(({ kind, index: oid }) =>
    KEY_KINDS.includes(kind) && oid === index.oid
  );

  if (key !== undefined) {
    // Only the definition of an exclusion has the storage parameters of its index.
    const options = key.kind === "x" ? "" : storageOptions(index.options);
    const definition = key.definition.replace(
      DEFERRAL,
      (end) => options ? ` ${options}${end}` : end,
    );
    const constraint = constraintObject(source, relation, { ...key, definition }, true);
    return {
      ...constraint,
      tablespace,
      covers: [object.address],
      create: constraint.create + settingsOf(source, index),
      comments: [...constraint.comments!, ...object.comments!],
    };
  }

  // That of a partitioned table is only waiting for the indexes of its partitions.
  if (!index.isValid && relation.kind !== "p") {
    const warning = `the index ${index.qualified} is invalid, and is left out`;
    return { ...belongingTo(relation), type: "INDEX", warning };
  }
  return {
    ...belongingTo(relation),
    ...object,
    tablespace,
    create: statements(index.definition) + settingsOf(source, index),
    drop: index.parent === null ? object.drop : undefined,
  };
}

function attachment(index: Index, parent: Index): DumpObject {
  return {
    ...belongingTo(index.relation),
    type: "INDEX ATTACH",
    name: index.name,
    needs: [addressOf("relation", index.oid), addressOf("relation", parent.oid)],
    create: statements(`ALTER INDEX ${parent.qualified} ATTACH PARTITION ${index.qualified}`),
  };
}

export async function readIndexes(
  source: Source,
  relations: Relations,
  columns: ReadonlyMap<string, Column[]>,
): Promise<DumpObject[]> {
  const rows = await source.select<IndexRow>(
    `SELECT c.oid, relname AS name, indrelid AS table, pg_get_indexdef(c.oid) AS definition,
        reloptions AS options, ${tablespaceName("reltablespace")} AS tablespace,
        indisvalid AS "isValid", indisclustered AS "isClustered",
        indisreplident AS "isReplicaIdentity", inhparent AS parent
      FROM pg_index JOIN pg_class c ON c.oid = indexrelid LEFT JOIN pg_inherits ON inhrelid = c.oid
      WHERE indrelid >= ${FIRST_USER_OID}`,
  );

  const indexes = new Map<string, Index>();
  for (const row of rows) {
    const relation = relations.get(row.table);
    if (relation === undefined) continue;
    const qualified = source.qualify({ schema: relation.schema, name: row.name });
    indexes.set(row.oid, { ...row, relation, qualified, columns: columns.get(row.oid) ?? [] });
  }

  return [...indexes.values()].flatMap((index) => {
    const object = indexObject(source, index);
    const parent = indexes.get(index.parent ?? "");
    return parent && object.create ? [object, attachment(index, parent)] : [object];
  });
}

/** The key of a partitioned table is also created for its partitions. */
export function foreignKeysOf(source: Source, relations: Relations): DumpObject[] {
  return [...relations.values()].flatMap((table) =>
    table.constraints.filter(({ kind, isCopy }) => kind === "f" && !isCopy)
      .map((key) => constraintObject(source, table, key, table.kind !== "p"))
  );
}
