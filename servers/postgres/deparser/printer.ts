import { argumentList, callText, functionName } from "../analyzer/call_text.ts";
import { coerce } from "../analyzer/coercion.ts";
import { SYSTEM_COLUMNS } from "../analyzer/system_columns.ts";
import { type RangeEntry, type Scope, visibleNames } from "../analyzer/scope.ts";
import { Trace } from "../analyzer/trace.ts";
import { type Column, inputsOf, type Routine, type Table } from "../catalog/objects.ts";
import { baseType, type Expr, sameStructure, unchanged } from "../plan/expr.ts";
import { BREAK, ExprPrinter, operatorText } from "../plan/print.ts";
import type {
  Call,
  Expression,
  FrameBound,
  Of,
  Plannable,
  SortItem,
  Window,
} from "../syntax/ast.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import * as t from "../types/mod.ts";
import { truncateName } from "../types/text.ts";
import { clauses, directionText } from "./text.ts";

/** How far each query is indented within the one around it. */
export const QUERY_INDENT = 8;

/** A slot, or the operands of a column that a join has merged. */
type ColumnKey = number | readonly Expr[];

export function columnKey(expr: Expr): ColumnKey {
  return expr.kind === "slot" ? expr.slot : expr.args;
}

export function identifiers(names: readonly string[]): string {
  return names.map((name) => quoteIdentifier(name)).join(", ");
}

/** `name`, or the first of `name_1`, `name_2`… that is not taken. It is taken afterwards. */
export function claimName(taken: Set<string>, name: string): string {
  let unique = name;
  for (let i = 1; taken.has(unique); i++) {
    unique = `${truncateName(`_${i}${name}`).slice(`_${i}`.length)}_${i}`;
  }
  taken.add(unique);
  return unique;
}

/** Prints the expressions of stored SQL under the names that its objects have now. */
export class Printer extends ExprPrinter {
  readonly trace = new Trace();
  /** The scope in which the SQL must be analyzed before it is printed. */
  readonly scope: Scope;
  /** The names of the FROM items, and of the common tables, that are in scope. */
  relations = new Set<string>();
  commonTables = new Set<string>();
  /** Whether columns are printed with their relations. */
  qualifies = false;
  routine: Routine | undefined;
  /** The width at which lists are wrapped. With 0 each item has a line, and below that none is wrapped. */
  wrapColumn = 0;
  /** The aliases of USING clauses, each with the first of its columns. */
  readonly usingAliases: { written: string; name: string; first: Expr }[] = [];
  #depth = 0;
  readonly #labels = new Map<ColumnKey, { relation: string; name: string }>();

  constructor(
    scope: Scope,
    pretty: boolean,
    readonly printStatement: (p: Printer, node: Plannable, anonymous: boolean) => string,
  ) {
    super(scope.backend, pretty);
    this.scope = scope.with({ trace: this.trace });
  }

  label(expr: Expr | undefined, relation: string, name: string): void {
    if (expr) this.#labels.set(columnKey(expr), { relation, name });
  }

  nameOf(expr: Expr): string | undefined {
    return this.#labels.get(columnKey(expr))?.name;
  }

  /** Brings a row of a table into scope. Returns the name that it gets. */
  declare({ table, columns, presence }: RangeEntry, name: string): string {
    const relation = claimName(this.relations, name);
    for (const column of columns) {
      this.label(column.expr, relation, this.column(table!, column.name).name);
    }
    this.label(presence, relation, "");
    return relation;
  }

  /** The column that had a name when the SQL was stored. */
  column(table: Table, name: string): Column {
    return table.columns[visibleNames(this.scope, table).indexOf(name)]!;
  }

  /** Prints something whose names end with it. With `hasOneSource`, an outermost query names its columns alone. */
  nested(print: () => string, hasOneSource = false): string {
    const { relations, commonTables, qualifies } = this;
    Object.assign(this, {
      relations: new Set(relations),
      commonTables: new Set(commonTables),
      qualifies: !hasOneSource || this.#depth > 0 || relations.size > 0 ||
        this.routine !== undefined,
    });
    this.#depth++;
    const text = print();
    this.#depth--;
    Object.assign(this, { relations, commonTables, qualifies });
    return text;
  }

  /** With `anonymous`, nothing refers to the names of its columns. */
  statement(node: Plannable, anonymous = false): string {
    const text = this.printStatement(this, node, anonymous);
    return this.routine?.standardBody === "return" ? text.trimStart() : text;
  }

  /** A clause on a line of its own, if there is anything to print. */
  clause(keyword: string, body: string | undefined | false): string {
    return body ? `${this.newline(-QUERY_INDENT)}${keyword} ${body}` : "";
  }

  /** As many items on each line as fit before `wrapColumn`. */
  lines(items: string[]): string {
    let column = this.indent;
    return items.map((item, i) => {
      const hasBreak = item.includes(BREAK) || items[i - 1]?.includes(BREAK);
      const fits = this.wrapColumn < 0 || !hasBreak && column + 2 + item.length <= this.wrapColumn;
      if (i === 0 || item[0] === BREAK || fits) {
        column += item.length + (i === 0 ? 0 : 2);
        return i === 0 || item[0] === BREAK ? item : ` ${item}`;
      }
      const start = this.newline(-QUERY_INDENT / 2);
      column = start.length - BREAK.length + item.length;
      return start + item;
    }).join(",");
  }

  /** An untyped literal is printed with `type`. */
  value(expr: Expr, type?: t.Type): string {
    const typed = type && expr.type === t.unknown ? coerce(this.scope, expr, baseType(type)) : expr;
    const text = this.expr(typed);
    // In a list, a bare `name.*` would be expanded.
    return text.endsWith(".*") && typed.syntax?.kind === "column"
      ? `${text}::${this.backend.names.printType(typed.type)}`
      : text;
  }

  node(node: Expression, type?: t.Type): string {
    return this.value(this.trace.exprs.get(node)!, type);
  }

  /** A key of sorting or grouping, where a bare number would mean a column. */
  key(node: Expression, expr = this.trace.exprs.get(node)!): string {
    const text = this.value(expr, t.text);
    if (expr.kind === "const") return text.includes("::") ? text : `${text}::${expr.type.sqlName}`;
    return this.nameOf(expr) === undefined &&
        (this.pretty || expr.syntax?.kind === "call" ||
          (expr.kind === "call" && expr.cast &&
            (expr.run !== unchanged || expr.type.category === "N")))
      ? `(${text})`
      : text;
  }

  order(items: SortItem[], key = (node: Expression) => this.key(node)): string {
    const text = (item: SortItem) =>
      item.patternOperator
        ? `USING ${item.patternOperator} NULLS ${item.nullsFirst ? "FIRST" : "LAST"}`
        : directionText(item);
    return items.map((item) => clauses(key(item.expr), text(item))).join(", ");
  }

  window({ base, partition, order, frame }: Window): string {
    const bound = ({ side, offset }: FrameBound) =>
      side === 0
        ? "CURRENT ROW"
        : `${offset ? this.node(offset) : "UNBOUNDED"} ${side < 0 ? "PRECEDING" : "FOLLOWING"}`;
    return `(${
      clauses(
        base && quoteIdentifier(base),
        partition[0] && `PARTITION BY ${partition.map((one) => this.key(one)).join(", ")}`,
        order[0] && `ORDER BY ${this.order(order)}`,
        frame?.unit.toUpperCase(),
        frame &&
          (frame.isShort
            ? bound(frame.start)
            : `BETWEEN ${bound(frame.start)} AND ${bound(frame.end)}`),
        frame && frame.exclude !== "no others" && `EXCLUDE ${frame.exclude.toUpperCase()}`,
      )
    })`;
  }

  call(node: Call): string {
    const { fn, args, site } = this.trace.calls.get(node)!;
    const { over, filter, withinGroup } = node;
    const texts = args.map((arg) => this.expr(arg));
    if (node.standard && !fn.print) {
      return callText(this.backend, node, fn, texts, site.result.fields);
    }
    // With DISTINCT and WITHIN GROUP, a key must be spelled like its argument, casts included.
    const placeOf = (one: Expression) => {
      if (withinGroup) return node.args.length + node.order!.findIndex(({ expr }) => expr === one);
      return node.distinct ? node.args.findIndex((arg) => sameStructure(arg, one)) : -1;
    };
    const key = (one: Expression) => this.key(one, args[placeOf(one)]);
    const order = node.order && `ORDER BY ${this.order(node.order, key)}`;
    const inner = clauses(
      node.star && "*",
      node.distinct && "DISTINCT",
      argumentList(node, fn, texts),
      !withinGroup && order,
    );
    return clauses(
      fn.print?.(texts, order).replaceAll(BREAK, this.newline()) ??
        `${functionName(this.backend, fn)}(${inner})`,
      withinGroup && `WITHIN GROUP (${order})`,
      filter && `FILTER (WHERE ${this.node(filter)})`,
      over && `OVER ${typeof over === "string" ? quoteIdentifier(over) : this.window(over)}`,
    );
  }

  override expr(expr: Expr): string {
    const { syntax } = expr;
    const label = this.#labels.get(columnKey(expr));
    if (label) return this.#qualified(label.relation, label.name);
    if (expr.kind === "slot" && syntax?.kind === "call") return this.call(syntax);
    if (syntax?.kind === "mergeAction") return "MERGE_ACTION()";
    if (expr.kind === "subquery") return this.#subquery(expr);
    if (expr.kind === "call" && expr.id === "row") {
      return expr.print(expr.args.map((arg) => this.value(arg)));
    }
    if (expr.kind === "param" && this.routine) {
      const { name } = inputsOf(this.routine)[expr.index]!;
      if (name) return this.#qualified(this.routine.name, name, this.relations.size > 0);
    }
    return syntax?.kind === "column" && this.#specialColumn(expr) || super.expr(expr);
  }

  #qualified(relation: string, name: string, qualifies = this.qualifies): string {
    return (qualifies ? `${quoteIdentifier(relation)}.` : "") + quoteIdentifier(name);
  }

  /** A whole row or a system column. */
  #specialColumn(given: Expr): string | undefined {
    const expr = given.kind === "case" ? given.args[1]! : given;
    const written = (given.syntax as Of<Expression, "column">).names.at(-1);
    const alias = this.usingAliases.find((one) =>
      one.written === written && one.first === expr.args[0]
    );
    if (alias) return `${quoteIdentifier(alias.name)}.*`;
    const relation = expr.args[0] && this.#labels.get(columnKey(expr.args[0]))?.relation;
    if (!relation || expr.kind !== "call") return undefined;
    if (SYSTEM_COLUMNS.has(expr.id)) return this.#qualified(relation, expr.id);
    return expr.id === "whole row" ? `${quoteIdentifier(relation)}.*` : undefined;
  }

  #subquery({ mode, source, syntax, args: [test] }: Of<Expr, "subquery">): string {
    const body = `(${this.statement(source, true)})`;
    if (syntax?.kind !== "anyQuery" && syntax?.kind !== "operator") {
      return mode === "exists" ? `(EXISTS ${body})` : mode === "array" ? `ARRAY${body}` : body;
    }
    const node = syntax.kind === "anyQuery" ? syntax.arg : syntax.args[0]!;
    const left = node.kind === "row" && node.args.length > 1
      ? this.node(node).slice("ROW".length)
      : node.kind === "row"
      ? this.node(node.args[0]!)
      : this.operand(test!.args[0]!, "operator");
    const operator = clauses(
      operatorText(syntax.operator),
      mode !== "scalar" && mode.toUpperCase(),
    );
    return `(${left} ${operator === "= ANY" ? "IN" : operator} ${body})`;
  }
}
