/**
 * Compiles the schema of a response into code that writes the JSON of a value's declared part.
 *
 * The code joins strings, except for a longer list. There it is faster to copy the declared part and
 * leave the writing to `JSON.stringify()`. A copy holds only scalars and containers made for it.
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
  LIMIT_DEPTH,
  literal,
  Program,
  propertiesOf,
  requiredOf,
} from "./_program.ts";
import { literalsOf } from "./_scalars.ts";
import { Unions } from "./_unions.ts";
import { Checker } from "./checker.ts";

/** Writes a whole value, as the caller would without a schema. */
export type Stringify = (value: unknown) => string | undefined;

/** Entering `JSON.stringify()` takes as long as writing a small record, which shorter lists do not repay. */
export const MIN_COPIED_ITEMS = 4;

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

/** The statements that differ between code that returns a value's text and code that returns its copy. */
interface Output {
  readonly purpose: "write" | "copy";
  /** Returns a scalar, which is sent whatever its schema says. */
  readonly scalars: string;
  /** The name of the function for values that are sent whole. */
  readonly whole: string;
  /** Returns an instance, such as a `Date`, that becomes a scalar. */
  readonly instance: string;
  /** Returns an array. `item` is the call for `value[at]`. */
  array(item: string, schema: Schema): string;
  /** Returns an object. `members` is the loop over them. */
  object(members: string): string;
  /** Keeps the variable `part` as a member. An undeclared name is in the variable `name`. */
  store(declaredName?: string): string;
}

function copyOutput(program: Program, copyWhole: Compiled<unknown>): Output {
  const whole = program.constant(copyWhole);
  return {
    purpose: "copy",
    scalars: "if (isScalar(value)) return value;",
    whole,
    instance: `return isScalar(value = ${whole}(value)) ? value : void 0;`,
    array: (item) =>
      `const copy = new Array(value.length);
      for (let at = 0; at < copy.length; at++) if ((copy[at] = ${item}) === void 0) return;
      return copy;`,
    object: (members) => `const copy = {}; ${members} return copy;`,
    store(name) {
      if (name !== undefined && !(name in Object.prototype)) return `copy[${literal(name)}] = part`;
      // An assignment to an inherited name, such as `__proto__`, would not add a member.
      return `if (name in objectPrototype) ${program.constant(defineMember)}(copy, name, part);
        else copy[name] = part`;
    },
  };
}

function textOutput(
  program: Program,
  writeWhole: Stringify,
  copierOf: (schema: Schema) => string,
): Output {
  const whole = program.constant(writeWhole);
  const builtIn = program.constant(JSON.stringify);
  const asScalar = (value: unknown) => {
    const text = writeWhole(value);
    return text?.startsWith("{") || text?.startsWith("[") ? undefined : text;
  };
  return {
    purpose: "write",
    scalars: `if (typeof value === "string") {
        return ${program.constant(needsEscape)}(value) ? ${builtIn}(value) : '"' + value + '"';
      }
      if (isFinite(value) || typeof value === "boolean" || value === null) return "" + value;`,
    whole,
    instance: `return ${program.constant(asScalar)}(value);`,
    // The built-in would call a `toJSON()` that the copies inherit.
    array: (item, schema) =>
      `if (value.length >= ${MIN_COPIED_ITEMS} && [].toJSON === void 0) {
        return ${builtIn}(${copierOf(schema)}(value, depth));
      }
      let text = "";
      for (let at = 0; at < value.length; at++) {
        const part = ${item};
        if (part === void 0) return;
        text += (at === 0 ? "[" : ",") + part;
      }
      return text === "" ? "[]" : text + "]";`,
    object: (members) => `let text = ""; ${members} return text === "" ? "{}" : text + "}";`,
    store(name) {
      const label = (start: string) =>
        name === undefined
          ? `"${start}" + ${builtIn}(name) + ":"`
          : literal(`${start}${literal(name)}:`);
      return `text += (text === "" ? ${label("{")} : ${label(",")}) + part`;
    },
  };
}

class Writer {
  readonly #program: Program;
  readonly #unions: Unions;
  readonly #checker: Checker;

  constructor(program: Program) {
    this.#program = program;
    this.#unions = new Unions(program);
    this.#checker = new Checker(program, this.#unions);
  }

  nameOf(schema: Schema, output: Output): string {
    return this.#program.declare(output.purpose, schema, () => this.#body(schema, output));
  }

  #call(schema: Schema, argument: string, output: Output): string {
    return `${this.nameOf(schema, output)}(${argument}, depth + 1)`;
  }

  #body(schema: Schema, output: Output): string {
    const { documents } = this.#program;
    const form = this.#program.formOf(schema);
    const targetOf = (referring: Keywords) => documents.targetOf(referring);
    if (form.kind === "unsupported" || isWriteOnly(schema, targetOf)) return "";

    switch (form.kind) {
      case "reference":
        return `${LIMIT_DEPTH} return ${this.#call(form.target, "value", output)};`;
      case "union":
        return this.#union(form.keywords, form.branches, output);
      case "plain":
        return this.#plain(schema, form.keywords, output);
      default:
        return `${output.scalars} return ${output.whole}(value);`;
    }
  }

  #union(keywords: Keywords, branches: readonly Schema[], output: Output): string {
    // Even for a scalar, a condition in a branch may lead to `writeOnly`.
    if (this.#program.documents.usesWriteOnly && !branches.every((one) => this.#isPlain(one))) {
      return "";
    }
    const isConverted = !branches.every((branch) => this.#takesAnyText(branch));
    const writeIfValid = (branch: Schema) =>
      `if (${this.#checker.nameOf(branch)}(value, depth + 1) === void 0) return;
      return ${this.#call(branch, "value", output)};`;
    return `${output.scalars} ${LIMIT_DEPTH}
      if (!isArray(value) && !isObject(value)) ${isConverted ? "return;" : output.instance}
      ${this.#unions.choose(keywords, branches, writeIfValid)}`;
  }

  /** Whether an alternative is `null`, or takes a `Date` or a `bigint` as its usual text. */
  #takesAnyText(branch: Schema): boolean {
    return this.#isPlain(branch) &&
      this.#program.chainOf(branch).every((link) =>
        link.type === "null" || allows(link, "string") && link.format !== "date"
      );
  }

  /** Whether a schema is plain, or only refers to one that is. */
  #isPlain(schema: Schema): boolean {
    return this.#program.chainOf(schema)
      .every((link) => ["plain", "reference"].includes(this.#program.formOf(link).kind));
  }

  #plain(schema: Schema, keywords: Keywords, output: Output): string {
    const mayContain = (type: string) =>
      literalsOf(keywords).length === 0 && allows(keywords, type);
    // The caller makes a number of a `bigint`, and a day of a `Date`.
    const isConverted = !allows(keywords, "string") || keywords.format === "date";
    return `${output.scalars}
      ${
      mayContain("array") ? `if (isArray(value)) { ${this.#array(schema, keywords, output)} }` : ""
    }
      ${mayContain("object") ? `if (isObject(value)) { ${this.#object(keywords, output)} }` : ""}
      ${isConverted ? "" : output.instance}`;
  }

  #array(schema: Schema, { items = true }: Keywords, output: Output): string {
    const item = this.#call(items as Schema, "value[at]", output);
    return `${LIMIT_DEPTH}
      if (value.toJSON !== void 0) return;
      ${output.array(item, schema)}`;
  }

  #object(keywords: Keywords, output: Output): string {
    const others = describesProperties(keywords) ? keywords.additionalProperties as Schema : true;
    const schemas = new Map(propertiesOf(keywords));
    for (const name of requiredOf(keywords)) {
      if (!schemas.has(name)) schemas.set(name, others || true);
    }

    // A member that is left out must still have a JSON text, as without this code.
    const skip = `if (!isScalar(member) && ${output.whole}(member) === void 0) return; continue;`;
    const write = (schema: Schema, name?: string) => {
      if (this.#program.chainOf(schema)[0]?.writeOnly === true) return skip;
      return `part = ${this.#call(schema, "member", output)};
        if (part === void 0) return;
        ${output.store(name)};
        continue;`;
    };
    // An object that lacks one of these is left to the caller, which fills it in or refuses it.
    const required = new Set(requiredOf(keywords));
    const needed = new Set(
      [...schemas].filter(([name, schema]) => {
        const chain = this.#program.chainOf(schema);
        if (chain[0]?.writeOnly === true) return false;
        return required.has(name) || chain.some((link) => "default" in link);
      }).map(([name]) => name),
    );

    const cases = [...schemas].map(([name, schema]) =>
      `case ${literal(name)}: ${needed.has(name) ? "found++;" : ""} ${write(schema, name)}`
    );
    const members = `let part;
      let found = 0;
      ${EACH_MEMBER}
        if (member === void 0) continue;
        switch (name) {
          ${cases.join("\n")}
          default: ${others ? write(others) : skip}
        }
      }
      if (found !== ${needed.size}) return;`;
    return `${LIMIT_DEPTH}
      if (value.toJSON !== void 0) return;
      ${output.object(members)}`;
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
  const tryToWrite = (value: unknown): Whole | undefined => {
    try {
      const date = writeDate(value);
      return date === undefined ? wholeOf(stringify(value)) : { text: `"${date}"`, copy: date };
    } catch {
      // The caller's own attempt throws too, and names the member.
      return undefined;
    }
  };

  const program = new Program(documents, { checksFormats: true, isStrict: true });
  const writer = new Writer(program);
  const copies = copyOutput(program, (value) => tryToWrite(value)?.copy);
  const copierOf = (schema: Schema) => writer.nameOf(schema, copies);
  const texts = textOutput(program, (value) => tryToWrite(value)?.text, copierOf);
  return program.compile(writer.nameOf(documents.root, texts));
}

/** A value that is sent whole. */
interface Whole {
  readonly text: string;
  readonly copy: unknown;
}

function wholeOf(text: string | undefined): Whole | undefined {
  if (text === undefined) return undefined;
  const copy: unknown = JSON.parse(text);
  // The caller keeps the spelling of an exact number only if it removes nothing.
  return typeof copy === "string" || JSON.stringify(copy) === text ? { text, copy } : undefined;
}
