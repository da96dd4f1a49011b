/** The constraints of tables and domains. */
import { statements } from "../sql_text.ts";
import { addressOf, type DumpObject, type Named, type ObjectType } from "./objects.ts";
import { groupBy, type Source } from "./source.ts";

export interface Constraint {
  readonly oid: string;
  readonly name: string;
  /** The OID of its table or domain. */
  readonly holder: string;
  /** `c` check, `n` not null, `p` primary key, `u` unique, `x` exclusion, `f` foreign key. */
  readonly kind: string;
  readonly definition: string;
  readonly columns: number[] | null;
  readonly index: string;
  /** The table that a foreign key refers to. */
  readonly target: string;
  readonly isValid: boolean;
  /** Whether its table declares it, and does not only inherit it. */
  readonly isLocal: boolean;
  readonly isInheritable: boolean;
  /** Whether it comes from a constraint of a partitioned table. */
  readonly isCopy: boolean;
}

/** A table or a domain. */
export interface Holder extends Named {
  /** Its keyword in `ALTER`. */
  readonly keyword: string;
}

const TYPES: Readonly<Record<string, ObjectType>> = { c: "CHECK CONSTRAINT", f: "FK CONSTRAINT" };

/** Returns the constraints in the order of their names, by the OIDs of their tables and domains. */
export async function readConstraints(source: Source): Promise<Map<string, Constraint[]>> {
  const rows = await source.userRows<Constraint>(
    "pg_constraint",
    `o.oid, conname AS name, greatest(conrelid, contypid) AS holder, contype AS kind,
      pg_get_constraintdef(o.oid) AS definition, conkey AS columns, conindid AS index,
      confrelid AS target, convalidated AS "isValid", conislocal AS "isLocal",
      NOT connoinherit AS "isInheritable", conparentid <> 0 AS "isCopy"`,
    // The constraint of a trigger is created by the trigger.
    "contype <> 't'",
  );
  return groupBy(rows.sort((a, b) => a.name < b.name ? -1 : 1), ({ holder }) => holder);
}

/** Returns the clause for a constraint within the definition of a table or a domain. */
export function constraintClause(source: Source, { name, definition }: Constraint): string {
  return `CONSTRAINT ${source.quote(name)} ${definition}`;
}

/**
 * Returns a constraint as it is added afterwards.
 *
 * @param isOnly Whether it leaves the table's children alone.
 */
export function constraintObject(
  source: Source,
  holder: Holder,
  constraint: Constraint,
  isOnly = false,
): DumpObject & { create: string } {
  const isDomain = holder.keyword === "DOMAIN";
  const address = addressOf("constraint", constraint.oid);
  const alter = `ALTER ${holder.keyword} ${isOnly ? "ONLY " : ""}${source.qualify(holder)}`;
  const name = source.quote(constraint.name);
  const on = `CONSTRAINT ${name} ON ${isDomain ? "DOMAIN " : ""}`;
  return {
    type: TYPES[constraint.kind] ?? "CONSTRAINT",
    name: `${holder.name} ${constraint.name}`,
    sortKey: `${constraint.name}\0${holder.name}`,
    schema: holder.schema,
    owner: holder.owner,
    address,
    ...!isDomain && { relation: holder.oid },
    needs: [addressOf(isDomain ? "type" : "relation", holder.oid)],
    create: statements(`${alter}\n    ADD ${constraintClause(source, constraint)}`),
    // An inherited one goes with that of the parent.
    drop: constraint.isLocal ? statements(`${alter} DROP CONSTRAINT ${name}`) : undefined,
    comments: [{
      address,
      sql: `${on}${source.qualify(holder)}`,
      label: `${on}${source.quote(holder.name)}`,
    }],
  };
}

/** Returns `NOT NULL`, with the name of its constraint unless that is `usualName`. */
export function notNullClause(
  source: Source,
  constraint: Constraint | undefined,
  usualName: string,
): string {
  const isNamed = constraint !== undefined && constraint.name !== usualName;
  return `${isNamed ? `CONSTRAINT ${source.quote(constraint.name)} ` : ""}NOT NULL`;
}
