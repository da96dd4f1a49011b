/** Tables, views and sequences, with what all of their kinds have. */
import { type Column, columnSubject } from "./columns.ts";
import type { Constraint, Holder } from "./constraints.ts";
import { addressOf, type DumpObject, type Granted, type ObjectType } from "./objects.ts";
import { namedColumns, type Source } from "./source.ts";

const TYPES = {
  r: "TABLE",
  p: "TABLE",
  f: "FOREIGN TABLE",
  v: "VIEW",
  m: "MATERIALIZED VIEW",
  S: "SEQUENCE",
} as const satisfies Record<string, ObjectType>;

interface RelationRow extends Omit<Holder, "keyword"> {
  readonly schema: string;
  readonly owner: string;
  readonly kind: keyof typeof TYPES;
  readonly isUnlogged: boolean;
  readonly isPopulated: boolean;
  readonly hasRowSecurity: boolean;
  readonly forcesRowSecurity: boolean;
  /** `d` default, `n` nothing, `f` full, `i` an index. */
  readonly replicaIdentity: string;
  readonly options: string[] | null;
  readonly tablespace: string;
  readonly accessMethod: string | null;
  /** The type of a typed table. */
  readonly rowType: string | null;
  readonly partitionKey: string | null;
  /** Set for a partition. */
  readonly bound: string | null;
}

export interface Relation extends RelationRow {
  readonly keyword: string;
  readonly qualified: string;
  readonly columns: readonly Column[];
  readonly constraints: readonly Constraint[];
  readonly parents: Relation[];
  readonly children: Relation[];
}

export type Relations = ReadonlyMap<string, Relation>;

/** Returns the SQL for the name of a tablespace, which is empty for that of the database. */
export function tablespaceName(oid: string): string {
  return `coalesce((SELECT spcname::text FROM pg_tablespace s WHERE s.oid = ${oid}), '')`;
}

function readRows(source: Source): Promise<RelationRow[]> {
  return source.userRows<RelationRow>(
    "pg_class",
    `${namedColumns("rel")}, relacl AS acl, relkind AS kind, relpersistence = 'u' AS "isUnlogged",
      relispopulated AS "isPopulated", relrowsecurity AS "hasRowSecurity",
      relforcerowsecurity AS "forcesRowSecurity", relreplident AS "replicaIdentity",
      o.reloptions || ARRAY(SELECT 'toast.' || unnest(toast.reloptions) FROM pg_class toast
        WHERE toast.oid = o.reltoastrelid) AS options,
      ${tablespaceName("reltablespace")} AS tablespace,
      (SELECT amname FROM pg_am m WHERE m.oid = relam) AS "accessMethod",
      format_type(nullif(reloftype, 0), NULL) AS "rowType",
      CASE relkind WHEN 'p' THEN pg_get_partkeydef(o.oid) END AS "partitionKey",
      pg_get_expr(relpartbound, o.oid) AS bound`,
    "relkind IN ('r', 'p', 'f', 'v', 'm', 'S') AND relpersistence <> 't'",
  );
}

/** Returns the relations by their OIDs. */
export async function readRelations(
  source: Source,
  columns: ReadonlyMap<string, Column[]>,
  constraints: ReadonlyMap<string, Constraint[]>,
): Promise<Relations> {
  const relations = new Map((await readRows(source)).map((row): [string, Relation] => [row.oid, {
    ...row,
    keyword: row.kind === "f" ? "FOREIGN TABLE" : "TABLE",
    qualified: source.qualify(row),
    columns: row.kind === "S" ? [] : columns.get(row.oid) ?? [],
    constraints: constraints.get(row.oid) ?? [],
    parents: [],
    children: [],
  }]));

  const links = await source.select<{ child: string; parent: string; place: number }>(
    "SELECT inhrelid AS child, inhparent AS parent, inhseqno AS place FROM pg_inherits",
  );
  for (const link of links.sort((a, b) => a.place - b.place)) {
    const [child, parent] = [relations.get(link.child), relations.get(link.parent)];
    if (child === undefined || parent === undefined) continue;
    child.parents.push(parent);
    parent.children.push(child);
  }
  return relations;
}

/** Returns a relation, and all that are reached from it through parents or through children. */
export function lineOf(relation: Relation, direction: "parents" | "children"): Relation[] {
  const all = new Set([relation]);
  for (const member of all) for (const next of member[direction]) all.add(next);
  return [...all];
}

/** Returns all of a relation but its `CREATE`. */
export function describeRelation(source: Source, relation: Relation): DumpObject {
  const { kind, columns } = relation;
  const grantKind = kind === "S" ? "SEQUENCE" : "TABLE";
  const object = source.describe("relation", TYPES[kind], relation, { grantKind });
  const subjects = columns.map((column) => columnSubject(source, relation, column));
  const columnGrants = subjects.map((subject, at): Granted => ({
    ...subject,
    sql: `TABLE ${relation.qualified}`,
    kind: "TABLE",
    acl: columns[at]!.acl,
  }));
  return {
    ...object,
    relation: relation.oid,
    comments: [...object.comments!, ...subjects],
    grants: [...object.grants!, ...columnGrants],
    ..."rpm".includes(kind) &&
      { tablespace: relation.tablespace, accessMethod: relation.accessMethod ?? undefined },
  };
}

/** Returns the fields of an entry that belongs to a relation. */
export function belongingTo(
  { oid, name, schema, owner }: Relation,
): Required<Pick<DumpObject, "name" | "schema" | "owner" | "relation" | "needs">> {
  return { name, schema, owner, relation: oid, needs: [addressOf("relation", oid)] };
}
