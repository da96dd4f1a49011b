import {
  type CatalogObject,
  FIRST_USER_OID,
  type Routine,
  type StoredSql,
  type SystemPrivileges,
  type Table,
  versionOf,
} from "../catalog/objects.ts";
import type { Rights } from "../catalog/rights.ts";
import { type Expr, rewrite, type Slot } from "../plan/expr.ts";
import {
  type AggregateCall,
  join,
  type Plan,
  type SetCall,
  type WindowGroup,
} from "../plan/plan.ts";
import { SqlError } from "../sql_error.ts";
import {
  type Expression,
  type Locking,
  type Name,
  nameText,
  type Optional,
  type Plannable,
  type Query,
  type TableLockMode,
  type TypeName,
  type Window,
} from "../syntax/ast.ts";
import { sessionOf } from "../state/running_session.ts";
import type { Trampoline } from "../syntax/nesting.ts";
import type * as t from "../types/mod.ts";
import type { AnalyzerContext } from "./context.ts";
import type { LiftedLiterals } from "./lifted_literals.ts";
import type { Relation } from "./relations.ts";
import type { Trace } from "./trace.ts";
import { CORE } from "../catalog/names.ts";

/** The meaning of a name that is both a column and a variable. */
export type VariableConflict = "error" | "use_variable" | "use_column";

/** The parameters of a statement, or the variables of a function. */
export interface Parameters {
  readonly types: (t.Type | undefined)[];
  /** Whether the statement may have more parameters, whose types are inferred. */
  readonly open?: boolean;
  /** `use_column` if absent. */
  readonly conflict?: VariableConflict;
  /** The meanings of the names in a body that was bound when it was created. */
  readonly stored?: StoredSql | undefined;
  /** The variable of this name, with or without the label of its block. */
  variable?(name: string, label?: string): Expr | undefined;
}

/** The state of the analysis of one statement. */
export class Analysis<Host extends AnalyzerContext = AnalyzerContext> {
  /** Slot 0 holds the execution. */
  slotCount = 1;
  /** Whether the plan is for EXPLAIN, and so is not kept. */
  isExplained = false;
  /** Whether it is the query of a cursor, whose first rows may be all that is fetched. */
  isOfCursor = false;
  /** Whether all of its locking clauses have SKIP LOCKED, if it has any. */
  skipsLocked: boolean | undefined;
  /** The relations that the statement must lock. */
  readonly locks: [Table, TableLockMode][] = [];
  /** Each returns further partitions to lock for reading, which the parameters of a run decide. */
  readonly partitionLocks: ((params: readonly t.Value[]) => Table[])[] = [];
  /** The command that a read-only transaction refuses, if any. */
  writes: string | undefined;
  /** The first error that only a run reports, such as a privilege that the statement lacks. */
  denial: SqlError | undefined;
  /** The functions that need EXECUTE, each with its name in an error if that is not the usual one. */
  readonly executed: [Routine | SystemPrivileges, string | false | undefined][] = [];
  /** An error that PostgreSQL finds when it applies policies, which is after all of the analysis. */
  refusal: SqlError | undefined;
  /** Whether the SQL is only checked or printed, so that no policy or rule applies to it. */
  isDefinition = false;
  /** Whether it is the default of a routine's parameter, and not that of a column or a domain. */
  isParameterDefault = false;
  /** Whether the value of a literal, such as `'today'`, was read from the clock. */
  hasClockLiteral = false;
  /** Whether it reads a table from which a partition is being detached, so that the snapshot decides the plan. */
  hasDetachingPartition = false;
  /** The dates and enum labels that its literals stand for. A prepared statement passes them on to its next analysis. */
  literals: Map<string, { type: t.Type; value: t.Value }> | undefined;
  /** The literals that are parameters of its plan. It then has no other parameters. */
  lifted: LiftedLiterals | undefined;
  /** The index of each parameter that is still without a type where it stands, by that position. */
  untypedUses: Map<number, number> | undefined;
  /** Whether it calls a volatile function. */
  hasVolatileCall = false;
  /** Whether policies apply to a table that it reads or writes. */
  hasPolicies = false;
  #extensions: Set<string> | undefined;

  constructor(readonly backend: Host, readonly parameters: Parameters = { types: [] }) {}

  /** Notes the extension of a function, an operator or a type, if it has one. */
  useExtension(name: string | undefined): void {
    if (name === undefined) return;
    this.#extensions ??= new Set();
    this.#extensions.add(name);
    this.loadLibraries();
  }

  /** Marks its extensions as loaded in the running session, which may share another's plan. */
  loadLibraries(): void {
    if (this.#extensions === undefined) return;
    const { libraries } = sessionOf(this.backend).settings;
    for (const name of this.#extensions) libraries.add(name);
  }
}

export interface NamedExpr {
  name: string;
  expr: Expr;
}

export interface LockedTuple {
  table: Table;
  expr: Expr;
}

/** An item of a FROM clause as names see it. */
export type RangeEntry =
  & { name: string | undefined; columns: NamedExpr[] }
  & Optional<{
    /** Its columns need its name, as a join has taken them over. */
    qualifiedOnly: boolean;
    table: Table;
    /** All columns of the table, including those that are newer than stored SQL. */
    row: readonly Expr[];
    /** NULL exactly where an outer join found no row. For a table it is the tuple. */
    presence: Expr;
    /** It is a function that returns a scalar, which its name stands for. */
    scalar: boolean;
    /** The named type of the rows that a function returns. */
    rowType: t.Type;
    /** It is a function or a common table, which a locking clause does not apply to. */
    computed: boolean;
    /** Its kind, if a locking clause must not name it. */
    unlockable: "join" | "function" | "WITH query";
    /** It is on the nullable side of an outer join. */
    nullable: boolean;
    /** It is the row that an INSERT returns. */
    inserted: boolean;
    /** For the row that a MERGE returns, the command that has changed it. */
    action: Expr;
    /** It is `excluded`, which has no system columns. */
    proposed: boolean;
    /** It is NEW in the condition of a BEFORE trigger. */
    pending: boolean;
    /** For a view or a subquery under a locking clause, the tuples behind it. */
    tuples: LockedTuple[];
  }>;

/** The calls in one SELECT that plan nodes evaluate. */
export class QueryLevel {
  readonly aggregates: AggregateCall[] = [];
  readonly windows: WindowGroup[] = [];
  readonly setCalls: SetCall[] = [];
  readonly namedWindows = new Map<string, Window>();
  /** All FROM items so far, visible or not. */
  readonly entries: RangeEntry[] = [];
  /** For the slot of a volatile call that repeats an earlier one, the slot of the first. */
  readonly #repeated = new Map<number, number>();
  /** Whether the calls are those of a key, which stands for a column that is written alike. */
  #isInKey = false;
  hasGrouping = false;
  /** Whether it is a set operation whose operands compute all their columns before they sort. */
  sortsOperands = false;
  nesting: Trampoline<Expression, Expr> | undefined;
  locking: readonly Locking[] | undefined;

  /** Whether a call can take the result of an earlier one that is written alike. */
  shares(slot: number, earlier: number, isVolatile: boolean): boolean {
    if (!isVolatile || this.#isInKey) return true;
    this.#repeated.set(slot, earlier);
    return false;
  }

  /** Analyzes a key of ORDER BY, DISTINCT ON or GROUP BY. */
  inKey(analyze: () => Expr): Expr {
    this.#isInKey = true;
    const expr = analyze();
    this.#isInKey = false;
    return expr;
  }

  /** The expression as it would be in a key. */
  asKey(expr: Expr): Expr {
    if (this.#repeated.size === 0) return expr;
    return rewrite(
      expr,
      (part) =>
        part.kind === "slot"
          ? { ...part, slot: this.#repeated.get(part.slot) ?? part.slot }
          : undefined,
    );
  }

  /** The locking clause that applies to an item of the FROM clause. */
  locks(item: string | undefined): Locking | undefined {
    return this.locking?.find(({ tables }) => tables?.some(({ name }) => name === item) ?? true);
  }
}

/** Resolves a reference to a common table into the slot with its rows, and its columns. */
export type CommonTableSource = (
  scope: Scope,
  position: number | undefined,
) => { source: Slot; columns: NamedExpr[] };

export type Construct = "aggregate" | "window" | "set-returning";

/** Gives an error the position of the syntax that caused it. */
export function located<T>(position: number | undefined, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (error instanceof SqlError) error.fields.position ??= position;
    throw error;
  }
}

/** The visible names and the allowed constructs at one place in a statement. */
export class Scope<Host extends AnalyzerContext = AnalyzerContext> {
  parent: Scope | undefined;
  entries: readonly RangeEntry[] = [];
  commonTables: ReadonlyMap<string, CommonTableSource> | undefined;
  /** The name of the clause, for messages. */
  clause = "this context";
  allowed: readonly Construct[] = [];
  /** The kind of expression, if it is one that cannot have subqueries. */
  standalone: string | undefined;
  /** A construct around this place in which a recursive reference cannot be. */
  barrier: string | undefined;
  /** Collects the meaning of names, for SQL that the catalog will keep. */
  recording: StoredSql | undefined;
  trace: Trace | undefined;
  /** In the action of a rule, the rows of the original statement and the node that joins them. */
  driver: { node: Plannable; plan: Plan; hasWith: boolean } | undefined;
  /** Supplies the meaning of names, for SQL that the catalog has kept. */
  stored: StoredSql | undefined;
  /** In the RETURNING list of MERGE, the value of `merge_action()`. */
  mergeAction: Expr | undefined;
  /** The owner of the view or rule that this place is in. */
  owner: Rights | undefined;
  /** The views, policies and rules that this place is in. */
  expanding: readonly object[] = [];
  /** Whether columns are only handed on by a view that is written to, which does not read them. */
  passesColumns = false;
  /** Whether names are from a definition that does not say which extensions they meant. */
  seesAllExtensions = false;

  constructor(readonly analysis: Analysis<Host>, public level: QueryLevel = new QueryLevel()) {
    this.stored = analysis.parameters.stored;
  }

  get backend(): Host {
    return this.analysis.backend;
  }

  /** The version of PostgreSQL whose SQL this is. Stored SQL keeps its meaning under any other. */
  get version(): number {
    return this.stored ? versionOf(this.stored) : this.backend.version;
  }

  /** The rights with which relations are used here. */
  get rights(): Rights {
    return this.owner ?? this.backend.names.rights;
  }

  with(changes: Partial<Omit<Scope, "analysis" | "backend" | "version">>): Scope<Host> {
    return Object.assign(new Scope(this.analysis, this.level), this, changes);
  }

  in(clause: string, ...allowed: Construct[]): Scope<Host> {
    return this.with({ clause, allowed });
  }

  analyzeExpr(node: Expression): Expr {
    return this.backend.analyzer.analyzeExpr(this, node);
  }

  analyzeQuery(node: Query, keepUnknown?: boolean): Relation {
    return this.backend.analyzer.analyzeQuery(this, node, keepUnknown);
  }

  /** The scope of a query within this one. */
  nested(): Scope<Host> {
    return this.with({
      parent: this,
      level: new QueryLevel(),
      entries: [],
      commonTables: undefined,
      allowed: [],
    });
  }

  /** This scope and those around it, innermost first. */
  chain(): Scope[] {
    return this.parent ? [this, ...this.parent.chain()] : [this];
  }

  newSlot(type: t.Type, name = "?column?", typmod = -1): Slot {
    return { kind: "slot", type, typmod, name, slot: this.analysis.slotCount++, args: [] };
  }

  /** The OID that a name had when the SQL was stored, or has now. */
  bind(key: string, resolve: () => number): number {
    const oid = this.stored?.names[key] ?? resolve();
    if (this.recording) this.recording.names[key] = oid;
    return oid;
  }

  use(object: CatalogObject | undefined): void {
    if (object) this.recording?.uses.push([object.oid]);
  }

  /** The input of a statement, for each row that drives it. */
  driven(node: Plannable, input: Plan): Plan {
    return this.driver?.node === node ? join("inner", this.driver.plan, input) : input;
  }

  /** The routines or operators that a name can mean. Stored SQL sees only those that it was written for. */
  overloads<T extends CatalogObject>(
    key: string,
    name: Name,
    test: (object: CatalogObject) => object is T,
  ): T[] {
    const { stored, backend: { names, catalog } } = this;
    // A temporary one must not take the place of one that a caller with more rights relies on.
    if (!stored) {
      return names.lookUp(name, test).filter((one) => name.schema || !catalog.isTemporary(one));
    }
    const keys = Object.keys(stored.names).filter((one) =>
      one === key || one.startsWith(`${key}\0`)
    );
    const bound = keys.map((one) => catalog.get<T>(stored.names[one]!));
    // Older folders record just one overload of each name.
    return keys[0] !== key
      ? bound
      : catalog.named(bound[0]!.name).filter(test).filter(({ oid }) =>
        stored.uses.some(([used]) => used === oid)
      );
  }

  /** Like `Names.providers()`. Stored SQL keeps those that it was written for, wherever they are now. */
  providers(schema: string | undefined): readonly string[] {
    const { stored, backend: { names, catalog } } = this;
    if (!stored && !this.seesAllExtensions) {
      const found = names.providers(schema);
      const record = this.recording?.providers;
      if (record && schema !== undefined) record.schemas = { ...record.schemas, [schema]: found };
      return found;
    }

    const installed = catalog.ofKind("extension").map(({ name }) => name);
    const record = this.seesAllExtensions ? undefined : stored?.providers;
    const kept = schema === undefined ? record?.path : record?.schemas?.[schema];
    if (kept) return kept.filter((name) => name === CORE || installed.includes(name));
    return schema === undefined || schema === "pg_catalog" ? [CORE, ...installed] : installed;
  }

  bindOverload(key: string, { oid }: CatalogObject): void {
    if (this.recording) this.recording.names[`${key}\0${oid}`] = oid;
  }

  relation(name: Name): CatalogObject {
    const { names } = this.backend;
    const relation = names.catalog.get(
      this.bind(`relation ${nameText(name)}`, () => names.relation(name).oid),
    );
    this.use(relation);
    return relation;
  }

  type(name: TypeName): { type: t.Type; typmod: number } {
    const { names, catalog } = this.backend;
    const key = `${name.array ? "array" : "type"} ${nameText(name)}`;
    const type = catalog.type(this.bind(key, () => names.type(name, true).oid));
    if (this.recording) this.use(catalog.typeOwner(type.oid) ?? catalog.extension(type.extension));
    this.analysis.useExtension(type.extension);
    if (name.modifiers.length === 0) return { type, typmod: -1 };
    if (!type.modifier) {
      throw new SqlError("42601", `type modifier is not allowed for type "${name.name}"`, {
        position: name.pos,
      });
    }
    if (name.modifiers.some(Number.isNaN)) {
      throw new SqlError("22P02", "type modifiers must be integers", { position: name.pos });
    }
    return {
      type,
      typmod: located(name.pos, () => type.modifier!.encode(name.modifiers, this.backend)),
    };
  }
}

/** The names that a table's columns have in this scope; "" for those that it cannot see. */
export function visibleNames(scope: Scope, table: Table): string[] {
  const stored = scope.stored?.columns[table.oid];
  const names = table.columns.map(({ name, dropped }, i) => {
    if (dropped) return "";
    if (!stored) return name;
    // A system relation keeps its names, but a later version may put new columns between them.
    if (table.oid < FIRST_USER_OID) return stored.includes(name) ? name : "";
    return stored[i] ?? "";
  });
  if (scope.recording) scope.recording.columns[table.oid] = names;
  return names;
}
