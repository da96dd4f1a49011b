/** What `pg_depend` and `pg_extension` say about the objects. */
import type { Address } from "./objects.ts";
import { FIRST_USER_OID, type Source } from "./source.ts";

export interface Dependencies {
  readonly links: readonly (readonly [from: Address, to: Address])[];
  /** The objects that are created with another, such as the array type of a type. */
  readonly creators: ReadonlyMap<Address, Address>;
  /** The extension of each member. */
  readonly extensions: ReadonlyMap<Address, Address>;
  /** The members of extensions whose rows are the user's, by OID, each with `WHERE …` or nothing. */
  readonly conditions: ReadonlyMap<string, string>;
}

export async function readDependencies(source: Source): Promise<Dependencies> {
  const rows = await source.select<{ from: Address; to: Address; kind: string; column: number }>(
    `SELECT classid || '/' || objid AS from, refclassid || '/' || refobjid AS to, deptype AS kind,
      objsubid AS column FROM pg_depend WHERE objid >= ${FIRST_USER_OID}`,
  );
  const ofKind = (wanted: string) =>
    new Map(
      rows.filter(({ kind, column }) => kind === wanted && column === 0)
        .map(({ from, to }) => [from, to]),
    );

  const configurations = await source.select<{ tables: string[]; conditions: string[] }>(
    "SELECT extconfig AS tables, extcondition AS conditions FROM pg_extension WHERE extconfig IS NOT NULL",
  );
  return {
    links: rows.map(({ from, to }) => [from, to]),
    creators: ofKind("i"),
    extensions: ofKind("e"),
    conditions: new Map(
      configurations.flatMap(({ tables, conditions }) =>
        tables.map((oid, at) => [oid, conditions[at] ?? ""] as const)
      ),
    ),
  };
}
