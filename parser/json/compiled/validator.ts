/**
 * Compiles any schema into code that tells whether a value satisfies it. The code has tests for the
 * values of JSON. For any other part, such as an exact number or a `Date`, it asks the evaluation
 * about that part alone, and goes on.
 */
import type { Keywords } from "../../../_internal/declared_properties.ts";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { isNumeric } from "../_decimal.ts";
import type { Strictness } from "../_schema_assertions.ts";
import { JsonSchemaError, type SchemaDocuments } from "../_schema_documents.ts";
import { Scope } from "../_schema_evaluation.ts";
import { KEYWORDS_BY_TYPE, type Schema } from "../_schema_keywords.ts";
import { isObject, namesOf } from "../_schema_values.ts";
import {
  allows,
  type Compiled,
  hasPlainLimits,
  literal,
  MAX_COMPILED_DEPTH,
  Program,
  propertiesOf,
  requiredOf,
} from "./_program.ts";
import { isAmong, isScalar, literalsOf, numberConditions, stringConditions } from "./_scalars.ts";

const LIMIT_DEPTH = `if (depth > ${MAX_COMPILED_DEPTH}) run.giveUp();`;
/** Ends the search for evaluated parts in a schema that refers to itself for the same value. */
const MAX_SEARCHED_SCHEMAS = 1_000;
/** Up to this length, comparing all pairs of items is faster than a set. */
const MAX_PAIRED_ITEMS = 12;
/** More names than these are looked up in a set. */
const MAX_COMPARED_NAMES = 16;

/** Tells whether no two scalars are equal; `undefined` for a list with other items. */
function areDistinctScalars(items: unknown[]): boolean | undefined {
  for (let at = 0; at < items.length; at++) if (!isScalar(items[at])) return undefined;
  if (items.length > MAX_PAIRED_ITEMS) return new Set(items).size === items.length;

  for (let at = 1; at < items.length; at++) {
    for (let earlier = 0; earlier < at; earlier++) if (items[earlier] === items[at]) return false;
  }
  return true;
}

function demand(...conditions: string[]): string {
  return conditions.length === 0 ? "" : `if (!(${conditions.join(" && ")})) return false;`;
}

function sizeConditions(size: string, least: unknown, most: unknown): string[] {
  return [
    ...least === undefined ? [] : [`${size} >= ${least}`],
    ...most === undefined ? [] : [`${size} <= ${most}`],
  ];
}

/** The own member of a name. V8 folds the look at the prototype into a constant. */
function memberOf(name: string): string {
  const key = literal(name);
  return `(isPlain && objectPrototype[${key}] === void 0 || hasOwnProperty.call(value, ${key})
    ? value[${key}] : void 0)`;
}

/** The condition that `value` has a member. It needs the variable `isPlain`. */
export function has(name: string): string {
  return `${memberOf(name)} !== void 0`;
}

function eachMember(statements: string): string {
  return `for (const name in value) {
    if (!hasOwnProperty.call(value, name)) continue;
    const member = value[name];
    if (member === void 0) continue;
    ${statements}
  }`;
}

function entriesOf<Value>(named: unknown): [string, Value][] {
  return Object.entries(named ?? {});
}

/** Writes the functions that return a verdict. */
export class Validator {
  readonly #program: Program;
  readonly #documents: SchemaDocuments;
  readonly #top = new Scope(new Map());
  /** A schema has a function for each set of dynamic anchors that it is reached with. */
  readonly #purposes = new Map<Scope, string>();

  constructor(program: Program) {
    this.#program = program;
    this.#documents = program.documents;
  }

  /** The name of a schema's function. */
  nameOf(schema: Schema, scope: Scope = this.#top): string {
    const purpose = getOrInsert(this.#purposes, scope, () => `valid${this.#purposes.size}_`);
    return this.#program.declare(purpose, schema, () => {
      try {
        return this.#body(schema, scope);
      } catch (error) {
        if (!(error instanceof JsonSchemaError)) throw error;
        // A broken reference or pattern fails only for a value that needs it.
        return `return ${this.#evaluate(schema, scope)};`;
      }
    });
  }

  #call(schema: unknown, scope: Scope, argument = "value"): string {
    if (typeof schema === "boolean") return String(schema);
    return `${this.nameOf(schema as Schema, scope)}(${argument}, depth + 1)`;
  }

  /** The evaluation starts without dynamic anchors, so it cannot take over inside their scope. */
  #evaluate(schema: Schema, scope: Scope): string {
    if (scope !== this.#top) return "run.giveUp()";
    return `run.evaluation.satisfies(${this.#program.constant(schema)}, value)`;
  }

  #body(schema: Schema, around: Scope): string {
    if (typeof schema === "boolean") return `return ${schema};`;

    const resource = this.#documents.resourceOf(schema);
    const keywords = this.#documents.keywordsOf(schema);
    const evaluate = `return ${this.#evaluate(schema, around)};`;
    const isUpload = this.#program.strictness.isStrict && keywords.format === "binary";
    if (!resource.dialect.asserts || isUpload || !hasPlainLimits(keywords)) return evaluate;

    const scope = around.enter(resource);
    const kinds = this.#kinds(keywords, scope);
    const allowed = kinds.filter(([, statements]) => statements !== undefined)
      .map(([test, statements]) => `if (${test}) { ${statements} } else`);
    const refused = kinds.filter(([, statements]) => statements === undefined)
      .map(([test]) => `if (${test}) return false; else`);
    return `let isPlain = false;
      ${[...allowed, ...refused].join("\n")} ${evaluate}
      ${this.#applicators(keywords, scope)}
      ${this.#unevaluated(keywords, scope)}
      return true;`;
  }

  /** The test for each kind of JSON's values, with its statements if the schema allows that kind. */
  #kinds(keywords: Keywords, scope: Scope): [test: string, statements: string | undefined][] {
    const program = this.#program;
    const lists = literalsOf(keywords);
    // A list with an exact number or a container needs JSON's own equality.
    const literals = (isPlain: (item: unknown) => boolean) =>
      lists.map((list) =>
        list.every(isPlain)
          ? isAmong(program, "value", list)
          : this.#evaluate({ enum: list }, this.#top)
      );
    const scalar = literals((item) => isScalar(item) || !isNumeric(item));
    const container = demand(...literals(isScalar));
    const where = (type: string, write: () => string) =>
      allows(keywords, type) ? write() : undefined;

    const number = () => demand(...scalar, ...numberConditions(program, keywords));
    const isInteger = allows(keywords, "integer") && !allows(keywords, "number");
    const isAnyObject = `typeof value === "object" && value !== null &&
      ((isPlain = value.constructor === Object && getPrototypeOf(value) === objectPrototype) ||
        ${program.constant(isObject)}(value))`;
    return [
      [
        `typeof value === "string"`,
        where("string", () => demand(...scalar, ...stringConditions(program, keywords))),
      ],
      isInteger ? ["isSafeInteger(value)", number()] : ["isFinite(value)", where("number", number)],
      [`typeof value === "boolean"`, where("boolean", () => demand(...scalar))],
      ["value === null", where("null", () => demand(...scalar))],
      ["isArray(value)", where("array", () => container + this.#array(keywords, scope))],
      [
        `!isArray(value) && ${isAnyObject}`,
        where("object", () => container + this.#object(keywords, scope)),
      ],
    ];
  }

  #array(keywords: Keywords, scope: Scope): string {
    const prefix = (keywords.prefixItems ?? []) as Schema[];
    const statements = [
      LIMIT_DEPTH,
      demand(...sizeConditions("value.length", keywords.minItems, keywords.maxItems)),
      ...prefix.map((inner, at) =>
        demand(`(value.length <= ${at} || ${this.#call(inner, scope, `value[${at}]`)})`)
      ),
    ];
    if (keywords.items !== undefined) {
      statements.push(`for (let at = ${prefix.length}; at < value.length; at++) {
        ${demand(this.#call(keywords.items, scope, "value[at]"))}
      }`);
    }
    if (keywords.contains !== undefined) {
      statements.push(`let count = 0;
        for (let at = 0; at < value.length; at++) {
          if (${this.#call(keywords.contains, scope, "value[at]")}) count++;
        }
        ${demand(...sizeConditions("count", keywords.minContains ?? 1, keywords.maxContains))}`);
    }
    if (keywords.uniqueItems === true) {
      const evaluate = this.#evaluate({ uniqueItems: true }, this.#top);
      const test = this.#program.constant(areDistinctScalars);
      statements.push(demand(`(${test}(value) ?? ${evaluate})`));
    }
    return statements.join("\n");
  }

  #object(keywords: Keywords, scope: Scope): string {
    if (!KEYWORDS_BY_TYPE.object!.some((keyword) => keyword in keywords)) return "";

    const required = new Set(requiredOf(keywords));
    const statements = [LIMIT_DEPTH, "let member;"];
    for (const [name, inner] of propertiesOf(keywords)) {
      const fits = this.#call(inner, scope, "member");
      const test = required.delete(name) ? "!== void 0 &&" : "=== void 0 ||";
      statements.push(demand(`(member = ${memberOf(name)}) ${test} ${fits}`));
    }
    statements.push(...[...required].map((name) => demand(has(name))));

    for (const [name, names] of entriesOf<string[]>(keywords.dependentRequired)) {
      statements.push(`if (${has(name)}) { ${demand(...names.map(has))} }`);
    }
    for (const [name, inner] of entriesOf(keywords.dependentSchemas)) {
      statements.push(`if (${has(name)}) { ${demand(this.#call(inner, scope))} }`);
    }

    const size = `${this.#program.constant(namesOf)}(value).length`;
    return `${statements.join("\n")}
      ${demand(...sizeConditions(size, keywords.minProperties, keywords.maxProperties))}
      ${this.#otherMembers(keywords, scope)}`;
  }

  /** The loop for the keywords that look at members of any name. */
  #otherMembers(keywords: Keywords, scope: Scope): string {
    const { propertyNames, additionalProperties: others = true } = keywords;
    const statements = entriesOf(keywords.patternProperties).map(([source, inner]) =>
      `if (${this.#matches(source)}) {
        isDeclared = true;
        ${demand(this.#call(inner, scope, "member"))}
      }`
    );
    if (propertyNames !== undefined) {
      statements.push(demand(this.#call(propertyNames, scope, "name")));
    }
    if (others !== true) {
      const fits = this.#call(others, scope, "member");
      statements.push(demand(`isDeclared || ${this.#isProperty(keywords)} || ${fits}`));
    }
    return statements.length === 0
      ? ""
      : eachMember(["let isDeclared = false;", ...statements].join("\n"));
  }

  #matches(source: string): string {
    return `${this.#program.constant(this.#documents.patternOf(source))}.test(name)`;
  }

  #isProperty(keywords: Keywords): string {
    const names = propertiesOf(keywords).map(([name]) => name);
    if (names.length > MAX_COMPARED_NAMES) {
      return `${this.#program.constant(new Set(names))}.has(name)`;
    }
    return ["false", ...names.map((name) => `name === ${literal(name)}`)].join(" || ");
  }

  /** The statements for the subschemas that apply to the value itself. */
  #applicators(keywords: Keywords, scope: Scope): string {
    const call = (inner: unknown) => this.#call(inner, scope);
    const { allOf = [], anyOf, oneOf } = keywords as Record<string, Schema[] | undefined>;
    const conditions = [
      ...this.#targetsOf(keywords, scope).map((target) => this.#follow(target, scope)),
      ...allOf.map(call),
    ];
    if (anyOf !== undefined) conditions.push(`(${anyOf.map(call).join(" || ")})`);
    if (oneOf !== undefined) conditions.push(`(0 + ${oneOf.map(call).join(" + ")} === 1)`);
    if (keywords.not !== undefined) conditions.push(`!${call(keywords.not)}`);
    if (keywords.if !== undefined) {
      const { then = true, else: otherwise = true } = keywords;
      conditions.push(`(${call(keywords.if)} ? ${call(then)} : ${call(otherwise)})`);
    }
    return conditions.length === 0 ? "" : LIMIT_DEPTH + demand(...conditions);
  }

  #targetsOf(keywords: Keywords, scope: Scope): Schema[] {
    const resource = this.#documents.resourceOf(keywords);
    const { $ref, $dynamicRef } = keywords;
    const targets: Schema[] = [];
    if (typeof $ref === "string") targets.push(this.#documents.resolve($ref, resource).schema);
    if (typeof $dynamicRef === "string") {
      targets.push(scope.choose(this.#documents.resolve($dynamicRef, resource)));
    }
    return targets;
  }

  /** The call of a reference's target, whose verdict may be known already. */
  #follow(target: Schema, scope: Scope): string {
    if (!this.#program.reaches(target, ["$ref", "$dynamicRef"])) return this.#call(target, scope);

    const test = this.nameOf(target, scope);
    const name = this.#program.declare(
      `follow_${test}_`,
      target,
      () =>
        `const start = run.references++;
      return run.recall(${test}, value) ?? run.note(${test}, value, ${test}(value, depth), start);`,
    );
    return `${name}(value, depth + 1)`;
  }

  /** The statements of `unevaluatedItems` and `unevaluatedProperties`, once all the rest holds. */
  #unevaluated(keywords: Keywords, scope: Scope): string {
    const { unevaluatedItems, unevaluatedProperties } = keywords;
    if (unevaluatedItems === undefined && unevaluatedProperties === undefined) return "";

    const { flags, applied } = this.#appliedBeside(keywords, scope);
    const isEvaluated = (keyword: string, tests: (inner: Keywords, scope: Scope) => string[]) =>
      applied.map(({ inner, scope, flag }) => {
        const takesAll = inner !== keywords && inner[keyword] !== undefined;
        return `${flag} && (${[takesAll, ...tests(inner, scope)].join(" || ")})`;
      }).join(" || ");

    const statements = [...flags];
    if (unevaluatedItems !== undefined) {
      const evaluated = isEvaluated("unevaluatedItems", (inner, scope) => [
        `${inner.items !== undefined} || at < ${(inner.prefixItems as Schema[] ?? []).length}`,
        this.#call(inner.contains ?? false, scope, "value[at]"),
      ]);
      statements.push(`if (isArray(value)) for (let at = 0; at < value.length; at++) {
        ${demand(`${evaluated} || ${this.#call(unevaluatedItems, scope, "value[at]")}`)}
      }`);
    }
    if (unevaluatedProperties !== undefined) {
      const evaluated = isEvaluated("unevaluatedProperties", (inner) => [
        `${inner.additionalProperties !== undefined} || ${this.#isProperty(inner)}`,
        ...entriesOf(inner.patternProperties).map(([source]) => this.#matches(source)),
      ]);
      const fits = this.#call(unevaluatedProperties, scope, "member");
      statements.push(`if (!isArray(value)) ${eachMember(demand(`${evaluated} || ${fits}`))}`);
    }
    return `if (typeof value === "object" && value !== null) { ${statements.join("\n")} }`;
  }

  /**
   * Lists the schemas that may apply to the value of a schema that holds, each with the variable that
   * tells whether it does. `flags` are the statements that set these variables.
   */
  #appliedBeside(start: Keywords, startScope: Scope): { flags: string[]; applied: Applied[] } {
    const flags: string[] = [];
    const applied: Applied[] = [{ inner: start, scope: startScope, flag: "true" }];
    for (const { inner, scope, flag } of applied) {
      if (applied.length > MAX_SEARCHED_SCHEMAS) {
        throw new JsonSchemaError("too-deep", "Too many schemas apply to one value");
      }

      const where = (condition: string) => {
        flags.push(`const applies${flags.length} = ${flag} && ${condition};`);
        return `applies${flags.length - 1}`;
      };
      const add = (schema: unknown, flag: string) => {
        if (typeof schema !== "object") return;
        const inner = this.#documents.keywordsOf(schema as Keywords);
        applied.push({ inner, scope: scope.enter(this.#documents.resourceOf(inner)), flag });
      };

      const { allOf = [], anyOf = [], oneOf = [] } = inner as Record<string, Schema[] | undefined>;
      for (const schema of [...this.#targetsOf(inner, scope), ...allOf]) add(schema, flag);
      for (const schema of [...anyOf, ...oneOf]) add(schema, where(this.#call(schema, scope)));
      for (const [name, schema] of entriesOf(inner.dependentSchemas)) {
        add(schema, where(`!isArray(value) && ${has(name)}`));
      }
      if (inner.if === undefined) continue;

      const holds = where(this.#call(inner.if, scope));
      add(inner.if, holds);
      add(inner.then, holds);
      add(inner.else, where(`!${holds}`));
    }
    return { flags, applied };
  }
}

/** A schema that may apply to a value beside others. */
interface Applied {
  readonly inner: Keywords;
  readonly scope: Scope;
  /** The variable that tells whether it applies. */
  readonly flag: string;
}

/**
 * Returns the function that gives a value's verdict, or `undefined` for a value that is too deep for it.
 * Where code cannot be generated, the result itself is `undefined`.
 */
export function compileValidator(
  documents: SchemaDocuments,
  strictness: Strictness,
): Compiled<boolean> | undefined {
  const program = new Program(documents, strictness);
  return program.compile(new Validator(program).nameOf(documents.root));
}
