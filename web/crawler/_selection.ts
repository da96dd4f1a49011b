import { Buffer } from "node:buffer";
import type { Element, Selector } from "./_selector.ts";

const MAX_VALUES = 1_000;
const MAX_VALUE_LENGTH = 65_536;

/** An open element: for each combinator, the steps that its next child may match, as bits. */
interface Frame {
  readonly next: Record<"," | " " | ">" | "+" | "~", number>;
  readonly isCapturing: boolean;
  children: number;
}

function frameOf(descendants: number, children: number, isCapturing: boolean): Frame {
  return {
    next: { ",": -1, " ": descendants, ">": children, "+": 0, "~": 0 },
    isCapturing,
    children: 0,
  };
}

/** Appends to a value, up to its limit. */
export function extended(value: string, text: string): string {
  return value + text.slice(0, MAX_VALUE_LENGTH - value.length);
}

/** Collapses white space. The result is a copy, as a slice would keep its whole chunk in memory. */
export function tidy(text: string): string {
  return Buffer.from(text.replace(/[\t\n\f\r ]+/g, " ").trim()).toString();
}

/** The values that one selector finds in one document, whose elements open and close in balance. */
export class Selection {
  readonly #selector: Selector;
  readonly #values: string[] = [];
  readonly #frames = [frameOf(0, 0, false)];
  /** The indices of the values whose elements are open. */
  readonly #capturing: number[] = [];

  constructor(selector: Selector) {
    this.#selector = selector;
  }

  open(name: string, attributes: Element["attributes"]): void {
    const { steps } = this.#selector;
    const parent = this.#frames.at(-1)!;
    const element = { name, attributes, position: ++parent.children };
    let enabled = 0;
    let isMatch = false;
    steps.forEach(({ combinator, tests }, i) => {
      if (!(parent.next[combinator] >> i & 1) || !tests.every((test) => test(element))) return;
      enabled |= 2 << i;
      isMatch ||= (steps[i + 1]?.combinator ?? ",") === ",";
    });
    parent.next["+"] = enabled;
    parent.next["~"] |= enabled;
    this.#frames.push(frameOf(parent.next[" "] | enabled, enabled, isMatch && this.#add(element)));
  }

  close(): void {
    if (this.#frames.pop()!.isCapturing) this.#capturing.pop();
  }

  /** Takes text. That of a script or style counts only where that element itself was selected. */
  text(text: string, isCode: boolean): void {
    if (isCode && !this.#frames.at(-1)!.isCapturing) return;
    for (const i of isCode ? this.#capturing.slice(-1) : this.#capturing) {
      this.#values[i] = extended(this.#values[i]!, text);
    }
  }

  values(): string[] {
    return this.#values.map(tidy);
  }

  /** Adds the value of a match, and returns whether its text is still to come. */
  #add({ attributes }: Element): boolean {
    const { attribute } = this.#selector;
    if (this.#values.length >= MAX_VALUES) return false;
    if (attribute === undefined) this.#capturing.push(this.#values.push("") - 1);
    else if (attributes.has(attribute)) this.#values.push(attributes.get(attribute)!);
    return attribute === undefined;
  }
}
