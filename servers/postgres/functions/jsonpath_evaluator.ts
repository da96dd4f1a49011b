import { SqlError } from "../sql_error.ts";
import { checkShape } from "../types/array_literal.ts";
import { Decimal } from "../types/decimal.ts";
import { raise } from "../types/errors.ts";
import * as exact from "../types/exact.ts";
import { compareJsonb, isContainer, JSON_NULL, type Jsonb, jsonbObject } from "../types/json.ts";
import type { JsonPath, PathNode, PathStep } from "../types/jsonpath_syntax.ts";
import type { CallContext } from "../types/type.ts";
import {
  applyScalarMethod,
  compareDateTimes,
  DateTimeItem,
  type Item,
  misapplied,
  suppressing,
  typeOfItem,
} from "./jsonpath_items.ts";
import { compileRegex } from "./regex.ts";

/** The meanings of `@` and `last`, and whether a step that does not fit its item yields nothing. */
interface Scope {
  readonly current: Item;
  readonly last: number;
  readonly tolerant: boolean;
}

/** NULL is unknown. */
type Truth = boolean | null;

const ARITHMETIC = {
  "+": "add",
  "-": "subtract",
  "*": "multiply",
  "/": "divide",
  "%": "remainder",
} as const;

function followsDescent(node: PathNode): boolean {
  return node.kind === "access" &&
    (node.step.kind === "descendants" || followsDescent(node.operand));
}

function* descendants(item: Item, first: number, last: number, level = 0): Iterable<Item> {
  if (level >= first || first === Infinity && level > 0 && !isContainer(item)) yield item;
  if (level >= last || !isContainer(item)) return;
  for (const member of item.values()) yield* descendants(member, first, last, level + 1);
}

/** Translates the flags of XQuery. */
function regexFlags(flags: string): string {
  return "pnsw"[Number(flags.includes("m")) + 2 * Number(flags.includes("s"))] +
    flags.replace(/[^iq]/g, "");
}

/** One evaluation of a path on a document (PostgreSQL 15, section 9.16.2). */
export class PathEvaluator {
  readonly #objectIds = new Map<Item, number>();
  #steps = 0;

  constructor(
    readonly path: JsonPath,
    readonly document: Jsonb,
    readonly variables: ReadonlyMap<string, Item> | undefined,
    readonly context: CallContext,
    readonly useZone: boolean,
  ) {}

  items(): Iterable<Item> {
    return this.#items(this.path.root, this.#rootScope());
  }

  /** Whether there is an item. In strict mode, an error after the first one still counts. */
  exists(): boolean {
    return this.#exists(this.path.root, this.#rootScope());
  }

  #rootScope(): Scope {
    return { current: this.document, last: 0, tolerant: !this.path.strict };
  }

  #exists(node: PathNode, scope: Scope): boolean {
    if (this.path.strict) return [...this.#items(node, scope)].length > 0;

    // A sign skips what is not a number, where only existence is asked for.
    const isSign = node.kind === "sign";
    for (const item of isSign ? this.#operands(node.operand, scope) : this.#items(node, scope)) {
      if (!isSign || item instanceof Decimal) return true;
    }
    return false;
  }

  *#items(node: PathNode, scope: Scope): Iterable<Item> {
    if (node.kind === "access") {
      const inner = !scope.tolerant && followsDescent(node.operand)
        ? { ...scope, tolerant: true }
        : scope;
      for (const source of this.#items(node.operand, scope)) {
        for (const item of this.#step(node.step, source, inner)) {
          if (++this.#steps % 4096 === 0) this.#checkLimits();
          yield item;
        }
      }
    } else if (node.kind === "sign") {
      for (const item of this.#operands(node.operand, scope)) {
        if (!(item instanceof Decimal)) {
          throw new SqlError(
            "2203B",
            `operand of unary jsonpath operator ${node.operator} is not a numeric value`,
          );
        }
        yield node.operator === "-" ? item.negate() : item;
      }
    } else yield this.#single(node, scope);
  }

  #checkLimits(): void {
    this.context.checkInterrupt();
    checkShape([this.#steps]);
  }

  #single(node: PathNode, scope: Scope): Item {
    switch (node.kind) {
      case "$":
        return this.document;
      case "@":
        return scope.current;
      case "last":
        return new Decimal(scope.last);
      case "literal":
        return node.value;
      case "variable":
        if (this.variables === undefined && this.context.version < 17) return JSON_NULL;
        return this.variables?.get(node.name) ??
          raise(new SqlError("42704", `could not find jsonpath variable "${node.name}"`));
      case "arithmetic": {
        const [left, right] = [this.#operands(node.left, scope), this.#operands(node.right, scope)]
          .map((items, at) =>
            singleNumber(
              items,
              "22038",
              `${at ? "right" : "left"} operand of jsonpath operator ${node.operator}`,
            )
          );
        return left![ARITHMETIC[node.operator as keyof typeof ARITHMETIC]](right!).checked();
      }
      default:
        return this.#test(node, scope) ?? JSON_NULL;
    }
  }

  #unwrap(item: Item): Item[] {
    return !this.path.strict && Array.isArray(item) ? item : [item];
  }

  #operands(node: PathNode, scope: Scope): Item[] {
    return [...this.#items(node, scope)].flatMap((item) => this.#unwrap(item));
  }

  *#step(step: PathStep, item: Item, scope: Scope): Iterable<Item> {
    const method = step.kind === "method" ? step.name : undefined;
    if (step.kind === "descendants") yield* descendants(item, step.first, step.last);
    else if (method === "type") yield typeOfItem(item);
    else if (method !== "size" && step.kind !== "[*]" && step.kind !== "subscripts") {
      for (const member of this.#unwrap(item)) yield* this.#unwrappedStep(step, member, scope);
    } else if (Array.isArray(item) || !this.path.strict) {
      const array = Array.isArray(item) ? item : [item];
      if (step.kind === "subscripts") {
        for (const range of step.ranges) yield* this.#range(array, range, scope);
      } else yield* method ? [new Decimal(array.length)] : array;
    } else if (!scope.tolerant) {
      misapplied(
        "22039",
        method ? "item method .size()" : `${step.kind === "[*]" ? "wildcard " : ""}array accessor`,
        "an array",
      );
    }
  }

  #unwrappedStep(step: PathStep, item: Item, scope: Scope): Iterable<Item> {
    if (step.kind === "filter") {
      return this.#test(step.predicate, { ...scope, current: item }) ? [item] : [];
    }
    if (step.kind === "method") {
      return step.name === "keyvalue"
        ? this.#pairs(item)
        : [applyScalarMethod(step, item, this.context, this.useZone)];
    }
    if (step.kind !== "key") {
      return item instanceof Map
        ? item.values()
        : scope.tolerant
        ? []
        : misapplied("2203C", "wildcard member accessor", "an object");
    }
    if (item instanceof Map && item.has(step.name)) return [item.get(step.name)!];
    if (scope.tolerant) return [];
    if (item instanceof Map) {
      throw new SqlError("2203A", `JSON object does not contain key "${step.name}"`);
    }
    misapplied("2203A", "member accessor", "an object");
  }

  #pairs(item: Item): Item[] {
    if (!(item instanceof Map)) misapplied("2203C", "item method .keyvalue()", "an object");
    if (!this.#objectIds.has(item)) this.#objectIds.set(item, this.#objectIds.size);
    const id = new Decimal(this.#objectIds.get(item)!);
    return Array.from(item, ([key, value]) => jsonbObject(Object.entries({ id, key, value })));
  }

  #range(array: Item[], range: PathNode[], scope: Scope): Item[] {
    const [from = 0, to = from] = range.map((node) => {
      const items = [...this.#items(node, { ...scope, last: array.length - 1 })];
      const { units } = singleNumber(items, "22033", "jsonpath array subscript").round(
        0,
        exact.divide,
      );
      return exact.fitsInt32(units)
        ? units
        : raise(new SqlError("22033", "jsonpath array subscript is out of integer range"));
    });
    if (!scope.tolerant && (from < 0 || from > to || to >= array.length)) {
      throw new SqlError("22033", "jsonpath array subscript is out of bounds");
    }
    return array.slice(Math.max(from, 0), Math.max(to + 1, 0));
  }

  #test(node: PathNode, scope: Scope): Truth {
    const operands = (operand: PathNode) => suppressing(() => this.#operands(operand, scope));
    switch (node.kind) {
      case "logic": {
        const decisive = node.operator === "||";
        const left = this.#test(node.left, scope);
        const right = left === decisive ? left : this.#test(node.right, scope);
        return right === !decisive ? left : right;
      }
      case "not":
      case "unknown": {
        const truth = this.#test(node.operand, scope);
        return node.kind === "unknown" ? truth === null : truth === null ? null : !truth;
      }
      case "regex": {
        const regex = compileRegex(node.pattern, regexFlags(node.flags));
        return this.#some(
          operands(node.operand),
          (item) => typeof item === "string" ? regex.test(item, this.context) : null,
        );
      }
      case "comparison": {
        const left = operands(node.left);
        const right = left && operands(node.right);
        return right &&
          this.#some(left, (a) => this.#some(right, (b) => this.#compare(node.operator, a, b)));
      }
      default:
        return node.kind === "exists" ? suppressing(() => this.#exists(node.operand, scope)) : null;
    }
  }

  /** In lax mode one true outcome decides, and in strict mode one unknown outcome. */
  #some(items: Item[] | null, test: (item: Item) => Truth): Truth {
    if (items === null) return null;
    if (items.length > 256) this.context.checkInterrupt();
    let result: Truth = false;
    for (const item of items) {
      const truth = test(item);
      if (truth === (this.path.strict ? null : true)) return truth;
      if (truth !== false) result = truth;
    }
    return result;
  }

  #compare(operator: string, a: Item, b: Item): Truth {
    if (operator === "starts with") {
      return typeof a === "string" && typeof b === "string" ? a.startsWith(b) : null;
    }
    if ((a === JSON_NULL) !== (b === JSON_NULL)) return operator === "!=";
    let order: number | null = null;
    if (a instanceof DateTimeItem && b instanceof DateTimeItem) {
      order = compareDateTimes(a, b, this.context, this.useZone);
    } else if (typeOfItem(a) === typeOfItem(b) && !isContainer(a)) {
      order = compareJsonb(a as Jsonb, b as Jsonb);
    }
    return order === null
      ? null
      : operator.replace("!=", "<>").includes("<=>"[Math.sign(order) + 1]!);
  }
}

function singleNumber(items: Item[], code: string, what: string): Decimal {
  return items.length === 1 && items[0] instanceof Decimal
    ? items[0]
    : raise(new SqlError(code, `${what} is not a single numeric value`));
}
