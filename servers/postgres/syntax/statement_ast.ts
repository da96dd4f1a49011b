// The syntax tree of definitions and utility statements.
import type { AccessDefinition, PolicyClauses, RoleSpec, SettingClause } from "./access_ast.ts";
import type { AggregateParts } from "./aggregates.ts";
import type {
  Call,
  Direction,
  Expression,
  Name,
  Of,
  Optional,
  Plannable,
  Query,
  Sourced,
  TableLockMode,
  TypeName,
} from "./ast.ts";
import type { AuxiliaryDefinition, Published } from "./auxiliary_objects.ts";
import type { Lineage } from "./partitions.ts";
import type { RuleAction, RuleEvent } from "./rules.ts";
import type { ForeignAlteration, ServerDefinition } from "./server_objects.ts";
import type { Options } from "./storage_clauses.ts";
import type { MappingChange, SearchCreation } from "./text_search.ts";

export type ReferentialAction = "no action" | "restrict" | "cascade" | "set null" | "set default";
export interface Deferral {
  deferrable: boolean;
  deferred: boolean;
}
export interface ForeignKeyRules {
  matchFull: boolean;
  onDelete: ReferentialAction;
  onUpdate: ReferentialAction;
}

export type ConstraintBody =
  | {
    kind: "exclusion";
    method: string;
    keys: IndexKeyDefinition[];
    operators: Name[];
    include: string[];
    options: Options | undefined;
    where: Sourced<Expression> | undefined;
  }
  | { kind: "check"; expr: Sourced<Expression>; noInherit?: boolean }
  | { kind: "notNull"; column: string; noInherit: boolean }
  | {
    kind: "key";
    primary: boolean;
    columns: string[];
    /** Whether the last column is WITHOUT OVERLAPS. */
    period?: boolean;
    include: string[];
    nullsNotDistinct: boolean;
    index?: string;
    options?: Options | undefined;
  }
  | {
    kind: "foreign";
    columns: string[];
    target: Name;
    targetColumns: string[] | undefined;
    /** Whether the last of the referencing and of the referenced columns is marked PERIOD. */
    period?: boolean;
    targetPeriod?: boolean;
    rules: ForeignKeyRules;
    resetColumns?: string[] | undefined;
  };
export type ConstraintDefinition = ConstraintBody & Deferral & {
  name: string | undefined;
  notEnforced?: boolean;
  notValid: boolean;
  comment?: string | undefined;
  /** Whether LIKE has taken it from another table. */
  isCopied?: boolean;
};

/** `null` stands for NO MINVALUE, NO MAXVALUE and RESTART without a value. */
export type SequenceOptions = Optional<{
  type: TypeName;
  increment: string;
  min: string | null;
  max: string | null;
  start: string;
  restart: string | null;
  cache: string;
  cycle: boolean;
  ownedBy: string[];
  name: Name;
}>;
export type Identity = "always" | "by default";

export type ColumnDefinition =
  & { kind: "column"; name: string; type: TypeName; constraints: ConstraintDefinition[] }
  & Optional<{
    inherited: boolean;
    notNull: boolean;
    comment: string;
    compression: string;
    storage: ColumnStorage;
    /** Whether `storage` comes from another table, where its absence means that of the type. */
    hasCopiedStorage: boolean;
    foreignOptions: Record<string, string>;
    /** It only adds to a column of the partitioned table, and has no type. */
    isOption: boolean;
    collation: Name;
    default: Sourced<Expression>;
    generated: Sourced<Expression>;
    virtual: boolean;
    identity: Identity;
    sequence: SequenceOptions;
  }>;
export type TableElement = ColumnDefinition | ConstraintDefinition | {
  kind: "like";
  source: Name;
  including: Set<string>;
};

export type ObjectKind =
  | "table"
  | "foreign table"
  | "view"
  | "materialized view"
  | "index"
  | "sequence"
  | "schema"
  | "type"
  | "domain"
  | "function"
  | "procedure"
  | "extension"
  | "trigger"
  | "constraint"
  | "policy"
  | "operator"
  | "cast"
  | "rule"
  | "routine"
  | "statistics object"
  | "collation"
  | "conversion"
  | "text search configuration"
  | "text search dictionary"
  | "publication"
  | "event trigger"
  | "foreign-data wrapper"
  | "server"
  | "operator class"
  | "operator family"
  | "language"
  | "tablespace"
  | "access method"
  | "text search parser"
  | "text search template"
  | "large object"
  | "role"
  | "database";
export type ObjectReference =
  & { kind: ObjectKind; name: Name }
  & Optional<
    {
      table: Name;
      args: TypeName[];
      ofDomain: boolean;
      /** The access method of an operator class or family. */
      method: string;
      isAggregate: boolean;
      /** Whether `args` has no modes, and so may include the OUT parameters of a procedure. */
      mayListOutputs: boolean;
    }
  >;

export type ColumnChange =
  | { kind: "default"; expr: Sourced<Expression> | undefined }
  | { kind: "expression"; expr: Sourced<Expression> }
  | { kind: "hints"; hints: ColumnHints }
  | { kind: "options"; options: Options }
  | ForeignAlteration
  | { kind: "notNull"; notNull: boolean }
  | { kind: "type"; type: TypeName; collation: Name | undefined; using: Expression | undefined }
  | { kind: "addIdentity"; identity: Identity; options: SequenceOptions }
  | { kind: "setIdentity"; identity: Identity | undefined; options: SequenceOptions }
  | { kind: "dropIdentity" | "dropExpression"; ifExists: boolean };

/** `cascade` applies a change of a composite type to its typed tables. */
export type Alteration = PlainAlteration & { cascade?: boolean };

type PlainAlteration =
  | { kind: "rename" | "setSchema" | "validate" | "clusterOn" | "replicaIndex"; name: string }
  | { kind: "owner"; role: RoleSpec }
  | { kind: "ofType"; type: Name | undefined }
  | MappingChange
  | ForeignAlteration
  | { kind: "policy" } & PolicyClauses
  | { kind: "tableTraits"; traits: TableTraits }
  | { kind: "renameColumn" | "renameConstraint" | "renameValue"; name: string; to: string }
  | { kind: "addColumn"; column: ColumnDefinition; ifNotExists: boolean }
  | {
    kind: "attach" | "detach" | "inherit" | "disinherit";
    other: Name;
    bound?: Lineage["bound"];
    mode?: "concurrently" | "finalize" | undefined;
  }
  | { kind: "refreshVersion" }
  | { kind: "keyStatistics"; column: number; target: number }
  | { kind: "statisticsTarget"; target: number }
  | { kind: "publish"; verb: "add" | "set" | "drop"; members: Published[] }
  | { kind: "firing"; enabled: Firing }
  | { kind: "extensionMember"; isAdded: boolean; member: ObjectReference }
  | { kind: "updateExtension"; version: string | undefined }
  | { kind: "addConstraint"; constraint: ConstraintDefinition }
  | {
    kind: "alterConstraint";
    name: string;
    deferral: Deferral | undefined;
    enforced: boolean | undefined;
  }
  | { kind: "dropColumn" | "dropConstraint"; name: string; ifExists: boolean; cascade: boolean }
  | { kind: "alterColumn"; name: string; change: ColumnChange }
  | {
    kind: "enable";
    what: "trigger" | "rule";
    name: string | undefined;
    all: boolean;
    enabled: Firing;
  }
  | { kind: "options"; options: Options }
  | { kind: "logging"; unlogged: boolean }
  | { kind: "attachIndex"; other: Name }
  | { kind: "routine"; traits: Partial<RoutineTraits>; settings: SettingClause[] }
  | {
    kind: "addValue";
    name: string;
    ifNotExists: boolean;
    before: boolean;
    neighbor: string | undefined;
  }
  | { kind: "sequence"; options: SequenceOptions };

export interface ParameterDefinition {
  name: string;
  mode: "in" | "out" | "inout" | "variadic" | "table";
  /** Whether the mode was written. */
  hasMode?: boolean;
  type: TypeName;
  default?: Sourced<Expression> | undefined;
}
export interface RoutineTraits {
  language: string;
  body: string;
  /** In language C, the file in which `body` is a symbol. */
  library?: string;
  strict: boolean;
  volatility: "immutable" | "stable" | "volatile";
  securityDefiner: boolean;
  leakproof?: boolean;
  parallel?: "safe" | "restricted" | undefined;
  cost?: number;
  rows?: number;
  standardBody?: "atomic" | "return" | undefined;
  aggregate?: AggregateParts;
  settings: [string, string][];
}
export type TriggerEvent = "insert" | "update" | "delete" | "truncate";
export interface TriggerTraits extends Deferral {
  timing: "before" | "after" | "instead of";
  events: TriggerEvent[];
  forEachRow: boolean;
  isConstraint?: boolean;
  /** The names of the tables of all old and new rows. */
  transitions?: { old?: string; new?: string } | undefined;
  args: string[];
}
export interface IndexKeyDefinition extends Direction {
  expr: Sourced<Expression>;
  operatorClass?: Name | undefined;
  classOptions?: string[];
  /** The first option of order that was written, even if it says the default. */
  orderOption?: "ASC/DESC" | "NULLS FIRST/LAST" | undefined;
}
export interface NewRelation {
  name: Name;
  temporary: boolean;
  ifNotExists: boolean;
  unlogged?: boolean;
  options?: Options | undefined;
}
export type OnCommit = "drop" | "delete rows" | "preserve rows";

/** A definition with its command tag. */
export interface Tagged {
  tag: string;
  definition: Definition;
}

export type Definition =
  | AccessDefinition
  | AuxiliaryDefinition
  | ServerDefinition
  | SearchCreation
  /** The query gives the key of each row to change, then the new values of `columns`. Without any, it deletes. */
  | { kind: "changeCatalog"; table: string; columns: string[]; query: Query }
  /** An INSERT into `pg_description`. */
  | { kind: "insertComments"; columns: string[] | undefined; query: Query }
  | { kind: "createOperator"; name: Name; hints: Record<string, string> }
    & Optional<{ left: TypeName; right: TypeName; routine: Name }>
  | {
    kind: "createCast";
    types: TypeName[];
    routine: ObjectReference | undefined;
    context: CastContext;
  }
  | { kind: "cluster"; table: Name | undefined; index: string | undefined }
  | { kind: "reindex"; object: ObjectReference; concurrently: boolean }
  | { kind: "alterSystem"; clause: SettingClause }
  | {
    kind: "createRule";
    name: string;
    replace: boolean;
    event: RuleEvent;
    table: Name;
    when: Sourced<Expression> | undefined;
    instead: boolean;
    actions: Sourced<RuleAction>[];
  }
  | {
    kind: "createTable";
    elements: TableElement[];
    lineage?: Lineage;
    foreign?: Foreign;
    onCommit: OnCommit | undefined;
  } & NewRelation
  | { kind: "createTableAs"; query: Sourced<Query>; withData: boolean }
    & NewRelation
    & Optional<
      {
        columns: string[];
        materialized: boolean;
        /** For AS EXECUTE, where the prepared query takes the place of `query`. */
        execution: Of<Statement, "execute">;
        onCommit: OnCommit;
      }
    >
  | { kind: "createView"; replace: boolean; columns: string[] | undefined; query: Sourced<Query> }
    & Optional<{
      /** Whether it was written as a rule ON SELECT, which also turns an empty table into a view. */
      isRule: boolean;
    }>
    & NewRelation
  | { kind: "createSequence"; options: SequenceOptions } & Omit<NewRelation, "options">
  | {
    kind: "createIndex";
    name: string | undefined;
    table: Name;
    unique: boolean;
    concurrently: boolean;
    ifNotExists: boolean;
    method: string;
    options?: Options | undefined;
    keys: IndexKeyDefinition[];
    include: string[];
    nullsNotDistinct: boolean;
    where: Sourced<Expression> | undefined;
  }
  | {
    kind: "createSchema";
    elements: Tagged[];
    name: string | undefined;
    ifNotExists: boolean;
    owner: RoleSpec | undefined;
  }
  | {
    kind: "createExtension";
    version: string | undefined;
    cascade: boolean;
    name: string;
    ifNotExists: boolean;
    schema: string | undefined;
  }
  | {
    kind: "createRange";
    difference: Name | undefined;
    collation: Name | undefined;
    name: Name;
    subtype: TypeName;
    multirange: Name | undefined;
  }
  | { kind: "createEnum"; name: Name; labels: string[]; isShell?: boolean }
  | { kind: "createComposite"; name: Name; columns: ColumnDefinition[] }
  | { kind: "createDomain"; name: Name; definition: ColumnDefinition }
  | {
    kind: "createRoutine";
    name: Name;
    replace: boolean;
    procedure: boolean;
    parameters: ParameterDefinition[];
    returns: TypeName | undefined;
    returnsSet: boolean;
    traits: RoutineTraits;
    settings?: SettingClause[];
  }
  | {
    kind: "createTrigger";
    name: string;
    replace: boolean;
    table: Name;
    columns: string[];
    when: Sourced<Expression> | undefined;
    routine: Name;
    traits: TriggerTraits;
  }
  | { kind: "alter"; object: ObjectReference; ifExists: boolean; alterations: Alteration[] }
  | {
    kind: "drop";
    objects: ObjectReference[];
    ifExists: boolean;
    concurrently?: boolean;
    cascade: boolean;
  }
  | {
    kind: "comment";
    object: ObjectReference;
    column: string | undefined;
    text: string | undefined;
  }
  | { kind: "truncate"; tables: Name[]; restart: boolean; cascade: boolean }
  | { kind: "refresh"; name: Name; withData: boolean; concurrently: boolean };

/** Names and values of settings; `undefined` resets one. */
export type SettingChanges = [string, string | undefined][];

export type TransactionControl =
  | { kind: "begin"; tag: string; modes: SettingChanges }
  | { kind: "commit" | "rollback"; chain: boolean }
  | { kind: "prepare transaction" | "commit prepared" | "rollback prepared"; identifier: string }
  | { kind: "savepoint" | "release" | "rollbackTo"; name: string };

export type Statement =
  | { kind: "plannable"; query: Plannable }
  | { kind: "definition"; tag: string; definition: Definition }
  | { kind: "transaction"; control: TransactionControl }
  | { kind: "set"; tag: string; local: boolean; changes: SettingChanges }
  | { kind: "setConstraints"; names: Name[] | undefined; deferred: boolean }
  | { kind: "show" | "listen" | "load" | "discard" | "setSnapshot"; name: string }
  | { kind: "reset" | "unlisten" | "deallocate" | "close"; name: string | undefined }
  | { kind: "notify"; name: string; payload: string }
  | {
    kind: "prepare";
    source?: string;
    name: string;
    types: TypeName[];
    query: Plannable;
    sql: string;
  }
  | {
    kind: "execute";
    name: string;
    args: Expression[];
    /** The options of an EXPLAIN before it. */
    explain?: Map<string, string>;
  }
  | {
    kind: "declare";
    name: string;
    hold: boolean;
    scroll: boolean;
    /** Whether SCROLL is written. */
    requiresScroll?: boolean;
    binary?: boolean;
    query: Query;
  }
  | {
    kind: "fetch";
    name: string;
    move: boolean;
    mode: "absolute" | "relative" | "scan";
    count: number;
  }
  | {
    kind: "explain";
    options: Map<string, string>;
    query: Plannable;
    creates?: Of<Definition, "createTableAs">;
  }
  | {
    kind: "copyFrom";
    table: Name;
    columns: string[] | undefined;
    file: string | undefined;
    where: Expression | undefined;
    options: Map<string, string>;
  }
  | {
    kind: "copyTo";
    query: Plannable;
    table: Name | undefined;
    columns: string[] | undefined;
    options: Map<string, string>;
  }
  | { kind: "lock"; tables: Name[]; mode: TableLockMode; nowait: boolean }
  | {
    kind: "maintain";
    tag: "ANALYZE" | "CHECKPOINT" | "VACUUM";
    analyzes?: boolean;
    tables: (Name & { columns: string[] | undefined })[];
    full?: boolean;
    skipLocked?: boolean;
  }
  | { kind: "do"; body: string }
  | { kind: "call"; call: Call };

/** Whether a trigger or a rule fires: usually, never, only on a replica, or in any case. */
export type Firing = boolean | "replica" | "always";

/** Where the rows of a foreign table come from. */
export interface Foreign {
  /** `files`, `host` for what `Engine.attach()` was given, or `none` for a wrapper without a handler. */
  server: string;
  options: Record<string, string>;
  /** The OID of the user's server, and the options as written, from which the two above derive. */
  declared?: { server: number; options: Record<string, string> };
  /** The columns that were taken from the file, with their types. */
  guessed?: [name: string, type: string][];
}

export type ColumnStorage = "plain" | "external" | "extended" | "main";
export type CastContext = "implicit" | "assignment" | "explicit";

/** The properties of a column that are kept but have no effect. */
export type ColumnHints = Optional<
  { statistics: number; storage: ColumnStorage; compression: string }
>;

/** The properties of a table that ALTER TABLE sets without further work. */
export type TableTraits = Optional<{
  /** A number is the OID of an index, as is `clusteredOn`. */
  replicaIdentity: "full" | "nothing" | number;
  clusteredOn: number;
  rowSecurity: boolean;
  forceRowSecurity: boolean;
}>;

/** A statement that has no plan. */
export type Utility = Exclude<Statement, { kind: "plannable" }>;
