/** Compiles a strict schema into code that checks a value, adds its defaults and reduces it in one pass. */
import { describesProperties, type Keywords } from "../../../_internal/declared_properties.ts";
import { isPlainObject } from "../../../_internal/records.ts";
import type { SchemaDocuments } from "../_schema_documents.ts";
import { hasFormat } from "../_schema_formats.ts";
import type { Schema } from "../_schema_keywords.ts";
import {
  allows,
  type Compiled,
  EACH_MEMBER,
  LIMIT_DEPTH,
  literal,
  Program,
  propertiesOf,
  requiredOf,
} from "./_program.ts";
import { isAmong, literalsOf, Unions } from "./_unions.ts";

/** Only the schema `true` admits NaN, and not through a reference or a union. */
const SKIP_NAN = "if (value !== value) return;";

const BOUNDS = { minimum: ">=", maximum: "<=", exclusiveMinimum: ">", exclusiveMaximum: "<" };
/** The evaluation keeps symbols where it only adds defaults. */
const HAS_NO_SYMBOLS = "if (Object.getOwnPropertySymbols(value).length > 0) return;";

function countCharacters(text: string): number {
  return [...text].length;
}

/** Whether a default has the same value when it is written as JavaScript. */
function isWritable(value: unknown): boolean {
  if (Array.isArray(value)) return Array.from(value).every(isWritable);
  if (isPlainObject(value)) {
    return !Object.hasOwn(value, "__proto__") && Object.values(value).every(isWritable);
  }
  if (typeof value === "number") return Number.isFinite(value) && !Object.is(value, -0);
  return value === null || typeof value === "string" || typeof value === "boolean";
}

/** Writes the functions that return the output for a valid value, copying only what changes. */
export class Checker {
  readonly #program: Program;
  readonly #unions: Unions;

  constructor(program: Program, unions: Unions) {
    this.#program = program;
    this.#unions = unions;
  }

  /** The name of a schema's function. */
  nameOf(schema: Schema): string {
    return this.#program.declare("check", schema, () => this.#body(schema));
  }

  #call(schema: Schema, argument: string): string {
    return `${this.nameOf(schema)}(${argument}, depth + 1)`;
  }

  #body(schema: Schema): string {
    const form = this.#program.formOf(schema);
    switch (form.kind) {
      case "anything":
        return "return value;";
      case "unsupported":
        return "";
      case "reference":
        return `${LIMIT_DEPTH} ${SKIP_NAN} return ${this.#call(form.target, "value")};`;
      case "union":
        return `${LIMIT_DEPTH} ${SKIP_NAN}
          ${this.#anyScalar(form.keywords, form.branches)}
          ${
          this.#unions.choose(form.keywords, form.branches, (branch) =>
            `return ${this.#call(branch, "value")};`)
        }`;
      case "plain":
        return this.#plain(form.keywords);
    }
  }

  /** A scalar comes out as it is, so it does not matter how many alternatives of `anyOf` it fits. */
  #anyScalar(keywords: Keywords, branches: readonly Schema[]): string {
    if (!("anyOf" in keywords) || "type" in keywords) return "";
    const fits = branches.filter((branch) => this.#program.formOf(branch).kind === "plain")
      .map((branch) => `${this.#call(branch, "value")} !== void 0`);
    return `if (isScalar(value) && (${[...fits, "false"].join(" || ")})) return value;`;
  }

  #plain(keywords: Keywords): string {
    // Files are left to the evaluation.
    if (keywords.format === "binary") return "";
    const program = this.#program;
    const lists = literalsOf(keywords);
    const common = lists.map((list) => isAmong(program, "value", list));
    if (typeof keywords.format === "string") {
      common.push(`${program.constant(hasFormat)}(value, ${literal(keywords.format)})`);
    }
    const scalar = (type: string, test: string, conditions: string[] = []) =>
      allows(keywords, type)
        ? `if (${test}) return ${[...conditions, ...common, "true"].join(" && ")} ? value : void 0;`
        : "";

    const bounds = Object.entries(BOUNDS).filter(([keyword]) => keyword in keywords)
      .map(([keyword, operator]) => `value ${operator} ${literal(keywords[keyword])}`);
    const mayContain = (type: string) => lists.length === 0 && allows(keywords, type);
    return [
      scalar("string", `typeof value === "string"`, this.#stringConditions(keywords)),
      scalar("number", "isFinite(value)", bounds) ||
      scalar("integer", "isSafeInteger(value)", bounds),
      scalar("boolean", `typeof value === "boolean"`),
      scalar("null", "value === null"),
      mayContain("array") ? `if (isArray(value)) { ${this.#array(keywords)} }` : "",
      mayContain("object") ? `if (isObject(value)) { ${this.#object(keywords)} }` : "",
    ].join("\n");
  }

  #stringConditions(keywords: Keywords): string[] {
    const { minLength, maxLength, pattern } = keywords as Record<string, number | undefined>;
    const count = `${this.#program.constant(countCharacters)}(value)`;
    const conditions: string[] = [];
    // A character has one or two units.
    if (minLength) {
      conditions.push(`(value.length >= ${2 * minLength - 1} || ${count} >= ${minLength})`);
    }
    if (maxLength !== undefined) {
      conditions.push(`(value.length <= ${maxLength} || ${count} <= ${maxLength})`);
    }
    if (typeof pattern === "string") {
      const expression = this.#program.documents.patternOf(pattern);
      conditions.push(`${this.#program.constant(expression)}.test(value)`);
    }
    return conditions;
  }

  #array({ items, minItems = 0, maxItems = Infinity }: Keywords): string {
    const size = `if (value.length < ${minItems} || value.length > ${maxItems}) return;`;
    if (items === undefined) return `${size} return value;`;
    return `${size} ${LIMIT_DEPTH}
      let output = value;
      for (let at = 0; at < value.length; at++) {
        const item = value[at];
        const checked = ${this.#call(items as Schema, "item")};
        if (checked === void 0) return;
        if (is(checked, item)) continue;
        if (output === value) output = [...value];
        output[at] = checked;
      }
      return output;`;
  }

  #object(keywords: Keywords): string {
    const required = requiredOf(keywords);
    const others = keywords.additionalProperties as Schema | undefined;
    const schemas = new Map(propertiesOf(keywords));
    for (const name of required) if (!schemas.has(name)) schemas.set(name, others ?? true);
    const isOpen = !describesProperties(keywords);
    const members = [...schemas].map(([name, schema], at) => ({
      key: literal(name),
      local: `member${at}`,
      schema,
      isRequired: required.includes(name),
    }));

    const checkInto = (target: string, schema: Schema) =>
      `${target} = ${this.#call(schema, "member")};
      if (${target} === void 0) return;
      if (!is(${target}, member)) isChanged = true;`;
    const checkOther = others === undefined
      ? isOpen ? "" : "isChanged = true;"
      : `${checkInto("other", others)}
        if (!is(other, member)) (changedOthers ??= new Map()).set(name, other);`;
    const copyOther = others === undefined && !isOpen ? "" : `
      if (name === "__proto__") return;
      output[name] = changedOthers?.get(name) ?? value[name];`;

    const optional = members.filter(({ isRequired }) => !isRequired);
    const defaults = optional.flatMap(({ key, local, schema }) => {
      const link = this.#program.chainOf(schema).find((keywords) => "default" in keywords);
      if (link === undefined) return [];
      const made = isWritable(link.default) ? this.#call(schema, literal(link.default)) : "void 0";
      return { key, local, made };
    });
    return `${LIMIT_DEPTH}
      let isChanged = false, other, changedOthers${
      members.map(({ local }) => `, ${local}`).join("")
    };
      ${EACH_MEMBER}
        if (member === void 0) return;
        switch (name) {
          ${
      members.map(({ key, local, schema }) => `case ${key}: ${checkInto(local, schema)} break;`)
        .join("\n")
    }
          default: ${checkOther}
        }
      }
      ${
      members.map(({ local, isRequired }) => isRequired ? `if (${local} === void 0) return;` : "")
        .join("\n")
    }
      if (!isChanged${
      defaults.map(({ local }) => ` && ${local} !== void 0`).join("")
    }) return value;

      ${this.#program.documents.usesDefaults ? HAS_NO_SYMBOLS : ""}
      const output = {};
      for (const name in value) {
        switch (name) {
          ${
      members.map(({ key, local }) => `case ${key}: output[${key}] = ${local}; break;`).join("\n")
    }
          default: ${copyOther}
        }
      }
      ${
      defaults.map(({ key, local, made }) =>
        `if (${local} === void 0 && (output[${key}] = ${made}) === void 0) return;`
      ).join("\n")
    }
      return output;`;
  }
}

/** Returns the function that gives a valid value's output; `undefined` where code cannot be generated. */
export function compileChecker(documents: SchemaDocuments): Compiled<unknown> | undefined {
  const program = new Program(documents);
  return program.compile(new Checker(program, new Unions(program)).nameOf(documents.root));
}
