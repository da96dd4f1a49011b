// The objects of the catalog. They are immutable plain data, stored on disk as JSON.
import type { Locale } from "../types/locale.ts";
import type { AclClass, PolicyCommand, RoleFlag } from "../syntax/access_ast.ts";
import type { AggregateParts } from "../syntax/aggregates.ts";
import type { Direction, Optional } from "../syntax/ast.ts";
import type { RuleEvent } from "../syntax/rules.ts";
import type {
  CastContext,
  ColumnHints,
  Deferral,
  Firing,
  Foreign,
  ForeignKeyRules,
  Identity,
  ObjectKind,
  OnCommit,
  ParameterDefinition,
  RoutineTraits,
  TableTraits,
  TriggerEvent,
  TriggerTraits,
} from "../syntax/statement_ast.ts";
import type * as t from "../types/mod.ts";
import type { SearchDefinition } from "../types/type.ts";
import type { Acl } from "./acl.ts";
import type { PartitionBound, PartitionKey } from "./inheritance.ts";
import { rowTypesOf } from "./row_type_oids.ts";
import { BASE_VERSION } from "../versions.ts";

export const PG_CATALOG = 11;
export const PG_TOAST = 99;
export const PUBLIC = 2200;
export const INFORMATION_SCHEMA = 13000;
export const FIRST_USER_OID = 16384;

/** An object, or one of its columns by index. */
export type Address = readonly [oid: number, column?: number];

/** The providers of built-in functions and operators that stored SQL could see; see `Names.providers()`. */
interface StoredProviders {
  readonly path: readonly string[];
  /** For names with a schema, by that schema as written. */
  schemas?: Record<string, readonly string[]>;
  /** Whether it is from a dump or a copy of a definition; see `analyzer/printed_sql.ts`. */
  isPrinted?: true;
}

/** SQL text with what its names meant when it was written, so that it survives renames. */
export interface StoredSql {
  readonly sql: string;
  /** OIDs by kind and name as written. */
  readonly names: Record<string, number>;
  /** The column names of each relation at the time; "" for a dropped column. */
  readonly columns: Record<number, string[]>;
  readonly uses: Address[];
  /** Absent before format 11, whose SQL sees every extension under any schema. */
  readonly providers?: StoredProviders;

  /** The literals that depend on settings or names, by type OID and text, in their neutral text form. */
  readonly literals: Record<string, string>;
  /** For an expression over a row, the name of its table at the time; for a body, that of its routine. */
  readonly table?: string;
  /** The version whose grammar and functions it was written for, if that is later than 15. */
  readonly version?: number | undefined;
  /** Whether it has `= NULL`, and was written while `transform_null_equals` was on. */
  nullEquals?: true;
}

export function versionOf(stored: StoredSql): number {
  return stored.version ?? BASE_VERSION;
}

type Base<Kind extends string> = {
  kind: Kind;
  oid: number;
  name: string;
  /** The OID of the schema; 0 for schemas, constraints and triggers. */
  schema: number;
  /** The table or domain that the object belongs to, or 0. */
  parent: number;
  comment?: string | undefined;
  /** Without one, it is the first role's or its parent's. */
  owner?: number | undefined;
  /** Absent while the object has its default privileges. */
  acl?: Acl | undefined;
  /** For a constraint, an index or a trigger, that of the parent table which it was copied from. */
  copyOf?: number | undefined;
  /** Whether such a copy was also defined on its own table. */
  local?: boolean;
  /** For a member of an extension, the extension and the privileges that it gave the object. */
  installed?: { by: number; acl: Acl | undefined } | undefined;
};

export type Column =
  & { name: string; type: number; typmod: number }
  & ColumnHints
  & Optional<{
    notNull: boolean;
    dropped: boolean;
    /** The type that a dropped column had. `pg_attribute` still shows its length and alignment. */
    formerType: number;
    /** The OPTIONS of a column of a foreign table. */
    foreignOptions: Record<string, string>;
    /** The table has the column only because a parent has it. */
    inherited: boolean;
    /** The key of its collation. */
    collation: string;
    comment: string;
    identity: Identity;
    options: Record<string, string>;
    acl: Acl;
    /** The default, or the expression of a generated column. */
    default: StoredSql;
    generated: boolean;
    /** Whether a generated column is declared VIRTUAL. Its values are stored all the same. */
    virtual: boolean;
    notNullTraits: NotNullTraits;
    /** The number of dimensions that an array is declared with, if more than one. Nothing enforces it. */
    dimensions: number;
  }>;

/** The traits of a column's NOT NULL, which version 18 treats as a constraint. */
export type NotNullTraits = Optional<
  {
    name: string;
    notValid: boolean;
    noInherit: boolean;
    comment: string;
    /** Whether a child table has it by its own definition, whatever its parents have. */
    isLocal: boolean;
  }
>;

/** Anything with columns. Its row type has the next OID, and the array of that type the one after. */
export type LingeringFlag = "hasindex" | "hasrules" | "hastriggers" | "hassubclass";

export type Table =
  & Base<"table" | "view" | "materialized view" | "composite">
  & { columns: readonly Column[] }
  & TableTraits
  & Optional<{
    query: StoredSql;
    unpopulated: boolean;
    unlogged: boolean;
    /** Whether DISABLE TRIGGER ALL has switched off its side of all foreign keys. */
    skipsForeignKeys: boolean;
    foreign: Foreign;
    options: Record<string, string>;
    inherits: number[];
    /** For a typed table, the composite type whose columns it has. */
    ofType: number;
    partitionKey: PartitionKey;
    bound: PartitionBound;
    /** Whether DETACH CONCURRENTLY has begun for this partition. */
    detaching: boolean;
    onCommit: OnCommit;
    /** Flags of `pg_class` that stay set when their cause is gone, until VACUUM or ANALYZE. */
    lingering: Partial<Record<LingeringFlag, true>>;
    /** Changes whenever the rows are rewritten or an index is built. */
    layout: number;
    /** By index, the text of each column that was added after some rows, and null for each that was dropped. */
    missing: Record<number, string | null>;
  }>;

export type IndexKey = Direction & {
  source: number | StoredSql;
  operatorClass?: string | undefined;
  /** The type of an expression, if a user's default class orders it. */
  classType?: number;
  /** The OID of the user's class or of its extension, or 0. Before format 11, the name alone decides. */
  classOwner?: number;
  classOptions?: string[];
  /** The statistics target of an expression, which is a hint. */
  statistics?: number;
};
export type Index = Base<"index"> & {
  method: string;
  keys: IndexKey[];
  include: number[];
  unique: boolean;
  nullsNotDistinct: boolean;
  where?: StoredSql | undefined;
  options?: Record<string, string> | undefined;
  /** Whether it was made ON ONLY a partitioned table, and partitions have yet to attach theirs. */
  incomplete?: boolean | undefined;
  /** What an UPDATE of `pg_index` has set. It is only shown: the index is kept up to date all the same. */
  flags?: Partial<Record<"isready" | "isvalid" | "islive", boolean>> | undefined;
  /** For an exclusion constraint, the operator of each key. */
  exclusion?: string[] | undefined;
  /** Whether opening the folder could not compute its keys. It has no entries until REINDEX. */
  unbuilt?: boolean | undefined;
  /** The settings under which opening computed keys that the folder lacked, as far as they mattered. */
  assumed?: Record<string, string> | undefined;
};

/** Its numbers are decimal strings. `counter` identifies its state, which is not transactional. */
export type Sequence =
  & Base<"sequence">
  & Record<"start" | "increment" | "min" | "max" | "cache", string>
  & {
    type: number;
    cycle: boolean;
    counter: number;
    unlogged?: boolean | undefined;
    column?: number | undefined;
  };

export type Constraint =
  & Base<"constraint">
  & Deferral
  & { columns: number[]; valid: boolean }
  & Optional<{
    notEnforced: boolean;
    /**
     * Whether the last column of a key is WITHOUT OVERLAPS, or that of a foreign key PERIOD. The index is that
     * of an exclusion constraint.
     */
    period: boolean;
  }>
  & (
    | { type: "check"; expr: StoredSql; noInherit?: boolean | undefined }
    | { type: "primary" | "unique" | "exclusion"; index: number }
    | {
      type: "foreign";
      index: number;
      target: number;
      targetColumns: number[];
      /** The columns of ON DELETE SET NULL or SET DEFAULT, if not all. */
      resetColumns?: number[] | undefined;
      /** By the OID of a partition of the target, what statements have set on its constraint. */
      partitionTraits?: Record<number, Optional<{ name: string; comment: string }>>;
    } & ForeignKeyRules
  );
export type ForeignKey = Constraint & { type: "foreign" };

export interface Parameter {
  name: string;
  mode: ParameterDefinition["mode"];
  type: number;
  default?: StoredSql | undefined;
}
export type StoredAggregate =
  & AggregateParts
  & Optional<{
    /** The objects of the catalog among the parts. */
    uses: Address[];
    /** The parts by the names of their options. Without this, as before format 11, they are found by name. */
    oids: Record<string, number>;
    /** The built-in aggregate that does the work, if the state is of the type `internal`. */
    model: number;
  }>;
export type Routine = Base<"function" | "procedure"> & Omit<RoutineTraits, "aggregate"> & {
  aggregate?: StoredAggregate;
  parameters: Parameter[];
  returns: number;
  returnsSet: boolean;
  /** While it runs as a trigger, the transition tables by name. This is never stored. */
  transitions?: Map<string, { table: Table; rows(): t.SqlRow[] }>;
  /** For BEGIN ATOMIC and RETURN, the body with the meanings of its names. */
  boundBody?: StoredSql | undefined;
  /**
   * Whether it is from before format 10, whose bodies in PL/pgSQL may have mistakes that never run.
   */
  isUnchecked?: true;
};
export type Trigger = Base<"trigger"> & TriggerTraits & {
  routine: number;
  columns: number[];
  when: StoredSql | undefined;
  enabled: Firing;
};
export type Rule = Base<"rule"> & {
  event: RuleEvent;
  instead: boolean;
  when: StoredSql | undefined;
  actions: StoredSql[];
  enabled: Firing;
};

/** A label's number in the order of creation, which never changes, and its `enumsortorder`. */
export interface LabelPlace {
  serial: number;
  order: number;
}

/** The array of an enum or a domain has the next OID. */
export type Enum = Base<"enum"> & {
  labels: string[];
  /** One for each label, once labels have been added or removed. Read it with `labelPlaces()`. */
  places?: LabelPlace[];
  /** The labels that ADD VALUE has given it, which cannot be used before they are committed. */
  added?: string[];
  /** Whether it only holds a name for a type that is defined later. Nothing can use it. */
  isShell?: boolean;
};
/**
 * A type that reads and writes its values as the built-in type `like` does. Its array has the next
 * OID.
 */
export type BaseType = Base<"base type"> & {
  like: number;
  /** The OIDs of its functions. */
  functions: Record<"input" | "output", number> & Optional<Record<"receive" | "send", number>>;
  category: string;
  isPreferred: boolean;
};
/** Another name for a built-in conversion, whose function has the OID `routine`. */
export type Conversion = Base<"conversion"> & {
  encodings: [from: number, to: number];
  routine: number;
  isDefault: boolean;
};
/** A range or a multirange type. Both lists name the range first. */
export type RangeType = Base<"range"> & {
  subtype: number;
  family: [number, number];
  constructors: string[];
  /** The OID of the function `subtype_diff`, which is a hint. */
  difference?: number | undefined;
  /** The collation by which bounds are ordered. */
  collation?: { name: string; locale: Locale } | undefined;
};
/** Only one that was read from files has `version` and `requires`; those of the others are built in. */
export type InstalledExtension =
  & Base<"extension">
  & Optional<{
    /** The version of an extension from files. */
    version: string;
    /** The version that was asked of a built-in one. */
    chosenVersion: string;
    requires: string[];
    /** From its control file. A stored extension may lack it, and can then be moved. */
    isRelocatable: boolean;
    /** The tables whose rows dumps include, each with its WHERE clause. */
    dumped: Record<number, string>;
  }>;
export type Domain = Base<"domain"> & { value: Column };

/** The keys of `settings` are the OIDs of the databases that they are for, or 0 for any. */
type LoginRules = { connectionLimit: number; settings: Record<number, Record<string, string>> };
/** Without `inherit` the member's own attribute applies, and without `set` it may SET ROLE. */
export type Membership =
  & { role: number; grantor: number; admin: boolean }
  & Optional<{ inherit: boolean; set: boolean }>;
/** `password` is in its stored form, and `validUntil` in epoch milliseconds. */
export type Role = Base<"role"> & Record<RoleFlag, boolean> & LoginRules & {
  memberOf: Membership[];
  /** The settings of ALTER ROLE ALL. The first role, which cannot be dropped, holds them. */
  settingsOfAll?: Record<string, string>;
} & Optional<{ password: string; validUntil: number }>;
export type DatabaseEntry = Base<"database"> & LoginRules & {
  allowsConnections: boolean;
  isTemplate: boolean;
  /** Absent if the database follows the engine's option. */
  locale?: Locale;
};
export type Policy = Base<"policy"> & {
  command: PolicyCommand;
  permissive: boolean;
  roles: number[];
} & Optional<{ using: StoredSql; check: StoredSql }>;

export type UserOperator = Base<"operator"> & {
  types: number[];
  routine: number;
  /** The built-in extension that has the routine. */
  provider?: number | undefined;
  hints: Record<string, string>;
};
/** Its name is its two `types`. Without a routine it goes through text. */
export type UserCast = Base<"cast"> & {
  types: number[];
  routine: number | undefined;
  /** The built-in extension that has the routine. */
  provider?: number | undefined;
  context: CastContext;
};

/** `key` is how columns refer to it; see collations.ts. */
export type Collation = Base<"collation"> & Locale & { key?: string };

/** Extended statistics, which the planner does not use. `kinds` are the letters of `stxkind`. */
export type StatisticsObject = Base<"statistics object"> & {
  table: number;
  keys: (number | StoredSql)[];
  kinds: string[];
  target: number;
};
/** Its members are its children. */
export type Publication = Base<"publication"> & {
  allTables: boolean;
  events: TriggerEvent[];
  viaRoot: boolean;
  /** Whether `publish_generated_columns` is `stored`. */
  generatedColumns?: boolean | undefined;
};
/** `target` is a table or a schema, and its OID is also the member's name. */
export type PublicationMember =
  & Base<"publication member">
  & { target: number }
  & Optional<{ targetColumns: number[]; where: StoredSql }>;
export type EventTrigger = Base<"event trigger"> & {
  event: string;
  tags: string[] | undefined;
  routine: number;
  enabled: Firing;
};

export type ForeignWrapper = Base<"foreign-data wrapper"> & { options: Record<string, string> };
export type ForeignServer =
  & Base<"server">
  & { wrapper: number; options: Record<string, string> }
  & Optional<{ type: string; version: string }>;
/** Its owner is the role that it is for, or 0 for all roles. */
export type UserMapping = Base<"user mapping"> & {
  server: number;
  options: Record<string, string>;
};
export type OperatorFamily = Base<"operator family"> & { method: string };
/** A default class takes effect; see default_classes.ts. Any other is a hint. */
export type OperatorClass = Base<"operator class"> & {
  method: string;
  type: number;
  family: number;
  isDefault: boolean;
  /** The type of STORAGE, if it is another one. */
  storage?: number | undefined;
  members: { kind: "operator" | "function"; number: number; oid: number }[];
};
/**
 * Holds the privileges of a built-in object, which cannot change itself, or those and the comment of a large
 * object. Its name is that of the object.
 */
export type SystemPrivileges = Base<"system privileges"> & {
  on: AclClass;
  /**
   * Whether the list began as that of a restricted function. A stored list without this mark began
   * with PUBLIC.
   */
  isRestricted?: true;
  /** The extension that the function belongs to. */
  extension?: number | undefined;
  /** The clauses that ALTER FUNCTION has set. */
  traits?: Partial<Pick<Routine, "volatility" | "parallel" | "cost" | "rows" | "leakproof">>;
  /**
   * The catalog that lists the built-in object whose comment it holds. Its name is that object's
   * OID.
   */
  describes?: number;
  /** The number of the column that the comment is on. */
  columnNumber?: number | undefined;
  /** The user's object that implies what the comment is on, such as the table of a row type. */
  partOf?: number | undefined;
};

export type SearchObject = Base<SearchDefinition["kind"]> & SearchDefinition;
export type SearchConfiguration = SearchObject & { kind: "text search configuration" };

export type Relation = Table | Index | Sequence;
export type CatalogObject =
  | Relation
  | Constraint
  | Routine
  | Trigger
  | Enum
  | Domain
  | RangeType
  | BaseType
  | Conversion
  | Role
  | DatabaseEntry
  | Policy
  | UserOperator
  | UserCast
  | Rule
  | StatisticsObject
  | Collation
  | Publication
  | PublicationMember
  | EventTrigger
  | ForeignWrapper
  | ForeignServer
  | UserMapping
  | OperatorFamily
  | OperatorClass
  | SystemPrivileges
  | SearchObject
  | Base<"default privileges"> & { on: AclClass }
  | Base<"schema">
  | InstalledExtension;

export function isTable(object: CatalogObject): object is Table {
  return "columns" in object && object.parent === 0;
}

export function isRelation(object: CatalogObject): object is Relation {
  return isTable(object) || object.kind === "index" || object.kind === "sequence";
}

export function isType(
  object: CatalogObject,
): object is Table | Enum | Domain | RangeType | BaseType {
  return isTable(object) || ["enum", "domain", "range", "base type"].includes(object.kind);
}

export function isRoutine(object: CatalogObject): object is Routine {
  return object.kind === "function" || object.kind === "procedure";
}

export function isSearchObject(object: CatalogObject | undefined): object is SearchObject {
  return object?.kind === "text search configuration" || object?.kind === "text search dictionary";
}

export function isTemporarySchema(object: CatalogObject | undefined): boolean {
  return object?.kind === "schema" && object.name.startsWith("pg_temp_");
}

/** Whether a lookup in an index finds the rows that a session with these settings means. */
export function isUsable(
  { unbuilt, assumed }: Index,
  session: Pick<t.CallContext, "setting">,
): boolean {
  if (!assumed) return !unbuilt;
  return !unbuilt &&
    Object.entries(assumed).every(([name, value]) => session.setting(name) === value);
}

export function typeOidOf(object: Table | Enum | Domain | RangeType | BaseType): number {
  return isTable(object) ? rowTypesOf(object.oid)?.row ?? object.oid + 1 : object.oid;
}

/** The indexes of the columns that have not been dropped. */
export function liveColumns(table: Table): number[] {
  const live = [];
  for (let i = 0; i < table.columns.length; i++) if (!table.columns[i]!.dropped) live.push(i);
  return live;
}

export function labelPlaces({ labels, places }: Enum): LabelPlace[] {
  // A stored type may have no places, or those of other labels.
  if (places?.length === labels.length) return places;
  return labels.map((_, i) => ({ serial: i, order: i + 1 }));
}

export function inputsOf(routine: Pick<Routine, "parameters">): Parameter[] {
  return routine.parameters.filter(({ mode }) => mode !== "out" && mode !== "table");
}

export function outputsOf(routine: Pick<Routine, "parameters">): Parameter[] {
  return routine.parameters.filter(({ mode }) => mode !== "in" && mode !== "variadic");
}

/** Whether a statement about a kind of object can be about this one. */
export function isOfKind(object: CatalogObject, kind: ObjectKind): boolean {
  if (kind === "foreign table") return object.kind === "table" && object.foreign !== undefined;
  if (kind === "type") return object.kind === "composite" || isType(object) && !isTable(object);
  return kind === "routine" ? isRoutine(object) : object.kind === kind;
}

export function fires({ enabled }: Trigger | Rule | EventTrigger, isReplica: boolean): boolean {
  return enabled === "always" || enabled === (isReplica ? "replica" : true);
}

export function isOperator(object: CatalogObject): object is UserOperator {
  return object.kind === "operator";
}

/** Whether a constraint has an index of its own. */
export function ownsIndex(
  one: Constraint,
): one is Constraint & { type: "primary" | "unique" | "exclusion" } {
  return one.type !== "check" && one.type !== "foreign";
}
