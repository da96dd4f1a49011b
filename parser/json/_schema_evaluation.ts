/**
 * Applies a schema and its subschemas to a value (JSON Schema 2020-12, core, sections 10 and 11).
 *
 * Without references a schema is a tree, and each subschema meets each part of the value at most
 * once. Only references let many ways lead to the same schema and part, so their outcomes are kept.
 * The work is then at most the size of the schema times the size of the value.
 */
import {
  describesProperties,
  hasMember,
  type Keywords,
} from "../../_internal/declared_properties.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { Assertions, type Strictness } from "./_schema_assertions.ts";
import {
  JsonSchemaError,
  type Resource,
  type SchemaDocuments,
  type Target,
} from "./_schema_documents.ts";
import type { Schema } from "./_schema_keywords.ts";
import {
  type Finding,
  FORBIDDEN,
  inPart,
  MAX_ISSUES,
  type Problem,
  problemsOfUnion,
  withoutValue,
} from "./_schema_problems.ts";
import { hiddenNamesOf, isObject, namesOf, show } from "./_schema_values.ts";

/** Options of an {@linkcode Evaluation}. */
export interface EvaluationOptions extends Strictness {
  /** The most schemas that apply inside one another; 1,000 by default. */
  readonly maxDepth?: number;
  /**
   * Makes this evaluation lenient: it passes the properties that a schema does not declare, and a
   * `oneOf` with several matches. The exact evaluation given here decides `not` and `if`.
   */
  readonly exact?: Evaluation;
}

export const MAX_DEPTH = 1_000;

/** The limit of nested schemas was reached by following a value down, not by a circular schema. */
export class DeepValueError extends JsonSchemaError {}

/** The result of applying one schema to one value. */
class Outcome {
  readonly problems: Problem[] = [];
  /** The members or items that the schema has looked at; kept only if some schema asks. */
  readonly evaluated: Set<string | number> | undefined;

  constructor(keepsEvaluated: boolean) {
    this.evaluated = keepsEvaluated ? new Set() : undefined;
  }

  get isValid(): boolean {
    return this.problems.length === 0;
  }

  add(problems: readonly Problem[]): void {
    for (const problem of problems) {
      if (this.problems.length < MAX_ISSUES) this.problems.push(problem);
    }
  }

  fail(keyword: string, describe: () => string): void {
    this.add([{ keyword, describe }]);
  }

  /** Takes in the outcome of another schema for the same value. */
  include(other: Outcome): void {
    this.add(other.problems);
    if (other.isValid) other.evaluated?.forEach((step) => this.evaluated?.add(step));
  }

  /** Takes in the outcome for a member or an item. */
  includePart(step: string | number, part: Outcome): void {
    if (!part.isValid) this.add([inPart(step, part.problems)]);
    this.evaluated?.add(step);
  }
}

/** The dynamic anchors of the resources that were entered, which is all that an outcome depends on. */
export class Scope {
  /** The outermost schema of each name. */
  readonly anchors: ReadonlyMap<string, Schema>;
  /** The outcomes of the targets of references, by schema and value. */
  readonly outcomes = new Map<Schema, Map<unknown, Outcome>>();
  readonly #inner = new Map<Resource, Scope>();

  constructor(anchors: ReadonlyMap<string, Schema>) {
    this.anchors = anchors;
  }

  enter(resource: Resource): Scope {
    if (resource.dynamicAnchors.size === 0) return this;
    return getOrInsert(this.#inner, resource, () => {
      const anchors = new Map([...resource.dynamicAnchors, ...this.anchors]);
      return anchors.size === this.anchors.size ? this : new Scope(anchors);
    });
  }

  /** The schema that a `$dynamicRef` to a target leads to. */
  choose({ schema, resource, anchor }: Target): Schema {
    return resource.dynamicAnchors.has(anchor) ? this.anchors.get(anchor) ?? schema : schema;
  }
}

/** The place of a schema in an evaluation. */
interface Place {
  readonly scope: Scope;
  /** The number of schemas around it. */
  readonly depth: number;
  /** How many of those apply to the same value. */
  readonly depthInValue: number;
}

/** The place of the schemas for the members or items of a value. */
function insideOf({ scope, depth }: Place): Place {
  return { scope, depth, depthInValue: 0 };
}

/** Judges values that do not change while it lives, since it remembers its outcomes. */
export class Evaluation {
  readonly #documents: SchemaDocuments;
  readonly #assertions: Assertions;
  readonly #maxDepth: number;
  readonly #exact: Evaluation | undefined;
  readonly #options: EvaluationOptions;
  #lenient: Evaluation | undefined;
  readonly #top: Place = { scope: new Scope(new Map()), depth: 0, depthInValue: 0 };

  constructor(documents: SchemaDocuments, options: EvaluationOptions) {
    this.#documents = documents;
    this.#assertions = new Assertions(documents, options);
    this.#maxDepth = options.maxDepth ?? MAX_DEPTH;
    this.#exact = options.exact;
    this.#options = options;
  }

  /** Lists the problems of a value. @throws {JsonSchemaError} For a bad reference, or past the depth. */
  problemsOf(schema: Schema, value: unknown): readonly Problem[] {
    return this.#applyOnce(schema, value, this.#top).problems;
  }

  /** Tells whether a value has no problems. */
  satisfies(schema: Schema, value: unknown): boolean {
    return this.problemsOf(schema, value).length === 0;
  }

  /** As `satisfies()`, but undeclared properties do not count. */
  admits(schema: Schema, value: unknown): boolean {
    this.#lenient ??= new Evaluation(this.#documents, { ...this.#options, exact: this });
    return this.#lenient.satisfies(schema, value);
  }

  #applyOnce(schema: Schema, value: unknown, around: Place): Outcome {
    const outcomes = getOrInsert(around.scope.outcomes, schema, () => new Map());
    let outcome = outcomes.get(value);
    if (outcome === undefined) {
      outcome = this.#apply(schema, value, around);
      outcomes.set(value, outcome);
    }
    return outcome;
  }

  #apply(schema: Schema, value: unknown, around: Place): Outcome {
    const outcome = new Outcome(this.#documents.usesUnevaluated);
    if (schema === false) outcome.add([FORBIDDEN]);
    if (typeof schema === "boolean") return outcome;

    const resource = this.#documents.resourceOf(schema);
    const place = this.#enter(resource, around);
    const keywords = this.#documents.keywordsOf(schema);
    if (typeof keywords.$ref === "string") {
      const target = this.#documents.resolve(keywords.$ref, resource).schema;
      outcome.include(this.#applyOnce(target, value, place));
    }
    if (typeof keywords.$dynamicRef === "string") {
      const target = place.scope.choose(this.#documents.resolve(keywords.$dynamicRef, resource));
      outcome.include(this.#applyOnce(target, value, place));
    }
    if (resource.dialect.asserts) this.#assert(keywords, value, outcome);

    this.#applyCombined(keywords, value, place, outcome);
    this.#applyConditions(keywords, value, place, outcome);
    if (Array.isArray(value)) this.#applyToItems(keywords, value, place, outcome);
    else if (isObject(value)) this.#applyToMembers(keywords, value, place, outcome);

    if (keywords.writeOnly === true) outcome.add(outcome.problems.splice(0).map(withoutValue));
    return outcome;
  }

  #enter(resource: Resource, { scope, depth, depthInValue }: Place): Place {
    if (depth >= this.#maxDepth) {
      const Failure = depthInValue < depth / 2 ? DeepValueError : JsonSchemaError;
      throw new Failure("too-deep", `The schema applies more than ${depth} nested schemas`);
    }
    return { scope: scope.enter(resource), depth: depth + 1, depthInValue: depthInValue + 1 };
  }

  #assert(keywords: Keywords, value: unknown, outcome: Outcome): void {
    const findings = this.#assertions.check(keywords, value);
    const counts = ({ keyword }: Finding) => keyword !== "maxProperties";
    outcome.add(this.#ignoresUndeclared(keywords) ? findings.filter(counts) : findings);
  }

  /** An object that its schema leaves open has no undeclared properties to be lenient with. */
  #ignoresUndeclared(keywords: Keywords): boolean {
    return this.#exact !== undefined && describesProperties(keywords);
  }

  #applyCombined(keywords: Keywords, value: unknown, place: Place, outcome: Outcome): void {
    for (const inner of (keywords.allOf ?? []) as Schema[]) {
      outcome.include(this.#apply(inner, value, place));
    }

    for (const keyword of ["anyOf", "oneOf"]) {
      if (keywords[keyword] === undefined) continue;
      const results: Outcome[] = [];
      for (const inner of keywords[keyword] as Schema[]) {
        results.push(this.#apply(inner, value, place));
      }

      const matches = results.filter((result) => result.isValid);
      if (matches.length === 0) {
        outcome.add(problemsOfUnion(keyword, results.map((result) => result.problems)));
      } else if (matches.length > 1 && keyword === "oneOf" && this.#exact === undefined) {
        outcome.fail(keyword, () => `must fit one alternative only, and fits ${matches.length}`);
      } else {
        for (const match of matches) outcome.include(match);
      }
    }
  }

  #applyConditions(keywords: Keywords, value: unknown, place: Place, outcome: Outcome): void {
    const { not, if: condition, then, else: otherwise } = keywords as Record<string, Schema>;
    if (not !== undefined && this.#test(not, value, place).isValid) {
      outcome.fail("not", () => "must not fit the schema under `not`");
    }
    if (condition === undefined) return;

    const result = this.#test(condition, value, place);
    if (result.isValid) outcome.include(result);
    const branch = result.isValid ? then : otherwise;
    if (branch !== undefined) outcome.include(this.#apply(branch, value, place));
  }

  /** Applies a schema whose failure is not a problem, and which leniency would therefore invert. */
  #test(schema: Schema, value: unknown, place: Place): Outcome {
    const exact = this.#exact;
    if (exact === undefined) return this.#apply(schema, value, place);
    return exact.#apply(schema, value, { ...place, scope: exact.#top.scope });
  }

  #applyToItems(keywords: Keywords, items: unknown[], place: Place, outcome: Outcome): void {
    const inside = insideOf(place);
    const prefix = (keywords.prefixItems ?? []) as Schema[];
    for (let index = 0; index < items.length; index++) {
      const inner = prefix[index] ?? keywords.items as Schema | undefined;
      if (inner === undefined) break;
      outcome.includePart(index, this.#apply(inner, items[index], inside));
    }

    if (keywords.contains !== undefined) this.#applyContains(keywords, items, inside, outcome);

    const rest = keywords.unevaluatedItems as Schema | undefined;
    if (rest === undefined) return;
    for (const [index, item] of items.entries()) {
      if (!outcome.evaluated!.has(index)) {
        outcome.includePart(index, this.#apply(rest, item, inside));
      }
    }
  }

  #applyContains(keywords: Keywords, items: unknown[], inside: Place, outcome: Outcome): void {
    let count = 0;
    for (const [index, item] of items.entries()) {
      if (!this.#apply(keywords.contains as Schema, item, inside).isValid) continue;
      count++;
      outcome.evaluated?.add(index);
    }

    const { asserts } = this.#documents.resourceOf(keywords).dialect;
    const least = asserts ? keywords.minContains as number ?? 1 : 1;
    const most = asserts && !this.#exact ? keywords.maxContains as number ?? Infinity : Infinity;
    if (count >= least && count <= most) return;

    const keyword = count > most ? "maxContains" : count === 0 ? "contains" : "minContains";
    const wanted = count > most ? `at most ${most}` : `at least ${least}`;
    outcome.fail(
      keyword,
      () => `must have ${wanted} items that fit \`contains\`, and has ${count}`,
    );
  }

  #applyToMembers(keywords: Keywords, members: Keywords, place: Place, outcome: Outcome): void {
    const inside = insideOf(place);
    const names = namesOf(members);
    const nameSchema = this.#ignoresUndeclared(keywords)
      ? undefined
      : keywords.propertyNames as Schema | undefined;
    for (const name of names) {
      for (const inner of this.#schemasOfMember(keywords, name)) {
        outcome.includePart(name, this.#apply(inner, members[name], inside));
      }
      if (nameSchema !== undefined && !this.#apply(nameSchema, name, inside).isValid) {
        outcome.fail("propertyNames", () => `must not have a member called ${show(name)}`);
      }
    }

    // `required` counts a member that is not enumerable, so `properties` must check it.
    const properties = keywords.properties as Record<string, Schema> | undefined;
    for (const name of properties === undefined ? [] : hiddenNamesOf(members, names)) {
      if (!Object.hasOwn(properties!, name)) continue;
      outcome.includePart(name, this.#apply(properties![name]!, members[name], inside));
    }

    for (const [name, inner] of Object.entries(keywords.dependentSchemas ?? {})) {
      if (hasMember(members, name)) outcome.include(this.#apply(inner, members, place));
    }

    const rest = this.#schemaOfOthers(keywords.unevaluatedProperties);
    if (rest === undefined) return;
    for (const name of names.filter((name) => !outcome.evaluated!.has(name))) {
      outcome.includePart(name, this.#apply(rest, members[name], inside));
    }
  }

  #schemasOfMember(keywords: Keywords, name: string): Schema[] {
    const properties = (keywords.properties ?? {}) as Record<string, Schema>;
    const schemas = Object.hasOwn(properties, name) ? [properties[name]!] : [];
    for (const [source, inner] of Object.entries(keywords.patternProperties ?? {})) {
      if (this.#documents.patternOf(source).test(name)) schemas.push(inner);
    }

    const others = this.#schemaOfOthers(keywords.additionalProperties);
    return schemas.length > 0 || others === undefined ? schemas : [others];
  }

  /** The schema of the members that no other keyword names, unless leniency lifts it. */
  #schemaOfOthers(schema: unknown): Schema | undefined {
    return schema === false && this.#exact ? undefined : schema as Schema | undefined;
  }
}
