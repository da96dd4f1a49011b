/** A dump, as a list of entries in the order of restoring. It comes from a server or from a file. */

/** A comment or a grant has no section: it is in that of the entry before it. */
export type Section = "none" | "pre-data" | "data" | "post-data";

export interface Entry {
  readonly id: number;
  /** Such as `TABLE` or `FK CONSTRAINT`. */
  readonly type: string;
  readonly name: string;
  readonly section: Section;
  readonly schema?: string | undefined;
  readonly owner?: string | undefined;
  /** The OID of the object's catalog and its own, or 0. */
  readonly catalog: string;
  readonly oid: string;
  /** Statements, each with a line break at its end. */
  readonly create: string;
  readonly drop?: string | undefined;
  readonly hasData: boolean;
  /** The `COPY` that takes the data. Without it, a table's data are `INSERT` statements. */
  readonly copy?: string | undefined;
  /** Empty for the default one, and missing for an object that has no storage. */
  readonly tablespace?: string | undefined;
  readonly accessMethod?: string | undefined;
  /** The IDs of the entries that it depends on. */
  readonly needs: readonly number[];
}

export interface LargeObject {
  readonly oid: number;
  /** They can be read until the next object is asked for. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

export interface Origin {
  readonly database: string;
  readonly serverVersion: string;
  readonly writerVersion: string;
  readonly createdAt: Date;
}

/** The data of only one entry can be read at a time. */
export interface Archive {
  readonly origin: Origin;
  readonly entries: readonly Entry[];
  rowsOf(entry: Entry): AsyncIterable<Uint8Array>;
  largeObjectsOf(entry: Entry): AsyncIterable<LargeObject>;
}

/** The entries that set up a session. */
export const SESSION_TYPES: readonly string[] = ["ENCODING", "STDSTRINGS", "SEARCHPATH"];

/** Returns whether an entry is of the database itself, which only `--create` restores. */
export function isOfDatabase({ type, name, section }: Entry): boolean {
  return (section === "none" ? name : `${type} `).startsWith("DATABASE ");
}
