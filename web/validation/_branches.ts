/** Reduces the JSON value of a response to what its JSON Schema declares. */
import {
  type Chooser,
  DeclaredProperties,
  isWriteOnly,
  type Keywords,
  type SchemaJudge,
  type SchemaReader,
  type Subschema,
  unionsOf,
} from "../../_internal/declared_properties.ts";
import { isRecord } from "../../_internal/records.ts";
import { hasType, isContainer, Shapes } from "./_shapes.ts";

/** Chooses the schemas that apply to the parts of one body. */
export class Branches implements Chooser {
  readonly #reader: SchemaReader;
  readonly #judge: SchemaJudge | undefined;
  readonly #shapes: Shapes;
  /** The shapes without their `writeOnly` properties, which a handler need not fetch. */
  readonly #sentShapes: Shapes;

  /** @param judge Absent for the output of a library, which has validated it. */
  constructor(reader: SchemaReader, judge?: SchemaJudge) {
    this.#reader = reader;
    this.#judge = judge;

    const admitsName = this.admitsName.bind(this);
    this.#shapes = new Shapes(reader, { admitsName, isLenient: false });
    this.#sentShapes = new Shapes(reader, { admitsName, isLenient: true });
  }

  /**
   * Returns the part of the body that may be sent.
   *
   * @throws {TypeError} If the body does not have the schema's structure.
   */
  pick(body: unknown): unknown {
    const withholds = this.#judge !== undefined && this.#reader.usesWriteOnly;
    return new DeclaredProperties(this.#reader, this, withholds).pick(body);
  }

  matches(schema: Subschema, item: unknown): boolean {
    return this.#judge?.admits(schema, item) ?? this.#shapes.fits(schema, item);
  }

  admitsName(schema: Subschema, name: string): boolean {
    if (this.#judge !== undefined) return this.#judge.satisfies(schema, name);

    const pattern = isRecord(schema) ? schema.pattern : undefined;
    if (typeof pattern === "string" && !this.#reader.patternOf(pattern).test(name)) return false;
    return this.#shapes.fits(schema, name);
  }

  branchesOf(keywords: Keywords, value: unknown): Subschema[][] {
    if (isContainer(value)) this.#assertReducible(keywords, value);
    if (isRecord(value) && this.#judge !== undefined) this.#assertComplete(keywords, value);

    const unions = unionsOf(keywords).map((union) => this.#alternativesOf(union, value));
    // Without a judge, an alternative that seems open may be one that its library cannot describe.
    const groups = this.#judge ? unions : unions.flat().map((branch) => [branch]);
    if ("$dynamicRef" in keywords) groups.push([{ $ref: keywords.$dynamicRef }]);
    return "if" in keywords ? [...groups, ...this.#conditionalsOf(keywords, value)] : groups;
  }

  #assertReducible(keywords: Keywords, value: object): void {
    const { prefixItems = [] } = keywords as { prefixItems?: Subschema[] };
    if ("$dynamicRef" in keywords) throw new TypeError("Cannot follow a $dynamicRef");
    if (Array.isArray(value) && keywords.items === false && value.length > prefixItems.length) {
      throw new TypeError("it has more items than its tuple");
    }
    if (!this.#shapes.hasLiteral(keywords, value)) {
      throw new TypeError("it has an object or an array where its schema has a literal");
    }
    if (!hasType(keywords, value)) {
      const found = Array.isArray(value) ? "an array" : "an object";
      const wanted = [keywords.type].flat().join(" or ");
      throw new TypeError(`it has ${found} where its schema has ${wanted}`);
    }
  }

  #assertComplete(keywords: Keywords, object: Keywords): void {
    const properties = (keywords.properties ?? {}) as Record<string, Subschema>;
    for (const name of (keywords.required ?? []) as string[]) {
      if (Object.hasOwn(object, name)) continue;

      // A name that is only required here may be marked in another part of the schema.
      const mayBeUnsent = Object.hasOwn(properties, name)
        ? isWriteOnly(properties[name], (referring) => this.#reader.targetOf(referring))
        : this.#reader.usesWriteOnly;
      if (!mayBeUnsent) throw new TypeError(`it lacks the required property "${name}"`);
    }
  }

  /** A scalar that belongs to no alternative is sent unless one that comes close is `writeOnly`. */
  #alternativesOf(union: Subschema[], value: unknown): Subschema[] {
    let fitting = union.filter((branch) => this.#shapes.fits(branch, value));
    if (fitting.length === 0) {
      fitting = union.filter((branch) => this.#sentShapes.fits(branch, value));
    }
    if (fitting.length === 1) return fitting;

    const admitted = fitting.filter((branch) => this.#judge?.admits(branch, value) ?? true);
    if (admitted.length > 0) return admitted;

    if (isContainer(value)) throw new TypeError("it fits no alternative of its schema");
    return fitting.length > 0 ? fitting : union;
  }

  #marksAnything(schema: Subschema): boolean {
    if (!this.#reader.usesWriteOnly) return false;

    const found = new Set<unknown>([schema]);
    for (const part of found) {
      if (!isContainer(part)) continue;
      const keywords = part as Keywords;
      if (keywords.writeOnly === true) return true;
      if (typeof keywords.$ref === "string") found.add(this.#reader.targetOf(keywords));
      for (const inner of Object.values(part)) found.add(inner);
    }
    return false;
  }

  #conditionalsOf(keywords: Keywords, value: unknown): Subschema[][] {
    const { if: condition = true, then = true, else: otherwise = true } = keywords as Record<
      string,
      Subschema
    >;
    const holds = this.#judge?.satisfies(condition, value) ?? this.#shapes.fits(condition, value);
    if (!holds) return [[otherwise]];

    // A condition declares nothing, and is followed only to find what it marks.
    return this.#marksAnything(condition) ? [[condition, true], [then]] : [[then]];
  }
}
