// Objects as SQL, in the form of the `pg_get_…def` functions.
import { printCollation } from "../catalog/collations.ts";
import { coerceToColumn } from "../analyzer/coercion.ts";
import { tableEntry } from "../analyzer/columns.ts";
import { RULE_ROWS } from "../analyzer/rules.ts";
import {
  definitionScope,
  domainEntry,
  rootScope,
  rowExpr,
  storedExpr,
} from "../analyzer/stored.ts";
import type { CatalogContext } from "../catalog/context.ts";
import type {
  Constraint,
  Domain,
  ForeignKey,
  Index,
  IndexKey,
  Parameter,
  Routine,
  Table,
  Trigger,
} from "../catalog/objects.ts";
import type { ExecutorContext } from "../executor/context.ts";
import { indexAccess } from "../executor/indexes.ts";
import { quoteLiteral } from "../functions/mod.ts";
import { baseType, type Expr } from "../plan/expr.ts";
import { layOut, printExpr } from "../plan/print.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import { printerFor } from "./statements.ts";
import { bodyDefinition, rowDefinition } from "./stored.ts";
import { clauses, directionText, optionTexts } from "./text.ts";
import { classOwner, extensionClass } from "../catalog/extension_classes.ts";
import type { Type } from "../types/mod.ts";
import { findOperator, printOperator } from "../analyzer/operators.ts";

function columnList({ catalog }: CatalogContext, table: number, columns: number[]): string {
  return columns.map((i) => quoteIdentifier(catalog.get(table).columns[i]!.name)).join(", ");
}

function tableName({ names, catalog }: CatalogContext, oid: number, pretty: boolean): string {
  return names.print(catalog.get(oid), pretty ? undefined : true);
}

export function defaultDefinition(
  backend: ExecutorContext,
  owner: Table | Domain,
  index = 0,
  pretty = false,
): string | undefined {
  const column = owner.kind === "domain" ? owner.value : owner.columns[index]!;
  if (!column.default) return undefined;
  const scope = definitionScope(backend).with({ stored: column.default });
  const expr = owner.kind === "domain"
    ? storedExpr(scope, column.default)
    : rowExpr(scope, column.default, owner, tableEntry(scope, owner).slots);
  return printExpr(coerceToColumn(scope, expr, backend.catalog.field(column)), backend, pretty);
}

export function checkExpression(
  backend: ExecutorContext,
  { parent, expr }: Constraint & { type: "check" },
  pretty = false,
): string {
  const [owner, scope] = [backend.catalog.get<Table | Domain>(parent), definitionScope(backend)];
  return printExpr(
    owner.kind === "domain"
      ? storedExpr(scope, expr, () => [domainEntry(scope, owner).entry])
      : rowExpr(scope, expr, owner, tableEntry(scope, owner).slots),
    backend,
    pretty,
  );
}

function foreignKeyDefinition(
  backend: CatalogContext,
  key: ForeignKey,
): string {
  const { parent, columns, target, targetColumns, matchFull, onUpdate, onDelete, resetColumns } =
    key;
  const side = (table: number, all: number[]) =>
    key.period
      ? `${columnList(backend, table, all.slice(0, -1))}, PERIOD ${
        columnList(backend, table, all.slice(-1))
      }`
      : columnList(backend, table, all);
  return clauses(
    `FOREIGN KEY (${side(parent, columns)}) REFERENCES`,
    `${tableName(backend, target, true)}(${side(target, targetColumns)})`,
    matchFull && "MATCH FULL",
    onUpdate !== "no action" && `ON UPDATE ${onUpdate.toUpperCase()}`,
    onDelete !== "no action" && `ON DELETE ${onDelete.toUpperCase()}`,
    resetColumns && `(${columnList(backend, parent, resetColumns)})`,
  );
}

function includeClause(backend: CatalogContext, { parent, include }: Index): string | false {
  return include.length > 0 && `INCLUDE (${columnList(backend, parent, include)})`;
}

export function constraintDefinition(
  backend: ExecutorContext,
  one: Constraint,
  pretty = false,
): string {
  const tail = clauses(
    one.deferrable && "DEFERRABLE",
    one.deferred && "INITIALLY DEFERRED",
    one.notEnforced ? "NOT ENFORCED" : !one.valid && "NOT VALID",
  );
  if (one.type === "check") {
    return clauses(
      `CHECK (${checkExpression(backend, one, pretty)})`,
      one.noInherit && "NO INHERIT",
      tail,
    );
  }
  if (one.type === "foreign") return clauses(foreignKeyDefinition(backend, one), tail);
  const index = backend.catalog.get<Index>(one.index);
  if (index.exclusion && !one.period) {
    return clauses(exclusionDefinition(backend, index, pretty), tail);
  }
  return clauses(
    one.type === "primary" ? "PRIMARY KEY" : "UNIQUE",
    index.nullsNotDistinct && "NULLS NOT DISTINCT",
    `(${columnList(backend, one.parent, one.columns)}${one.period ? " WITHOUT OVERLAPS" : ""})`,
    includeClause(backend, index),
    tail,
  );
}

/** The COLLATE clause around a key, which belongs to the index and not to the expression. */
function collationOf(key: Expr): string | false {
  return key.kind === "call" && key.id.startsWith("COLLATE ") && key.id;
}

/** The calls that need no parentheses as keys. */
const LIKE_FUNCTIONS = /^(?:function|cast|GREATEST|LEAST|nullif)\b/;

/** The keys of an index, followed by its included columns. */
export function indexColumns(backend: ExecutorContext, index: Index, pretty: boolean): string[] {
  return indexAccess(backend, index).keys.map((collated) => {
    const key = collationOf(collated) ? collated.args[0]! : collated;
    const text = printExpr(key, backend, pretty);
    return key.kind === "slot" || key.kind === "coalesce" ||
        (key.kind === "call" && !key.cast && LIKE_FUNCTIONS.test(key.id))
      ? text
      : `(${text})`;
  }).concat(index.include.map((column) => columnList(backend, index.parent, [column])));
}

/** The name that an index gives to the column of an expression. */
function calledName(expression: string): string {
  return /^(?:\w+\.)?(\w+)\(/.exec(expression)?.[1]?.toLowerCase() ?? "expr";
}

/** The names of an index's own columns. A name that is taken gets a number. */
export function indexColumnNames(backend: ExecutorContext, index: Index): string[] {
  const { columns } = backend.catalog.get(index.parent);
  const keys = indexAccess(backend, index).keys.map((key) => collationOf(key) ? key.args[0]! : key)
    .map((key) => key.kind === "slot" ? key.name : calledName(printExpr(key, backend)));

  const taken = new Set<string>();
  for (const stem of [...keys, ...index.include.map((i) => columns[i]!.name)]) {
    let name = stem;
    for (let number = 1; taken.has(name); number++) name = stem + number;
    taken.add(name);
  }
  return [...taken];
}

/** An extension's default class is left out. */
function classText(
  { names, catalog }: ExecutorContext,
  method: string,
  key: IndexKey,
  type: Type,
): string | undefined {
  const owner = classOwner(catalog, method, key);
  if (owner?.kind !== "extension") return owner ? names.print(owner) : key.operatorClass;

  const { name, isDefault, type: accepted } = extensionClass(method, key.operatorClass!)!;
  const isImplied = isDefault && accepted === baseType(type).oid && !key.classOptions;
  return isImplied ? undefined : names.print({ ...owner, name });
}

function indexKeys(backend: ExecutorContext, index: Index, pretty: boolean): string[] {
  const texts = indexColumns(backend, index, pretty);
  const { keys } = indexAccess(backend, index);
  const collationText = (key: Expr) => {
    const [inner] = key.args;
    const column = inner?.kind === "slot" &&
      backend.catalog.get(index.parent).columns[inner.origin![1]];
    const name = collationOf(key) && key.type.collation?.name;
    const usual = column && column.collation || "default";
    return !!name && name !== usual && `COLLATE ${printCollation(backend, name)}`;
  };
  return index.keys.map((key, i) =>
    clauses(
      texts[i],
      collationText(keys[i]!),
      classText(backend, index.method, key, keys[i]!.type),
      key.classOptions && `(${key.classOptions.join(", ")})`,
      directionText(key),
    )
  );
}

function exclusionDefinition(backend: ExecutorContext, index: Index, pretty: boolean): string {
  const { where, keys } = indexAccess(backend, index);
  const scope = rootScope(backend).with({ seesAllExtensions: true });
  const pairs = indexKeys(backend, index, pretty).map((key, i) => {
    const types = [keys[i]!.type, keys[i]!.type];
    const operator = findOperator(scope, index.exclusion![i]!, types);
    return `${key} WITH ${printOperator(scope, operator, types)}`;
  });
  return clauses(
    `EXCLUDE USING ${quoteIdentifier(index.method)} (${pairs.join(", ")})`,
    includeClause(backend, index),
    where && `WHERE (${printExpr(where, backend, pretty)})`,
  );
}

export function indexDefinition(backend: ExecutorContext, index: Index, pretty = false): string {
  const { where } = indexAccess(backend, index);

  return clauses(
    "CREATE",
    index.unique && "UNIQUE",
    `INDEX ${quoteIdentifier(index.name)} ON ${
      backend.catalog.get(index.parent).partitionKey ? "ONLY " : ""
    }${tableName(backend, index.parent, pretty)}`,
    `USING ${quoteIdentifier(index.method)} (${indexKeys(backend, index, pretty).join(", ")})`,
    includeClause(backend, index),
    index.nullsNotDistinct && "NULLS NOT DISTINCT",
    optionTexts(index.options) &&
      `WITH (${
        Object.entries(index.options!).map(([name, value]) =>
          `${name}=${quoteIdentifier(value) === value ? value : quoteLiteral(value)}`
        ).join(", ")
      })`,
    where && `WHERE ${printExpr(where, backend, pretty)}`,
  );
}

export function triggerDefinition(
  backend: ExecutorContext,
  trigger: Trigger,
  pretty = false,
): string {
  const { parent, columns, deferrable, isConstraint = deferrable } = trigger;
  const events = (["insert", "delete", "update", "truncate"] as const).filter((event) =>
    trigger.events.includes(event)
  )
    .map((event) =>
      clauses(
        event.toUpperCase(),
        event === "update" && columns.length > 0 && `OF ${columnList(backend, parent, columns)}`,
      )
    );
  return clauses(
    "CREATE",
    isConstraint && "CONSTRAINT",
    "TRIGGER",
    quoteIdentifier(trigger.name),
    trigger.timing.toUpperCase(),
    events.join(" OR "),
    `ON ${tableName(backend, parent, pretty)}`,
    isConstraint &&
      `${deferrable ? "" : "NOT "}DEFERRABLE INITIALLY ${
        trigger.deferred ? "DEFERRED" : "IMMEDIATE"
      }`,
    trigger.transitions &&
      clauses(
        "REFERENCING",
        ...Object.entries(trigger.transitions).sort().reverse().map(([side, name]) =>
          `${side.toUpperCase()} TABLE AS ${quoteIdentifier(name)}`
        ),
      ),
    `FOR EACH ${trigger.forEachRow ? "ROW" : "STATEMENT"}`,
    trigger.when &&
      `WHEN (${
        rowDefinition(backend, trigger.when, backend.catalog.get(parent), pretty, RULE_ROWS.update)
      })`,
    triggerAction(backend, trigger),
  );
}

export function parameterList(
  backend: ExecutorContext,
  parameters: Parameter[],
  withDefaults = false,
  kind = "function",
): string {
  const { names, catalog } = backend;
  return parameters.map(({ mode, name, type, default: given }) =>
    clauses(
      (mode !== "in" || kind === "procedure") && mode !== "table" && mode.toUpperCase(),
      name && quoteIdentifier(name),
      names.printType(catalog.type(type)),
      withDefaults && given &&
        `DEFAULT ${
          layOut(
            printerFor(backend, given, false).value(
              storedExpr(definitionScope(backend), given),
              catalog.type(type),
            ),
          )
        }`,
    )
  ).join(", ");
}

export function routineResult(
  backend: ExecutorContext,
  { kind, parameters, returns, returnsSet }: Routine,
): string | undefined {
  if (kind === "procedure") return undefined;
  const columns = parameters.filter(({ mode }) => mode === "table");
  return columns.length > 0
    ? `TABLE(${parameterList(backend, columns)})`
    : clauses(returnsSet && "SETOF", backend.names.printType(backend.catalog.type(returns)));
}

export function routineDefinition(backend: ExecutorContext, routine: Routine): string {
  const { kind, body, volatility } = routine;
  const parameters = parameterList(
    backend,
    routine.parameters.filter(({ mode }) => mode !== "table"),
    true,
    kind,
  );
  let tag = `$${kind}`;
  while (body.includes(tag)) tag += "x";
  const head = [
    `CREATE OR REPLACE ${kind.toUpperCase()} ${backend.names.print(routine, true)}(${parameters})`,
    kind === "function" && `RETURNS ${routineResult(backend, routine)}`,
    `LANGUAGE ${routine.language}`,
    clauses(
      volatility !== "volatile" && volatility.toUpperCase(),
      routine.parallel && `PARALLEL ${routine.parallel.toUpperCase()}`,
      routine.strict && "STRICT",
      routine.securityDefiner && "SECURITY DEFINER",
      routine.leakproof && "LEAKPROOF",
      (routine.cost ?? 100) !== 100 && `COST ${routine.cost}`,
      (routine.rows ?? 1000) !== 1000 && `ROWS ${routine.rows}`,
    ),
    ...routine.settings.map(([name, value]) =>
      `SET ${name} TO ${name === "search_path" ? schemaList(value) : quoteLiteral(value)}`
    ),
  ];
  return `${head.filter(Boolean).join("\n ")}\n${
    bodyDefinition(backend, routine) ??
      `AS ${routine.library ? `${quoteLiteral(routine.library)}, ` : ""}${tag}$${body}${tag}$`
  }\n`;
}

/** The schemas of a search path, each as a string. */
function schemaList(path: string): string {
  const names = path.match(/"(?:[^"]|"")*"|[^\s,]+/g) ?? [""];
  const unquoted = (name: string) =>
    name[0] === '"' ? name.slice(1, -1).replaceAll('""', '"') : name;
  return names.map((name) => quoteLiteral(unquoted(name))).join(", ");
}

export function triggerAction(backend: CatalogContext, trigger: Trigger): string {
  return `EXECUTE FUNCTION ${backend.names.print(backend.catalog.get(trigger.routine))}(${
    trigger.args.map((arg) => quoteLiteral(arg)).join(", ")
  })`;
}
