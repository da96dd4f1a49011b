/**
 * Tables. A partition is created as a table of its own and then attached, which keeps the order of
 * its columns. A child in an inheritance names only what it does not inherit.
 */
import { foreignOptions, indentedList, joined, statements, storageOptions } from "../sql_text.ts";
import { alterColumn, columnSettings, defaultObject } from "./column_settings.ts";
import { collateClause, type Column } from "./columns.ts";
import {
  type Constraint,
  constraintClause,
  constraintObject,
  notNullClause,
} from "./constraints.ts";
import { addressOf, type DumpObject, type IsInline } from "./objects.ts";
import { belongingTo, describeRelation, type Relation, type Relations } from "./relations.ts";
import { FIRST_USER_OID, type Source } from "./source.ts";

const REPLICA_IDENTITIES: Readonly<Record<string, string>> = { n: "NOTHING", f: "FULL" };
/** From this version on, `NOT NULL` is a constraint with a name. */
const NAMED_NOT_NULL_VERSION = 18;

interface ForeignRow {
  oid: string;
  server: string;
  options: string[] | null;
  /** Whether its rows come from the program that runs our engine. */
  isAttached: boolean;
}

class TableWriter {
  readonly #source: Source;
  readonly #table: Relation;
  readonly #foreign: ForeignRow | undefined;
  /** Its parents, unless it is a partition. */
  readonly #inherited: readonly Relation[];
  /** The constraints that it declares. */
  readonly #constraints: readonly Constraint[];
  readonly #parts = new Map<Column | Constraint, DumpObject>();

  constructor(source: Source, table: Relation, foreign: ForeignRow | undefined) {
    const isPartition = table.bound !== null;
    this.#source = source;
    this.#table = table;
    this.#foreign = foreign;
    this.#inherited = isPartition ? [] : table.parents;
    this.#constraints = table.constraints.filter(({ kind, isLocal, isValid }) =>
      "cn".includes(kind) && (isLocal || isPartition && isValid)
    );
  }

  /** Returns the table, and the entries that complete it. */
  objects(): DumpObject[] {
    const source = this.#source;
    const table = this.#table;
    const later: DumpObject[] = [];
    for (const column of table.columns.filter(({ generated }) => !generated)) {
      const hasDefault = column.expression !== null;
      const inheritsDefault = this.#originsOf(column).some(({ expression }) => expression !== null);
      if (!hasDefault && !inheritsDefault) continue;
      const object = defaultObject(source, table, column);
      if (hasDefault && this.#isListed(column)) this.#parts.set(column, object);
      else later.push(object);
    }

    const notNulls: DumpObject[] = [];
    for (const constraint of this.#constraints) {
      const object = constraintObject(source, table, constraint);
      if (!constraint.isValid) later.push(object);
      else if (constraint.kind === "n") notNulls.push(object);
      else this.#parts.set(constraint, object);
    }

    const described = describeRelation(source, table);
    const generated = table.columns.filter(({ generated }) => generated);
    const object: DumpObject = {
      ...described,
      covers: generated.map(({ expressionOid }) => addressOf("default", expressionOid!)),
      parts: [...this.#parts.values()],
      comments: [described, ...notNulls].flatMap(({ comments }) => comments!),
      create: (isInline) => this.#definition(isInline) + this.#changes(),
      problem: this.#foreign?.isAttached
        ? `the table ${table.qualified}, whose rows are in a program`
        : undefined,
    };
    return [object, ...later];
  }

  /** Returns the columns of its parents that a column is inherited from. */
  #originsOf({ name }: Column): Column[] {
    return this.#inherited.flatMap(({ columns }) => columns.filter((one) => one.name === name));
  }

  #inheritsExpression(column: Column): boolean {
    const origins = this.#originsOf(column);
    return origins.length > 0 &&
      origins.every(({ expression }) => expression === column.expression);
  }

  #isListed(column: Column): boolean {
    const hasOwnExpression = column.generated !== "" && !this.#inheritsExpression(column);
    return this.#inherited.length === 0 || column.isLocal || hasOwnExpression;
  }

  /** Returns the `NOT NULL` that it declares for a column, with `place` as for a table's constraint. */
  #notNull(column: Column, place = ""): string {
    if (this.#source.version < NAMED_NOT_NULL_VERSION) return column.isNotNull ? "NOT NULL" : "";
    const constraint = this.#constraints.find(({ kind, columns, isValid }) =>
      kind === "n" && isValid && columns![0] === column.number
    );
    if (constraint === undefined) return "";

    const usualName = `${this.#table.name}_${column.name}_not_null`;
    const clause = notNullClause(this.#source, constraint, usualName);
    return joined(" ", [clause, place, !constraint.isInheritable && "NO INHERIT"]);
  }

  #columnClause(column: Column, isInline: IsInline): string {
    const name = this.#source.quote(column.name);
    if (!this.#isListed(column)) {
      return this.#source.version < NAMED_NOT_NULL_VERSION ? "" : this.#notNull(column, name);
    }

    const { expression, generated } = column;
    const part = this.#parts.get(column);
    const properties = joined(" ", [
      part && isInline(part) && `DEFAULT ${expression}`,
      generated && !this.#inheritsExpression(column) &&
      `GENERATED ALWAYS AS (${expression})${generated === "s" ? " STORED" : ""}`,
      this.#notNull(column),
    ]);
    if (this.#table.rowType !== null) return properties && `${name} ${properties}`;
    return joined(" ", [name, column.type, properties]) + collateClause(column);
  }

  #definition(isInline: IsInline): string {
    const { quote } = this.#source;
    const { keyword, qualified, isUnlogged, rowType, columns, partitionKey, options } = this.#table;
    const checks = this.#constraints.filter((constraint) => {
      const part = this.#parts.get(constraint);
      return part !== undefined && isInline(part);
    });
    const items = [
      ...columns.map((column) => this.#columnClause(column, isInline)).filter(Boolean),
      ...checks.map((check) => constraintClause(this.#source, check)),
    ];

    const head = joined(" ", [
      `CREATE ${isUnlogged ? "UNLOGGED " : ""}${keyword} ${qualified}`,
      rowType && `OF ${rowType}`,
      (rowType === null || items.length > 0) && indentedList(items),
    ]);
    const parents = this.#inherited.map((parent) => parent.qualified);
    return statements(joined("\n", [
      head,
      parents.length > 0 && `INHERITS (${parents.join(", ")})`,
      partitionKey && `PARTITION BY ${partitionKey}`,
      this.#foreign && `SERVER ${quote(this.#foreign.server)}`,
      storageOptions(options),
      this.#foreign && foreignOptions(this.#foreign.options, quote),
    ]));
  }

  #changes(): string {
    const source = this.#source;
    const table = this.#table;
    const addedNotNulls = table.columns.filter((column) =>
      source.version < NAMED_NOT_NULL_VERSION && column.isNotNull && !this.#isListed(column) &&
      !this.#originsOf(column).some(({ isNotNull }) => isNotNull)
    );

    const alter = `\nALTER TABLE ONLY ${table.qualified}`;
    const identity = table.kind !== "f" && REPLICA_IDENTITIES[table.replicaIdentity];
    return statements(
      ...addedNotNulls.map((column) => `${alterColumn(source, table, column)} SET NOT NULL`),
      ...columnSettings(source, table),
      identity && `${alter} REPLICA IDENTITY ${identity}`,
      table.forcesRowSecurity && `${alter} FORCE ROW LEVEL SECURITY`,
    );
  }
}

function attachment(partition: Relation): DumpObject {
  const { qualified, bound, parents: [parent] } = partition;
  return {
    ...belongingTo(partition),
    type: "TABLE ATTACH",
    create: statements(
      `ALTER TABLE ONLY ${parent!.qualified} ATTACH PARTITION ${qualified} ${bound}`,
    ),
  };
}

export async function readTables(source: Source, relations: Relations): Promise<DumpObject[]> {
  const rows = await source.select<ForeignRow>(
    `SELECT ftrelid AS oid, srvname AS server, ftoptions AS options,
        s.oid < ${FIRST_USER_OID} AND srvname = 'host' AS "isAttached"
      FROM pg_foreign_table JOIN pg_foreign_server s ON s.oid = ftserver`,
  );
  const foreign = new Map(rows.map((row) => [row.oid, row]));
  return [...relations.values()].filter(({ kind }) => "rpf".includes(kind)).flatMap((table) => [
    ...new TableWriter(source, table, foreign.get(table.oid)).objects(),
    ...table.bound === null ? [] : [attachment(table)],
  ]);
}
