/**
 * Compiles a schema into code that checks a value and adds its defaults in one pass. The code of a strict
 * schema also removes the undeclared properties.
 */
import {
  describesProperties,
  type Keywords,
  OBJECT_KEYWORDS,
} from "../../../_internal/declared_properties.ts";
import { isPlainObject } from "../../../_internal/records.ts";
import type { Strictness } from "../_schema_assertions.ts";
import type { SchemaDocuments } from "../_schema_documents.ts";
import type { Evaluation } from "../_schema_evaluation.ts";
import type { Schema } from "../_schema_keywords.ts";
import { strictOutput } from "../_schema_output.ts";
import {
  allows,
  type Compiled,
  EACH_MEMBER,
  LIMIT_DEPTH,
  literal,
  Program,
  propertiesOf,
  requiredOf,
  SIDE_CONDITIONS,
} from "./_program.ts";
import { isAmong, literalsOf, numberConditions, stringConditions } from "./_scalars.ts";
import { Unions } from "./_unions.ts";
import { Validator } from "./validator.ts";

/** Only the schema `true` admits NaN and infinity, and not through a reference or a union. */
const SKIP_NON_FINITE = `if (typeof value === "number" && !isFinite(value)) return;`;

/** The evaluation keeps symbols where it only adds defaults. */
const HAS_NO_SYMBOLS = "if (Object.getOwnPropertySymbols(value).length > 0) return;";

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
  readonly #validator: Validator;

  constructor(program: Program, unions: Unions) {
    this.#program = program;
    this.#unions = unions;
    this.#validator = new Validator(program);
  }

  /** The name of a schema's function. */
  nameOf(schema: Schema): string {
    return this.#program.declare("check", schema, () => this.#body(schema));
  }

  #call(schema: Schema, argument: string): string {
    return `${this.nameOf(schema)}(${argument}, depth + 1)`;
  }

  #isValid(schema: Schema, argument = "value"): string {
    return `${this.#validator.nameOf(schema)}(${argument}, depth + 1)`;
  }

  /** The statement for a value that is its own output. */
  #keepIfValid(schema: Schema): string {
    return `return ${this.#isValid(schema)} ? value : void 0;`;
  }

  #body(schema: Schema): string {
    const program = this.#program;
    const changing = [
      "default",
      "$dynamicRef",
      ...program.strictness.isStrict ? OBJECT_KEYWORDS : [],
    ];
    if (!program.reaches(schema, changing)) return this.#keepIfValid(schema);

    const form = this.#program.formOf(schema);
    switch (form.kind) {
      case "anything":
      case "unsupported":
        return this.#evaluated(schema);
      case "reference":
        return `${LIMIT_DEPTH} ${SKIP_NON_FINITE} return ${this.#call(form.target, "value")};`;
      case "union":
        return `${LIMIT_DEPTH} ${SKIP_NON_FINITE}
          if (isScalar(value)) ${this.#keepIfValid(schema)}
          ${
          this.#unions.choose(form.keywords, form.branches, (branch) =>
            `return ${this.#call(branch, "value")};`)
        }`;
      case "plain":
        return this.#withSideConditions(schema, form.keywords);
    }
  }

  /** Lets the evaluation reduce this part alone. Its defaults may depend on the parts around it. */
  #evaluated(schema: Schema): string {
    const program = this.#program;
    const scalars = `if (isScalar(value)) ${this.#keepIfValid(schema)}`;
    if (program.reaches(schema, ["default", "$dynamicRef"])) return scalars;

    const reduce = (evaluation: Evaluation, valid: unknown) => {
      const { value, problems } = strictOutput(program.documents, evaluation, valid, schema);
      return problems.length === 0 ? value : undefined;
    };
    return `${scalars}
      if (${this.#isValid(schema)}) return ${program.constant(reduce)}(run.evaluation, value);`;
  }

  #withSideConditions(schema: Schema, keywords: Keywords): string {
    const side = Object.entries(keywords).filter(([keyword]) => SIDE_CONDITIONS.includes(keyword));
    if (side.length === 0) return this.#plain(keywords);

    const conditions = Object.fromEntries(side);
    const plain = this.#program.declare("plain", schema, () => this.#plain(keywords));
    return `if (!${this.#isValid(conditions)}) return;
      const output = ${plain}(value, depth);
      if (output === value || output !== void 0 && ${this.#isValid(conditions, "output")}) {
        return output;
      }`;
  }

  #plain(keywords: Keywords): string {
    // Files are left to the evaluation.
    if (keywords.format === "binary") return "";
    const program = this.#program;
    const lists = literalsOf(keywords);
    const common = lists.map((list) => isAmong(program, "value", list));
    const scalar = (type: string, test: string, conditions: string[] = []) =>
      allows(keywords, type)
        ? `if (${test}) return ${[...conditions, ...common, "true"].join(" && ")} ? value : void 0;`
        : "";

    const bounds = numberConditions(program, keywords);
    const mayContain = (type: string) => lists.length === 0 && allows(keywords, type);
    return [
      scalar("string", `typeof value === "string"`, stringConditions(program, keywords)),
      scalar("number", "isFinite(value)", bounds) ||
      scalar("integer", "isSafeInteger(value)", bounds),
      scalar("boolean", `typeof value === "boolean"`),
      scalar("null", "value === null"),
      mayContain("array") ? `if (isArray(value)) { ${this.#array(keywords)} }` : "",
      mayContain("object") ? `if (isObject(value)) { ${this.#object(keywords)} }` : "",
    ].join("\n");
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
    const { isStrict } = this.#program.strictness;
    const others = keywords.additionalProperties as Schema | undefined;

    const schemas = new Map(propertiesOf(keywords));
    for (const name of required) if (!schemas.has(name)) schemas.set(name, others ?? true);
    const isOpen = !isStrict || !describesProperties(keywords);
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
      members.map(({ key, local, isRequired }) => {
        // The loop has missed a member that is not enumerable.
        const isHidden = `${key} in value && hasOwnProperty.call(value, ${key})`;
        return `if (${local} === void 0 && ${isRequired || isHidden}) return;`;
      }).join("\n")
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
export function compileChecker(
  documents: SchemaDocuments,
  strictness: Strictness,
): Compiled<unknown> | undefined {
  const program = new Program(documents, strictness);
  return program.compile(new Checker(program, new Unions(program)).nameOf(documents.root));
}
