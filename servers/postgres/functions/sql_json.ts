/** The query functions of SQL/JSON and the rows of JSON_TABLE (PostgreSQL 18, sections 9.16.3 and 9.16.4). */
import { SqlError } from "../sql_error.ts";
import type { JsonBehavior, JsonOutput } from "../syntax/ast.ts";
import { decodeText } from "../syntax/lexer.ts";
import { formatJsonb, isContainer, JSON_NULL, type Jsonb, parseJsonb } from "../types/json.ts";
import { JsonParser } from "../types/json_parser.ts";
import type { JsonPath, PathNode, PathStep } from "../types/jsonpath_syntax.ts";
import * as t from "../types/mod.ts";
import { baseOf } from "../types/identity.ts";
import { parseField } from "../types/row.ts";
import { toJson } from "./json_build.ts";
import { BINARY } from "./json_flavor.ts";
import { Populator } from "./json_records.ts";
import { PathEvaluator } from "./jsonpath_evaluator.ts";
import { DATE_TIME_METHODS, DateTimeItem, type Item, suppressing } from "./jsonpath_items.ts";

export function isJsonType(type: t.Type): boolean {
  return type.oid === t.json.oid || type.oid === t.jsonb.oid;
}

/** The text in a value of `json`, `jsonb`, `bytea` or a string type. */
export function documentText({ oid }: t.Type, value: t.Value): string {
  if (oid === t.bytea.oid) return decodeText(value as Uint8Array);
  return oid === t.jsonb.oid ? formatJsonb(value as Jsonb) : value as string;
}

/** @throws {SqlError} If the text is not JSON. */
export function hasUniqueKeys(text: string): boolean {
  return new JsonParser<boolean>(text, {
    lenient: true,
    string: () => true,
    literal: () => true,
    array: (items) => items.every(Boolean),
    object: (entries) =>
      entries.every(([, unique]) => unique) && new Map(entries).size === entries.length,
  }).parse();
}

/** The value of a variable in a PASSING clause. */
export function variableItem(type: t.Type, value: t.Value, context: t.CallContext): Item {
  if (value === null) return JSON_NULL;
  if (type.oid === t.jsonb.oid) return value as Jsonb;
  const isDateTime = type.category === "D" && value !== Infinity && value !== -Infinity;
  return isDateTime ? DateTimeItem.of(type, value) : parseJsonb(toJson(type, value, context));
}

/** Lists all nodes of a path, each with the node whose items `@` stands for there. */
function subjectsIn(root: PathNode): Map<PathNode, PathNode | undefined> {
  const subjects = new Map<PathNode, PathNode | undefined>([[root, undefined]]);
  for (const [node, subject] of subjects) {
    if ("operand" in node) subjects.set(node.operand, subject);
    if ("left" in node) subjects.set(node.left, subject).set(node.right, subject);
    if (node.kind !== "access") continue;

    if (node.step.kind === "filter") subjects.set(node.step.predicate, node.operand);
    for (const index of node.step.kind === "subscripts" ? node.step.ranges.flat() : []) {
      subjects.set(index, subject);
    }
  }
  return subjects;
}

/** Follows `@` and filters, which only pass items on, back to the node that makes them. */
function producerOf(start: PathNode, subjects: Map<PathNode, PathNode | undefined>): PathNode {
  for (let node = start;;) {
    const source = node.kind === "@"
      ? subjects.get(node)
      : node.kind === "access" && node.step.kind === "filter" && node.operand;
    if (!source) return node;
    node = source;
  }
}

function methodOf(node: PathNode): Extract<PathStep, { kind: "method" }> | undefined {
  return node.kind === "access" && node.step.kind === "method" ? node.step : undefined;
}

/** The possible answers to whether a time that a node makes has a zone: none if it makes no times. */
function mayHaveZone(node: PathNode, variables: ReadonlyMap<string, t.Type>): boolean[] {
  const method = methodOf(node);
  if (method?.name === "datetime") {
    return method.template === undefined ? [false, true] : [/TZ|OF/i.test(method.template)];
  }
  const type = node.kind === "variable" && variables.get(node.name);
  return type && t.inCategory(type, "datetime") ? [type.name.endsWith("tz")] : [];
}

/** Whether a path may compare times with and without a zone. `variables` has their types. */
export function dependsOnZone({ root }: JsonPath, variables: ReadonlyMap<string, t.Type>): boolean {
  const subjects = subjectsIn(root);
  const answers = (node: PathNode) => mayHaveZone(producerOf(node, subjects), variables);
  return [...subjects.keys()].some((node) =>
    node.kind === "comparison"
      ? answers(node.left).some((hasZone) => answers(node.right).includes(!hasZone))
      : (methodOf(node)?.name ?? "") in DATE_TIME_METHODS
  );
}

/** The document's variables, and the arguments of the call, among which are the values of DEFAULT clauses. */
export interface PathInputs {
  variables: ReadonlyMap<string, Item>;
  args: readonly t.Value[];
}

/** A behavior. That of DEFAULT has its place among the arguments, and whether it is yet to be converted from `jsonb`. */
export interface Fallback extends Pick<JsonBehavior, "kind"> {
  at?: number;
  isJsonb?: boolean;
}

export interface QueryRules extends Pick<JsonOutput, "wrapper" | "quotes"> {
  kind: "exists" | "value" | "query";
  /** Its name is that of the column of JSON_TABLE, or empty. */
  result: t.Field;
  onEmpty: Fallback;
  onError: Fallback;
}

function asJsonb(item: Item): Jsonb {
  return item instanceof DateTimeItem ? String(item) : item;
}

/** Whether it is a fault of the data, as opposed to an interruption or a limit. */
function isDataError(error: unknown): error is SqlError {
  return error instanceof SqlError && /^(?:2[23]|42601)/.test(error.code);
}

/** JSON_EXISTS, JSON_VALUE, JSON_QUERY, or a column of JSON_TABLE. */
export class JsonQuery {
  readonly #base: t.Type;
  readonly #populator: Populator;

  constructor(readonly rules: QueryRules, readonly context: t.CallContext) {
    this.#base = baseOf(rules.result.type);
    this.#populator = new Populator(BINARY, context);
  }

  run(document: Jsonb, path: JsonPath, inputs: PathInputs): t.Value {
    const { kind, result, onEmpty, onError } = this.rules;
    const evaluator = new PathEvaluator(path, document, inputs.variables, this.context, true);
    try {
      if (kind === "exists") return this.#checked(this.#truth(evaluator.exists()));
      const items = [...evaluator.items()];
      if (items.length > 0) {
        return this.#checked(kind === "value" ? this.#scalar(items) : this.#wrapped(items));
      }
    } catch (error) {
      if (onError.kind === "error" || !isDataError(error)) throw error;
      return this.#fallBack(onError, "ON ERROR", inputs);
    }
    if (onEmpty.kind !== "error") return this.#fallBack(onEmpty, "ON EMPTY", inputs);
    const column = result.name && ` of column "${result.name}"`;
    throw new SqlError("22035", `no SQL/JSON item found for specified path${column}`);
  }

  #checked(value: t.Value): t.Value {
    return this.#populator.checked(this.rules.result.type, value);
  }

  #parse(text: string): t.Value {
    return parseField(this.rules.result, text, this.context);
  }

  #truth(isTrue: boolean): t.Value {
    return this.#base.oid === t.int4.oid ? Number(isTrue) : this.#parse(String(isTrue));
  }

  #mustReturn(what: string): string {
    const { kind, result: { name } } = this.rules;
    const place = name ? `for column "${name}"` : `in JSON_${kind.toUpperCase()}`;
    return `JSON path expression ${place} must return single ${what}`;
  }

  #scalar([item, second]: Item[]): t.Value {
    if (second !== undefined || isContainer(item)) {
      throw new SqlError(second === undefined ? "2203F" : "22034", this.#mustReturn("scalar item"));
    }
    if (item === JSON_NULL) return null;
    const { type } = this.rules.result;
    if (isJsonType(type)) return this.#parse(formatJsonb(asJsonb(item!)));
    if (type.base && !isJsonType(this.#base)) return this.#parse(String(item));
    if (typeof item === "boolean") return this.#parse(t.bool.format(item, this.context));
    return this.#parse(
      item instanceof DateTimeItem
        ? item.type.format(item.value(this.context), this.context)
        : String(item),
    );
  }

  #wrapped(items: Item[]): t.Value {
    const { wrapper = "without" } = this.rules;
    if (items.length === 1 && wrapper !== "with unconditional") {
      return this.#convert(asJsonb(items[0]!));
    }
    if (wrapper !== "without") return this.#convert(items.map(asJsonb));
    throw new SqlError("22034", this.#mustReturn("item when no wrapper is requested"), {
      hint: "Add WITH WRAPPER to get all of the items as an array.",
    });
  }

  #convert(json: Jsonb): t.Value {
    const { quotes, result, kind } = this.rules;
    if (typeof json === "string" && (quotes === "omit" || kind === "value")) {
      return this.#parse(json);
    }
    if (this.#base.oid === t.jsonb.oid) return json;
    const isStructure = this.#base.element ?? this.#base.fields;
    if (isStructure && quotes !== "omit") return this.#populator.structure(result, json);
    return this.#parse(formatJsonb(json));
  }

  #fallbackValue({ kind, at, isJsonb }: Fallback, { args }: PathInputs): t.Value {
    if (kind === "true" || kind === "false") return this.#truth(kind === "true");
    if (kind.startsWith("empty")) return this.#convert(kind === "empty array" ? [] : new Map());
    const value = at === undefined ? null : args[at]!;
    return isJsonb && value !== null ? this.#convert(value as Jsonb) : value;
  }

  #fallBack(fallback: Fallback, clause: string, inputs: PathInputs): t.Value {
    try {
      return this.#checked(this.#fallbackValue(fallback, inputs));
    } catch (error) {
      if (!isDataError(error)) throw error;
      const message =
        `could not coerce ${clause} expression (${fallback.kind.toUpperCase()}) to the RETURNING type`;
      throw new SqlError("42804", message, { detail: error.message });
    }
  }
}

/** A path of JSON_TABLE. Each column has its place in the row, and a query unless it is FOR ORDINALITY. */
export interface RowSource {
  path: JsonPath;
  columns: { at: number; path: JsonPath; query: JsonQuery | undefined }[];
  nested: RowSource[];
}

/** A row for each item, joined with the rows of each nested path in turn. `outer` has the columns so far. */
export function* tableRows(
  source: RowSource,
  document: Jsonb,
  outer: t.Value[],
  inputs: PathInputs & { context: t.CallContext; raises: boolean },
): Iterable<t.Value[]> {
  const find = () => [
    ...new PathEvaluator(source.path, document, inputs.variables, inputs.context, true).items(),
  ];
  const items = (inputs.raises ? find() : suppressing(find) ?? []).map(asJsonb);
  for (const [index, item] of items.entries()) {
    const row = [...outer];
    for (const { at, path, query } of source.columns) {
      row[at] = query ? query.run(item, path, inputs) : index + 1;
    }
    let isAlone = true;
    for (const nested of source.nested) {
      for (const joined of tableRows(nested, item, row, inputs)) {
        isAlone = false;
        yield joined;
      }
    }
    if (isAlone) yield row;
  }
}
