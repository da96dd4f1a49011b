/**
 * Compiles a schema into code that lists the issues of a value. It enters only the parts that the
 * validator refuses, and leaves unions, conditions and values that JSON lacks to the evaluation.
 */
import type { Keywords } from "../../../_internal/declared_properties.ts";
import { pointerOf } from "../_pointer_text.ts";
import { MESSAGES, missingMember, type Strictness } from "../_schema_assertions.ts";
import type { SchemaDocuments } from "../_schema_documents.ts";
import { isCheck, type Schema } from "../_schema_keywords.ts";
import { FORBIDDEN, issuesOf, MAX_ISSUES, type SchemaIssue } from "../_schema_problems.ts";
import {
  type Compiled,
  literal,
  MAX_COMPILED_DEPTH,
  Program,
  propertiesOf,
  requiredOf,
  type Run,
} from "./_program.ts";
import { has, Validator } from "./validator.ts";

const STRUCTURE = ["items", "properties", "additionalProperties", "required"];
const HAS_ROOM = `issues.length < ${MAX_ISSUES}`;
/** Larger numbers may have lost digits, for which the evaluation has its own messages. */
const IS_PLAIN = `(typeof value === "number"
  ? Math.abs(value) <= Number.MAX_SAFE_INTEGER
  : isScalar(value) || isArray(value) || isObject(value))`;

function evaluate(run: Run, schema: Schema, value: unknown, path: string, to: SchemaIssue[]): void {
  const problems = run.evaluation.problemsOf(schema, value);
  if (to.length === MAX_ISSUES) return;
  for (const issue of issuesOf(problems).slice(0, MAX_ISSUES - to.length)) {
    to.push({ ...issue, path: path + issue.path });
  }
}

/** The statement that adds an issue. The path and the message are expressions. */
function report(keyword: string, message: string, path = "path"): string {
  return `if (${HAS_ROOM}) issues.push({ path: ${path}, keyword: "${keyword}", message: ${message} });`;
}

/** The expression for the path of a member. */
function pathTo(name: string): string {
  return `path + ${literal(pointerOf([name]))}`;
}

/** Writes the functions that add the issues of a value at a path to a list. */
class Lister {
  readonly #program: Program;
  readonly #validator: Validator;

  constructor(program: Program) {
    this.#program = program;
    this.#validator = new Validator(program);
  }

  /** The name of a schema's function. */
  nameOf(schema: Schema): string {
    return this.#program.declare("list", schema, () => this.#body(schema), "path, issues");
  }

  #enter(schema: Schema, part: string, path: string): string {
    return `if (!${this.#validator.nameOf(schema)}(${part}, depth + 1)) {
      ${this.nameOf(schema)}(${part}, depth + 1, ${path}, issues);
    }`;
  }

  #body(schema: Schema): string {
    if (schema === true) return "";
    if (schema === false) return report(FORBIDDEN.keyword, literal(FORBIDDEN.describe()));

    const program = this.#program;
    const keywords = program.documents.keywordsOf(schema);
    const checks = Object.keys(keywords).filter(isCheck);
    const evaluated = `return ${program.constant(evaluate)}(
      run, ${program.constant(schema)}, value, path, issues);`;
    const limitDepth = `if (depth > ${MAX_COMPILED_DEPTH}) run.giveUp();`;

    const isSpecial = keywords.writeOnly === true || keywords.format === "binary" ||
      !program.documents.resourceOf(schema).dialect.asserts;
    if (isSpecial) return evaluated;
    if (checks.join() === "$ref") {
      const target = this.nameOf(program.documents.targetOf(keywords));
      return `${limitDepth} ${target}(value, depth + 1, path, issues);`;
    }
    if (!checks.every((keyword) => keyword in MESSAGES || STRUCTURE.includes(keyword))) {
      return evaluated;
    }

    const items = keywords.items as Schema | undefined;
    const eachItem = items === undefined ? "" : `
      if (isArray(value)) for (let at = 0; at < value.length; at++) {
        ${this.#enter(items, "value[at]", `path + "/" + at`)}
      }`;
    return `${limitDepth}
      if (!${IS_PLAIN}) ${evaluated}
      ${this.#assertions(keywords)}
      ${eachItem}
      ${this.#members(keywords)}`;
  }

  /** Asks the validator about each keyword alone. */
  #assertions(keywords: Keywords): string {
    return Object.entries(MESSAGES).map(([keyword, wording]) => {
      const wanted = keywords[keyword];
      if (wanted === undefined) return "";

      const holds = this.#validator.nameOf({ [keyword]: wanted });
      const message = `${this.#program.constant(wording(wanted))}(value)`;
      return `if (!${holds}(value, depth)) ${report(keyword, message)}`;
    }).join("\n");
  }

  #members(keywords: Keywords): string {
    const properties = propertiesOf(keywords);
    const others = keywords.additionalProperties as Schema | undefined;
    const missing = requiredOf(keywords).map((name) => {
      const { at, describe } = missingMember(this.#program.strictness, "required", name, "");
      const path = at === undefined ? "path" : pathTo(at);
      return `if (!(${has(name)})) ${report("required", literal(describe()), path)}`;
    });
    if (properties.length + missing.length === 0 && others === undefined) return "";

    const cases = properties.map(([name, schema]) =>
      `case ${literal(name)}: declared++; ${this.#enter(schema, "member", pathTo(name))} break;`
    );
    const otherPath = `path + ${this.#program.constant(pointerOf)}([name])`;
    // The loop misses a member that is not enumerable.
    return `if (typeof value !== "object" || value === null || isArray(value)) return;
      const isPlain = true;
      ${missing.join("\n")}
      let listed = 0, declared = 0;
      for (const name in value) {
        if (!hasOwnProperty.call(value, name)) continue;
        listed++;
        const member = value[name];
        if (member === void 0) continue;
        switch (name) {
          ${cases.join("\n")}
          default: ${others === undefined ? "" : this.#enter(others, "member", otherPath)}
        }
      }
      if (declared < ${properties.length} && Object.getOwnPropertyNames(value).length > listed) {
        run.giveUp();
      }`;
  }
}

/** Returns the function that lists a value's issues; `undefined` where code cannot be generated. */
export function compileLister(
  documents: SchemaDocuments,
  strictness: Strictness,
): Compiled<SchemaIssue[]> | undefined {
  const program = new Program(documents, strictness);
  // The evaluation cannot take over a part inside the scope of a dynamic anchor.
  if (program.reaches(documents.root, ["$dynamicRef"])) return undefined;

  const list = new Lister(program).nameOf(documents.root);
  const body = `const issues = []; ${list}(value, depth, "", issues); return issues;`;
  return program.compile(program.declare("issues", documents.root, () => body));
}
