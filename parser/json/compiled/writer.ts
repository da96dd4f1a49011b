/**
 * Compiles the schema of a response into code that writes the JSON of a value's declared part. The code
 * copies that part, and `JSON.stringify()` writes the copy, which is faster than joining strings. A copy
 * holds only scalars, and containers that the code has made.
 */
import {
  describesProperties,
  isWriteOnly,
  type Keywords,
} from "../../../_internal/declared_properties.ts";
import { defineMember } from "../../../_internal/records.ts";
import { dateWriter } from "../_date_text.ts";
import type { SchemaDocuments } from "../_schema_documents.ts";
import type { Schema } from "../_schema_keywords.ts";
import {
  allows,
  type Compiled,
  EACH_MEMBER,
  type Form,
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

/** The statement for scalars, which are sent whatever their schema says. */
const SCALARS = "if (isScalar(value)) return value;";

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

function textOf(copy: unknown): string | undefined {
  if (typeof copy === "number") return `${copy}`;
  return typeof copy === "boolean" ? (copy ? "true" : "false") : JSON.stringify(copy);
}

/** Returns the statement that keeps the variable `part` as a member. An undeclared name is in `name`. */
type Store = (declaredName?: string) => string;

function mayContain(keywords: Keywords, type: "array" | "object"): boolean {
  return literalsOf(keywords).length === 0 && allows(keywords, type);
}

class Writer {
  readonly #program: Program;
  readonly #unions: Unions;
  readonly #checker: Checker;
  /** The name of the function that copies the values that are sent whole. */
  readonly #whole: string;
  /** The statement for an instance, such as a `Date`, that becomes a scalar. */
  readonly #instance: string;

  constructor(program: Program, copyWhole: Compiled<unknown>) {
    this.#program = program;
    this.#unions = new Unions(program);
    this.#checker = new Checker(program, this.#unions);
    this.#whole = program.constant(copyWhole);
    this.#instance = `{
      const whole = ${this.#whole}(value);
      return isScalar(whole) ? whole : void 0;
    }`;
  }

  /**
   * Returns the name of the function that writes a whole response. It joins the members of an object
   * itself, since entering the built-in takes as long as writing a small record.
   */
  entryOf(root: Schema): string {
    const text = this.#program.constant(textOf);
    const append: Store = (name) => {
      const label = (start: string) =>
        name === undefined
          ? `"${start}" + ${text}(name) + ":"`
          : literal(`${start}${literal(name)}:`);
      return `text += text === "" ? ${label("{")} : ${label(",")};
        text = typeof part === "string" && !${this.#program.constant(needsEscape)}(part)
          ? text + '"' + part + '"'
          : text + ${text}(part)`;
    };

    const form = this.#formOf(root);
    const isRecord = form.kind === "plain" && mayContain(form.keywords, "object");
    return this.#program.declare("text", root, () => {
      const record = !isRecord ? "" : `if (isObject(value)) {
        let text = "";
        ${this.#members(form.keywords, append)}
        return text === "" ? "{}" : text + "}";
      }`;
      return `${record} return ${text}(${this.#nameOf(root)}(value, depth));`;
    });
  }

  #formOf(schema: Schema): Form {
    const targetOf = (referring: Keywords) => this.#program.documents.targetOf(referring);
    return isWriteOnly(schema, targetOf) ? { kind: "unsupported" } : this.#program.formOf(schema);
  }

  /** Returns the name of the function that copies the declared part of a value. */
  #nameOf(schema: Schema): string {
    return this.#program.declare("copy", schema, () => this.#body(schema));
  }

  #call(schema: Schema, argument: string): string {
    return `${this.#nameOf(schema)}(${argument}, depth + 1)`;
  }

  #body(schema: Schema): string {
    const form = this.#formOf(schema);
    switch (form.kind) {
      case "unsupported":
        return "";
      case "reference":
        return `${LIMIT_DEPTH} return ${this.#call(form.target, "value")};`;
      case "union":
        return this.#union(form.keywords, form.branches);
      case "plain":
        return this.#plain(form.keywords);
      default:
        return `${SCALARS} return ${this.#whole}(value);`;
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
    return `${SCALARS} ${LIMIT_DEPTH}
      if (!isArray(value) && !isObject(value)) ${this.#instance}
      ${this.#unions.choose(keywords, branches, writeIfValid)}`;
  }

  /** Whether a schema is plain, or only refers to one that is. */
  #isPlain(schema: Schema): boolean {
    return this.#program.chainOf(schema)
      .every((link) => ["plain", "reference"].includes(this.#program.formOf(link).kind));
  }

  #plain(keywords: Keywords): string {
    return `${SCALARS}
      ${mayContain(keywords, "array") ? `if (isArray(value)) { ${this.#array(keywords)} }` : ""}
      ${mayContain(keywords, "object") ? `if (isObject(value)) { ${this.#object(keywords)} }` : ""}
      ${this.#instance}`;
  }

  #array({ items = true }: Keywords): string {
    return `${LIMIT_DEPTH}
      if (value.toJSON !== void 0) return;
      const copy = new Array(value.length);
      for (let at = 0; at < copy.length; at++) {
        const item = ${this.#call(items as Schema, "value[at]")};
        if (item === void 0) return;
        copy[at] = item;
      }
      return copy;`;
  }

  #object(keywords: Keywords): string {
    const store: Store = (name) => {
      if (name !== undefined && !(name in Object.prototype)) return `copy[${literal(name)}] = part`;
      // An assignment to an inherited name, such as `__proto__`, would not add a member.
      return `if (name in objectPrototype) ${
        this.#program.constant(defineMember)
      }(copy, name, part);
        else copy[name] = part`;
    };
    return `${LIMIT_DEPTH} const copy = {}; ${this.#members(keywords, store)} return copy;`;
  }

  #members(keywords: Keywords, store: Store): string {
    const others = describesProperties(keywords) ? keywords.additionalProperties as Schema : true;
    const schemas = new Map(propertiesOf(keywords));
    for (const name of requiredOf(keywords)) {
      if (!schemas.has(name)) schemas.set(name, others || true);
    }

    // A member that is left out must still have a JSON text, as without this code.
    const skip = `if (!isScalar(member) && ${this.#whole}(member) === void 0) return; continue;`;
    const write = (schema: Schema, name?: string) => {
      if (this.#program.chainOf(schema)[0]?.writeOnly === true) return skip;
      return `part = ${this.#call(schema, "member")};
        if (part === void 0) return;
        ${store(name)};
        continue;`;
    };
    const cases = [...schemas].map(([name, schema]) =>
      `case ${literal(name)}: ${write(schema, name)}`
    );
    return `if (value.toJSON !== void 0) return;
      let part;
      ${EACH_MEMBER}
        if (member === void 0) continue;
        switch (name) {
          ${cases.join("\n")}
          default: ${others ? write(others) : skip}
        }
      }`;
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
  const writeDate = dateWriter();
  const copyWhole = (value: unknown): unknown => {
    try {
      return writeDate(value) ?? parseIfExact(stringify(value));
    } catch {
      // The caller's own attempt throws too, and names the member.
      return undefined;
    }
  };
  const program = new Program(documents);
  const write = program.compile<string>(new Writer(program, copyWhole).entryOf(documents.root));
  // The built-in would call a `toJSON()` that the copies inherit.
  return write && ((value) => "toJSON" in Array.prototype ? undefined : write(value));
}

/** The caller keeps the spelling of an exact number only if it removes nothing. */
function parseIfExact(text: string | undefined): unknown {
  if (text === undefined) return undefined;
  const value: unknown = JSON.parse(text);
  return JSON.stringify(value) === text ? value : undefined;
}
