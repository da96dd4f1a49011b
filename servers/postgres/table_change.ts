/** The difference between two states of a table, which the stack's snapshots report. */

/** How one table differs. */
export interface TableChange {
  readonly database: string;
  readonly schema: string;
  readonly table: string;
  /** What has become of its definition: its columns, and the names of its indexes, constraints and triggers. */
  readonly definition: "created" | "dropped" | "altered" | "same";
  readonly inserted: number;
  readonly updated: number;
  readonly deleted: number;
}
