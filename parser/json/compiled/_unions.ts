/** Generates the code that finds the only alternative of a union which a value may fit. */
import type { Keywords } from "../../../_internal/declared_properties.ts";
import type { Schema } from "../_schema_keywords.ts";
import { allows, literal, type Program, propertiesOf, requiredOf } from "./_program.ts";
import { isAmong, isScalar, literalsOf } from "./_scalars.ts";

/** The conditions that a plain value has a type, by the names that stand for it. */
const TYPE_TESTS: readonly [test: string, ...names: string[]][] = [
  [`typeof value === "string"`, "string"],
  [`typeof value === "number"`, "number", "integer"],
  [`typeof value === "boolean"`, "boolean"],
  ["value === null", "null"],
  ["isArray(value)", "array"],
  ["isRecord", "object"],
];

/** Chooses among the alternatives of the unions of one schema. */
export class Unions {
  readonly #program: Program;
  /** The properties that have a default anywhere: one that is absent may still be added. */
  readonly #defaulted = new Set<string>();

  constructor(program: Program) {
    this.#program = program;
    for (const [schema] of program.documents.reachable()) {
      for (const [name, inner] of propertiesOf(schema)) {
        if (program.chainOf(inner).some((link) => "default" in link)) this.#defaulted.add(name);
      }
    }
  }

  /**
   * Code that runs the statement of the only possible alternative. The others do not fit the value, nor
   * what it becomes with defaults and without undeclared properties.
   */
  choose(
    keywords: Keywords,
    branches: readonly Schema[],
    statement: (branch: Schema) => string,
  ): string {
    const counts = branches.map((branch, at) =>
      `if (!(${this.#excludes(branch)})) { count++; chosen = ${at}; }`
    );
    return `
      const isRecord = isObject(value);
      if (!isRecord && !isScalar(value) && !isArray(value)) return;
      ${this.#checkType(keywords)}
      let count = 0, chosen = -1;
      ${counts.join("\n")}
      if (count !== 1) return;
      switch (chosen) {
        ${branches.map((branch, at) => `case ${at}: ${statement(branch)}`).join("\n")}
      }`;
  }

  /** The statement that checks the `type` beside a union. */
  #checkType(keywords: Keywords): string {
    const isInteger = allows(keywords, "integer") && !allows(keywords, "number");
    const fraction = isInteger ? [`typeof value === "number" && !isSafeInteger(value)`] : [];
    return `if (${[...otherTypes(keywords), ...fraction, "false"].join(" || ")}) return;`;
  }

  #excludes(branch: Schema): string {
    const reasons = this.#program.chainOf(branch).flatMap((keywords) => [
      ...otherTypes(keywords),
      ...this.#otherLiterals("value", keywords),
      ...requiredOf(keywords).flatMap((name) => this.#lacks(keywords, name))
        .map((reason) => `isRecord && ${reason}`),
    ]);
    return [...reasons, String(branch === false)].join(" || ");
  }

  #lacks(keywords: Keywords, name: string): string[] {
    const member = `value[${literal(name)}]`;
    const schema = new Map(propertiesOf(keywords)).get(name) ?? true;
    const tags = this.#program.chainOf(schema).flatMap((link) => this.#otherLiterals(member, link));
    return this.#defaulted.has(name) ? tags : [...tags, `${member} === void 0`];
  }

  /** An exact number in a list may equal a double, so such a list excludes nothing. */
  #otherLiterals(name: string, keywords: Keywords): string[] {
    return literalsOf(keywords).filter((list) => list.every(isScalar))
      .map((list) => `!${isAmong(this.#program, name, list)} && isScalar(${name})`);
  }
}

function otherTypes(keywords: Keywords): string[] {
  return TYPE_TESTS.filter(([, ...names]) => !allows(keywords, ...names))
    .map(([test]) => test);
}
