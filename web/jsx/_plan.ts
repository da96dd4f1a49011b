/**
 * Prepares a template of `precompile` once, so that rendering only joins strings. Its literals go
 * through the same writers as values do, which gives both transforms the same page.
 */
import { escapeMarkup } from "../template/escaping.ts";
import { isTimeInput } from "../template/time_inputs.ts";
import type { AttributeWriter } from "./_attributes.ts";
import {
  type Attribute,
  parseTemplate,
  type TagNode,
  type TemplateNode,
} from "./_parse_template.ts";
import { Tag } from "./_tag.ts";

/**
 * Fixed markup, in the two forms that can be needed. Each concatenation costs an allocation and
 * later a copy, so the quote that ends a value is written with the markup after it.
 */
export interface Markup {
  readonly plain: string;
  readonly afterValue: string;
}

/** Fixed markup, and then one of the template's values or a whole element. */
export interface Step {
  /** A `flag` is a boolean attribute, for which the transform passes its name or an empty string. */
  readonly kind: "child" | "attribute" | "flag" | "element";
  readonly before: Markup;
  /** `before`, and the attribute up to its value. */
  readonly beforeValue: Markup;
  /** The position among the values. */
  readonly index: number;
  readonly attribute: AttributeWriter | undefined;
  /** An element whose content depends on its attributes or on more than one value. */
  readonly element: TagNode | undefined;
}

export interface Plan {
  readonly nodes: readonly TemplateNode[];
  readonly steps: readonly Step[];
  /** The markup after the last step. */
  readonly end: Markup;
}

const plans = new WeakMap<readonly string[], Plan>();

/** Returns the plan of a template. The values tell the attributes' names, which never change. */
export function planOf(strings: readonly string[], values: readonly unknown[]): Plan {
  let plan = plans.get(strings);
  if (plan === undefined) {
    plan = new Planner(values).plan(parseTemplate(strings));
    plans.set(strings, plan);
  }
  return plan;
}

/** `join()` gives a flat string, whereas `+` gives a tree that every page would walk again. */
function toMarkup(parts: readonly string[]): Markup {
  return { plain: parts.join(""), afterValue: ['"', ...parts].join("") };
}

/** Returns the attributes of a tag with the template's values in place. */
export function attributesOf(node: TagNode, values: readonly unknown[]): Attribute[] {
  return node.attributes.flatMap((attribute) => {
    if (!("index" in attribute)) return attribute;
    const given = values[attribute.index] as Attribute | string;
    if (typeof given !== "string") return given;
    return given === "" ? [] : { name: given, value: true };
  });
}

/** Whether a tag is an input whose type is, or can later be, one for dates and times. */
function mayHoldTime(node: TagNode, values: readonly unknown[]): boolean {
  return node.name === "input" &&
    node.attributes.some((attribute) =>
      "index" in attribute
        ? (values[attribute.index] as Attribute).name === "type"
        : attribute.name === "type" && isTimeInput(String(attribute.value))
    );
}

class Planner {
  readonly #values: readonly unknown[];
  readonly #steps: Step[] = [];
  #markup: string[] = [];

  constructor(values: readonly unknown[]) {
    this.#values = values;
  }

  plan(nodes: readonly TemplateNode[]): Plan {
    for (const node of nodes) this.#addNode(node);
    return { nodes, steps: this.#steps, end: toMarkup(this.#markup) };
  }

  #addStep(
    kind: Step["kind"],
    index: number,
    attribute?: AttributeWriter,
    element?: TagNode,
  ): void {
    const before = toMarkup(this.#markup);
    const beforeValue = toMarkup([...this.#markup, attribute?.start ?? " "]);
    this.#steps.push({ kind, before, beforeValue, index, attribute, element });
    this.#markup = [];
  }

  #addNode(node: TemplateNode): void {
    if (typeof node === "string") this.#markup.push(escapeMarkup(node));
    else if ("index" in node) this.#addStep("child", node.index);
    else this.#addTag(node);
  }

  #addTag(node: TagNode): void {
    const tag = Tag.named(node.name);
    const isWrittenWhole = tag.isRaw || tag.dropsFirstNewline || mayHoldTime(node, this.#values) ||
      attributesOf(node, this.#values).some(({ name }) => name === "children");
    if (isWrittenWhole) return this.#addStep("element", -1, undefined, node);

    this.#markup.push(tag.start);
    for (const attribute of node.attributes) {
      if ("index" in attribute) this.#addAttribute(tag, attribute.index);
      else this.#markup.push(tag.writerOf(attribute.name).write(attribute.value));
    }
    this.#markup.push(">");

    for (const child of node.children) this.#addNode(child);
    this.#markup.push(tag.end);
  }

  #addAttribute(tag: Tag, index: number): void {
    const first = this.#values[index] as Attribute | string;
    if (typeof first === "string") this.#addStep("flag", index);
    else this.#addStep("attribute", index, tag.writerOf(first.name));
  }
}
