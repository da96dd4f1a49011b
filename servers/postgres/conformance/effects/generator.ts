/** Makes a statement of the grammar from a seed. */
import { randomIntegers } from "../../../../_internal/testing/random.ts";
import { GRAMMAR } from "./grammar.ts";

const PART = /\{(?<kind>\w+)(?<aliases>[ \w]*)\}/g;
/** The alias of the table that a statement changes. */
const TARGET_ALIAS = "t";

function kindsIn(form: string): string[] {
  return Array.from(form.matchAll(PART), (match) => match.groups!.kind!);
}

function canNest(kind: string): boolean {
  const forms = GRAMMAR[kind];
  if (!forms) return false;
  return forms.nested !== undefined || forms.simple.flatMap(kindsIn).some(canNest);
}

class Generator {
  readonly #below: (bound: number) => number;
  #sites = 0;
  #levels = 0;

  constructor(seed: number) {
    this.#below = randomIntegers(seed);
  }

  /** A part with up to `size` nested forms, which may read the columns of `visible`. */
  part(kind: string, visible: string[], size: number): string {
    if (kind === "site") return String(++this.#sites);
    if (kind === "row") return visible.at(-1)!;
    if (kind === "column") return `${visible.at(-1)}.a`;
    if (kind === "value") return this.#value(visible);

    const { simple, nested } = GRAMMAR[kind]!;
    return nested && size > 0
      ? this.#expand(this.#pick(nested), visible, size - 1)
      : this.#expand(this.#pick(simple), visible, size);
  }

  #pick<T>(choices: T[]): T {
    return choices[this.#below(choices.length)]!;
  }

  #value(visible: string[]): string {
    if (visible.length === 0 || this.#below(6) === 0) return this.#pick(["1", "2"]);
    // The column `b` may be an ordinality, which is a bigint.
    return `${this.#pick(visible)}.${this.#pick(["a", "b::int"])}`;
  }

  #expand(form: string, visible: string[], size: number): string {
    const level = form.includes("@") ? ++this.#levels : 0;
    const kinds = kindsIn(form);
    const open = [...kinds.keys()].filter((index) => canNest(kinds[index]!));
    const sizes = kinds.map(() => 0);
    for (let left = size; left > 0 && open.length > 0; left--) sizes[this.#pick(open)]!++;

    return form.replace(/@(\w)/g, (_, alias) => alias + level).replace(
      PART,
      (_, kind: string, aliases: string) => {
        const added = aliases.split(" ").filter(Boolean)
          .map((alias) => alias === TARGET_ALIAS ? alias : alias + level);
        return this.part(kind, [...visible, ...added], sizes.shift()!);
      },
    );
  }
}

/** Returns a statement, or the few that use a cursor or a prepared statement. */
export function generateStatement(seed: number): string {
  return new Generator(seed).part("statement", [], 2 + seed % 3);
}
