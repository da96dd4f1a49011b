import type { Catalog } from "../catalog/catalog.ts";
import type { Part } from "../catalog/dependencies.ts";
import type { CatalogObject, Routine, Table, UserOperator } from "../catalog/objects.ts";
import type { ExecutorContext } from "../executor/context.ts";
import type { Prepared } from "../executor/prepared.ts";
import type { PlpgsqlContext } from "../plpgsql/context.ts";
import type { AbortedTransactions, DatabaseState } from "../state/database_state.ts";
import type { Sequences } from "../state/sequences.ts";
import type { Task } from "../state/wait.ts";
import type { Lock } from "../storage/locks.ts";
import type { Name, TableLockMode } from "../syntax/ast.ts";
import type { ObjectReference } from "../syntax/statement_ast.ts";

/** A database as the commands of any session see it. */
export type CommandDatabase = ExecutorContext["database"] & { readonly cluster: CommandCluster };

/** The databases of the engine, and the settings that they share. */
export interface CommandCluster {
  readonly databases: ReadonlyMap<string, CommandDatabase>;
  /** The values of ALTER SYSTEM. */
  storedSettings: ReadonlyMap<string, string>;
  readonly aborted: AbortedTransactions;
  readonly folder: { saveCluster(): void } | undefined;
  create(name: string, template?: ExecutorContext["database"]): void;
  rename(from: string, to: string): void;
  drop(name: string): void;
  shareObjects(source: DatabaseState): void;
}

/**
 * A row of `pg_event_trigger_ddl_commands()`. A change of privileges has only the class of its
 * objects. A change of a composite type's attributes is one of its relation.
 */
export type FinishedCommand =
  & { tag: string }
  & ({ part: Part; isRelation?: boolean } | { on: string });

/** `original` marks the objects that the statement names, and `normal` those that only CASCADE drops. */
export interface DroppedPart {
  part: Part;
  original: boolean;
  normal: boolean;
}

/** An event, with the facts that its triggers can ask for. `catalog` still has the dropped objects. */
export type DefinitionEvent =
  | { name: "ddl_command_start" }
  | { name: "ddl_command_end"; commands: FinishedCommand[] }
  | { name: "sql_drop"; catalog: Catalog; dropped: DroppedPart[] }
  | { name: "table_rewrite"; table: number; reason: number };

/**
 * A built-in object, or an implied part of a user's. The catalog holds only what statements have
 * changed about it.
 */
export interface Builtin {
  oid: number;
  name: string;
  /** The OID of the catalog that lists it. */
  listedIn: number;
  /** Its kind and name, as messages have them. */
  description: string;
  extension: string | undefined;
  /**
   * For a function, the names of its privileges, and of those of the engine's forms that stand for
   * it.
   */
  privilegeKeys: string[];
  /** The user's object that implies it. */
  partOf?: CatalogObject;
  /** For a column, its number in the relation `oid`. */
  columnNumber?: number;
}

/** The session as the statements without a plan need it: mainly definitions and transaction control. */
export interface CommandContext extends PlpgsqlContext {
  readonly database: CommandDatabase;
  readonly sequences: Sequences;
  readonly prepared: Map<string, Prepared>;
  readonly advisoryLocks: Lock[];
  /** The text of the latest query. */
  readonly query: string;
  /** Whether the statement is part of a larger transaction. */
  readonly inBlock: boolean;
  state: ExecutorContext["state"];
  hasTemporarySchema: boolean;
  /** The lock that changing an object takes. ALTER lowers it for the forms that need less. */
  definitionLock: TableLockMode;
  /** The OID of the extension whose script is running. */
  scriptOwner: number | undefined;
  /** The event whose triggers are running. */
  definitionEvent: DefinitionEvent | undefined;
  /** Collects the drops of a statement that has event triggers, and the commands within it. */
  definitionLog: { dropped: DroppedPart[]; nested: FinishedCommand[] } | undefined;
  /** The built-in object that a statement means, unless it means one of the catalog, or none. */
  findBuiltin(reference: ObjectReference): Builtin | undefined;
  /** Like `findBuiltin()`, for all else that the system catalogs list and that is not stored. */
  findListed(reference: ObjectReference, column: string | undefined): Builtin | undefined;
  /** The object that a system catalog lists under an OID. */
  objectAt(listedIn: number, oid: number): CatalogObject | undefined;
  /** The rows of `pg_proc` or `pg_operator` that a name can mean, in the order of the search path. */
  overloadsOnPath<T extends Routine | UserOperator>(
    name: Name,
    test: (object: CatalogObject) => object is T,
  ): T[];
  /** Runs the checks and triggers that were put off until the commit. */
  beforeCommit(): Task;
  /** Runs work that cannot be suspended, again after each wait. */
  retrying<T>(work: () => T): Task<T>;
  /** Like `recordRow()`, for TRUNCATE. */
  recordTruncation(tables: Table[], cascade: boolean, restart: boolean): void;
  commit(): void;
  rollback(): void;
}
