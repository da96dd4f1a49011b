/** Compiles the schema of a response into code that writes the JSON of a value's declared part. */
import {
  describesProperties,
  isWriteOnly,
  type Keywords,
} from "../../../_internal/declared_properties.ts";
import type { SchemaDocuments } from "../_schema_documents.ts";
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
import { literalsOf, Unions } from "./_unions.ts";
import { Checker } from "./checker.ts";

/** Writes a whole value, as the caller would without a schema. */
export type Stringify = (value: unknown) => string | undefined;

// deno-lint-ignore no-control-regex
const NEEDS_ESCAPE = /["\\\x00-\x1f\ud800-\udfff]/;

/** Up to this length, a loop costs less than entering the regular expression. */
const MAX_SCANNED_LENGTH = 16;
const SPACE = 0x20;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const FIRST_SURROGATE = 0xd800;

function needsEscape(text: string): boolean {
  if (text.length > MAX_SCANNED_LENGTH) return NEEDS_ESCAPE.test(text);

  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code < SPACE || code === QUOTE || code === BACKSLASH) return true;
    if (code >= FIRST_SURROGATE) return NEEDS_ESCAPE.test(text);
  }
  return false;
}

class Writer {
  readonly #program: Program;
  readonly #unions: Unions;
  readonly #checker: Checker;
  /** The name of the function for values that are sent whole. */
  readonly #whole: string;
  /** The statements for scalars, which are sent whatever their schema says. */
  readonly #scalars: string;
  /** The statement for an instance, such as a `Date`, that becomes a scalar. */
  readonly #instance: string;

  constructor(program: Program, stringify: Stringify) {
    this.#program = program;
    this.#unions = new Unions(program);
    this.#checker = new Checker(program, this.#unions);
    this.#whole = program.constant(stringify);
    this.#scalars = `
      if (typeof value === "string" && !${program.constant(needsEscape)}(value)) {
        return '"' + value + '"';
      }
      if (isFinite(value) || typeof value === "boolean" || value === null) return "" + value;`;

    const asScalar = (value: unknown) => {
      const text = stringify(value);
      return text?.startsWith("{") || text?.startsWith("[") ? undefined : text;
    };
    this.#instance = `return ${program.constant(asScalar)}(value);`;
  }

  nameOf(schema: Schema): string {
    return this.#program.declare("write", schema, () => this.#body(schema));
  }

  #call(schema: Schema, argument: string): string {
    return `${this.nameOf(schema)}(${argument}, depth + 1)`;
  }

  #body(schema: Schema): string {
    const { documents } = this.#program;
    const form = this.#program.formOf(schema);
    const targetOf = (referring: Keywords) => documents.targetOf(referring);
    if (form.kind === "unsupported" || isWriteOnly(schema, targetOf)) return "";

    switch (form.kind) {
      case "reference":
        return `${LIMIT_DEPTH} return ${this.#call(form.target, "value")};`;
      case "union":
        return this.#union(form.keywords, form.branches);
      case "plain":
        return this.#plain(form.keywords);
      default:
        return `${this.#scalars} return ${this.#whole}(value);`;
    }
  }

  #union(keywords: Keywords, branches: readonly Schema[]): string {
    // Even for a scalar, a condition in a branch may lead to `writeOnly`.
    if (this.#program.documents.usesWriteOnly && !branches.every((one) => this.#isPlain(one))) {
      return "";
    }
    const writeIfValid = (branch: Schema) =>
      `if (${this.#checker.nameOf(branch)}(value, depth + 1) === void 0) return;
      return ${this.#call(branch, "value")};`;
    return `${this.#scalars} ${LIMIT_DEPTH}
      if (!isArray(value) && !isObject(value)) ${this.#instance}
      ${this.#unions.choose(keywords, branches, writeIfValid)}`;
  }

  /** Whether a schema is plain, or only refers to one that is. */
  #isPlain(schema: Schema): boolean {
    return this.#program.chainOf(schema)
      .every((link) => ["plain", "reference"].includes(this.#program.formOf(link).kind));
  }

  #plain(keywords: Keywords): string {
    const mayContain = (type: string) =>
      literalsOf(keywords).length === 0 && allows(keywords, type);
    return `${this.#scalars}
      ${mayContain("array") ? `if (isArray(value)) { ${this.#array(keywords)} }` : ""}
      ${mayContain("object") ? `if (isObject(value)) { ${this.#object(keywords)} }` : ""}
      ${this.#instance}`;
  }

  #array({ items = true }: Keywords): string {
    return `${LIMIT_DEPTH}
      if (value.toJSON !== void 0) return;
      let text = "";
      for (let at = 0; at < value.length; at++) {
        const written = ${this.#call(items as Schema, "value[at]")};
        if (written === void 0) return;
        text += (at === 0 ? "[" : ",") + written;
      }
      return text === "" ? "[]" : text + "]";`;
  }

  #object(keywords: Keywords): string {
    const others = describesProperties(keywords) ? keywords.additionalProperties as Schema : true;
    const schemas = new Map(propertiesOf(keywords));
    for (const name of requiredOf(keywords)) {
      if (!schemas.has(name)) schemas.set(name, others || true);
    }

    // A member that is left out must still have a JSON text, as without this code.
    const skip = `if (!isScalar(member) && ${this.#whole}(member) === void 0) return; continue;`;
    const write = (schema: Schema, first: string, later: string) => {
      if (this.#program.chainOf(schema)[0]?.writeOnly === true) return skip;
      return `written = ${this.#call(schema, "member")};
        if (written === void 0) return;
        text += (text === "" ? ${first} : ${later}) + written;
        continue;`;
    };
    const cases = [...schemas].map(([name, schema]) => {
      const label = `${literal(name)}:`;
      return `case ${label} ${write(schema, literal(`{${label}`), literal(`,${label}`))}`;
    });
    const otherLabel = `${this.#whole}(name) + ":"`;
    return `${LIMIT_DEPTH}
      if (value.toJSON !== void 0) return;
      let text = "", written;
      ${EACH_MEMBER}
        if (member === void 0) continue;
        switch (name) {
          ${cases.join("\n")}
          default: ${others ? write(others, `"{" + ${otherLabel}`, `"," + ${otherLabel}`) : skip}
        }
      }
      return text === "" ? "{}" : text + "}";`;
  }
}

/**
 * Returns the function that writes a value without its undeclared and `writeOnly` properties;
 * `undefined` where code cannot be generated.
 */
export function compileWriter(
  documents: SchemaDocuments,
  stringify: Stringify,
): Compiled<string> | undefined {
  const tryToStringify: Stringify = (value) => {
    try {
      const text = stringify(value);
      if (text === undefined || text.startsWith('"')) return text;
      // The caller keeps the spelling of an exact number only if it removes nothing.
      return JSON.stringify(JSON.parse(text)) === text ? text : undefined;
    } catch {
      // The caller's own attempt throws too, and names the member.
      return undefined;
    }
  };
  const program = new Program(documents);
  return program.compile(new Writer(program, tryToStringify).nameOf(documents.root));
}
