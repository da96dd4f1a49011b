/**
 * The elements and their renderer. An element is only a description, since a child's escaping
 * depends on the tag that it ends up in.
 */
import { isHonoElement, renderHono } from "../response/hono_element.ts";
import {
  type Context,
  escapeMarkup,
  isTrusted,
  keepFirstNewline,
  toText,
} from "../template/escaping.ts";
import {
  AFTER_INPUT,
  type ControlProps,
  SafeContent,
  SELECT_END,
} from "../template/safe_content.ts";
import type { Attribute, TagNode, TemplateNode } from "./_parse_template.ts";
import { attributesOf, planOf } from "./_plan.ts";
import { contextIn, rawText } from "./_raw_text.ts";
import { deferRejections, MAX_DEPTH } from "./_rejections.ts";
import { type Props, Tag } from "./_tag.ts";
import type { Component, JsxElement } from "./types.ts";

/** No serializer takes a symbol, so a store that would lose an element's class refuses it. */
const NOT_DATA = Symbol("JSX element");

/** The methods of both kinds of element. */
abstract class Renderable implements JsxElement {
  get [Symbol.toStringTag](): "JsxElement" {
    return "JsxElement";
  }

  toHtml(): string | Promise<string> {
    return render(this, 0);
  }

  toString(): string {
    const html = deferRejections(this.toHtml());
    if (typeof html === "string") return html;
    throw new TypeError("Cannot make a string of an async element: write await element.toHtml()");
  }

  toJSON(): never {
    throw new TypeError("Cannot write a JSX element as JSON: write await element.toHtml()");
  }
}

/** A tag or a component with its props. */
export class TreeElement extends Renderable {
  declare readonly mark: symbol;
  declare readonly type: string | Component<never>;
  declare readonly props: Props;

  constructor(type: string | Component<never>, props: object) {
    super();
    this.mark = NOT_DATA;
    this.type = type;
    this.props = props as Props;
  }
}

/** Markup that `precompile` has joined, with the values between its strings. */
export class TemplateElement extends Renderable {
  declare readonly mark: symbol;
  declare readonly strings: readonly string[];
  declare readonly values: readonly unknown[];

  constructor(strings: readonly string[], values: readonly unknown[]) {
    super();
    this.mark = NOT_DATA;
    this.strings = strings;
    this.values = values;
  }
}

function render(child: unknown, depth: number): string | Promise<string> {
  const writer = new Writer();
  writer.write(child, depth);
  return writer.finish();
}

/** Writes in one pass. It does not wait for a promise, so async components run concurrently. */
class Writer {
  /** The markup since the last promise. */
  #html = "";
  #earlier: (string | Promise<string>)[] | undefined;

  finish(): string | Promise<string> {
    if (this.#earlier === undefined) return this.#html;
    return Promise.all(this.#earlier).then((parts) => parts.join("") + this.#html);
  }

  write(child: unknown, depth: number): void {
    if (typeof child === "string") this.#html += escapeMarkup(child);
    else if (typeof child === "number") this.#html += child;
    else if (isNothing(child)) return;
    else if (depth > MAX_DEPTH) throw tooDeep();
    else if (child instanceof TemplateElement) this.#writeTemplate(child, depth + 1);
    else if (child instanceof TreeElement) this.#writeTree(child, depth + 1);
    else if (Array.isArray(child)) {
      for (let index = 0; index < child.length; index++) this.write(child[index], depth + 1);
    } else this.#writeOther(child, depth + 1);
  }

  #append(html: string | Promise<string>): void {
    if (typeof html === "string") {
      this.#html += html;
      return;
    }

    // If a later sibling throws, nothing awaits this promise, and its failure would end the process.
    (this.#earlier ??= []).push(this.#html, deferRejections(html));
    this.#html = "";
  }

  #writeTemplate({ strings, values }: TemplateElement, depth: number): void {
    const { steps, end } = planOf(strings, values);
    let html = this.#html;
    let isInValue = false;

    for (let position = 0; position < steps.length; position++) {
      const { kind, before, beforeValue, index, attribute, element } = steps[position]!;
      const given = kind === "element" ? toTree(element!, values) : values[index];
      const value = kind === "attribute" ? (given as Attribute).value : given;
      const isText = typeof value === "string" || typeof value === "number";

      if (kind === "attribute" && isText && attribute!.start !== "") {
        html += isInValue ? beforeValue.afterValue : beforeValue.plain;
        html += attribute!.escape(value);
        isInValue = true;
        continue;
      }

      const markup = kind === "flag" && value !== "" ? beforeValue : before;
      html += isInValue ? markup.afterValue : markup.plain;
      isInValue = false;
      if (kind === "attribute") html += attribute!.write(value);
      else if (kind === "flag" || typeof value === "number") html += value;
      else if (typeof value === "string") html += escapeMarkup(value);
      else {
        this.#html = html;
        this.write(value, depth);
        html = this.#html;
      }
    }
    this.#html = html + (isInValue ? end.afterValue : end.plain);
  }

  #writeTree({ type, props }: TreeElement, depth: number): void {
    if (typeof type !== "string") return this.write(deferRejections(type(props as never)), depth);

    const tag = Tag.named(type);
    const startTag = tag.open(props);
    this.#html += startTag;
    if (type === "input") this.#html += (props as ControlProps)[AFTER_INPUT] ?? "";
    const endSelect = type === "select" && (props as ControlProps)[SELECT_END];
    if (endSelect) {
      const options = render(props["children"], depth);
      const finish = (html: string) => html + endSelect(Boolean(props["multiple"]));
      return this.#append(typeof options === "string" ? finish(options) : options.then(finish));
    }

    if (tag.isRaw) {
      const context = contextIn(tag.element, startTag);
      const values = flatten(props["children"], context.content, depth);
      const toHtml = (ready: unknown[]) => rawText(context, joinStrings(ready));
      this.#append(values instanceof Promise ? values.then(toHtml) : toHtml(values));
    } else if (tag.dropsFirstNewline) {
      const html = render(props["children"], depth);
      this.#append(typeof html === "string" ? keepFirstNewline(html) : html.then(keepFirstNewline));
    } else if (!tag.isVoid) {
      this.write(props["children"], depth);
    }
    this.#html += tag.end;
  }

  #writeOther(child: unknown, depth: number): void {
    if (isTrusted(child, "html")) this.#html += child.text;
    else if (isThenable(child)) {
      this.#append(Promise.resolve(child).then((ready) => render(deferRejections(ready), depth)));
    } else if (isHonoElement(child)) this.#append(renderHono(child));
    else if (isList(child)) this.write(Array.from(child, deferRejections), depth);
    else if (isCopyOfSafeHtml(child)) {
      throw new TypeError(
        "Cannot render a copy of safeHtml(): store its text, and mark that again",
      );
    } else this.#html += escapeMarkup(toText(checkValue(child)));
  }
}

function isNothing(child: unknown): boolean {
  return child === undefined || child === null || typeof child === "boolean";
}

function isThenable(child: unknown): child is PromiseLike<unknown> {
  return typeof (child as PromiseLike<unknown>).then === "function";
}

function isList(child: unknown): child is Iterable<unknown> {
  return typeof child === "object" && Symbol.iterator in child! && !(child instanceof String);
}

/** Recognises a `safeHtml()` that has lost its class in JSON or in a store. */
function isCopyOfSafeHtml(child: unknown): boolean {
  return (child as SafeContent).kind === "html" &&
    Object.keys(child!).sort().join() === "kind,text";
}

/** Refuses the children that are mistakes rather than data. */
function checkValue(child: unknown): unknown {
  if (typeof child === "function") {
    throw new TypeError("Cannot render a function as a child: write <Name />, not {Name}");
  }
  if (typeof child !== "object") return child;

  if (Symbol.asyncIterator in child!) {
    throw new TypeError("Cannot render an async iterable: collect it with Array.fromAsync()");
  }
  if ("type" in child! && "props" in child && "key" in child) {
    throw new TypeError("Cannot render another library's element: pass its HTML to safeHtml()");
  }
  return child;
}

function tooDeep(): RangeError {
  return new RangeError(`Cannot render the page: it is nested more than ${MAX_DEPTH} levels deep`);
}

/** Returns the element that `react-jsx` would have created for a part of a template. */
function toTree(node: TagNode, values: readonly unknown[]): TreeElement {
  const props = Object.fromEntries(
    attributesOf(node, values).map(({ name, value }) => [name, value]),
  );
  if (node.children.length > 0) props["children"] = toChildren(node.children, values);
  return new TreeElement(node.name, props);
}

function toChildren(nodes: readonly TemplateNode[], values: readonly unknown[]): unknown {
  const children = nodes.map((node) => {
    if (typeof node === "string") return node;
    return "index" in node ? values[node.index] : toTree(node, values);
  });
  return children.length === 1 ? children[0] : children;
}

type Values = unknown[] | Promise<unknown[]>;

/** Lists the values in a raw element. A tag in there is only text, so it becomes a string. */
function flatten(child: unknown, content: Context["content"], depth: number): Values {
  if (isNothing(child)) return [];
  if (depth > MAX_DEPTH) throw tooDeep();
  const descend = (inner: unknown) => flatten(deferRejections(inner), content, depth + 1);

  if (child instanceof TemplateElement) {
    return descend(toChildren(planOf(child.strings, child.values).nodes, child.values));
  }
  if (child instanceof TreeElement) {
    const { type, props } = child;
    return descend(typeof type === "string" ? render(child, depth) : type(props as never));
  }
  if (isThenable(child)) return Promise.resolve(child).then(descend);
  if (isHonoElement(child)) return descend(renderHono(child));
  if (!isList(child)) return [checkValue(child)];

  const items = Array.from(child, deferRejections);
  if (isJsonArray(items, content)) return [items];

  const parts = items.map((item) => deferRejections(descend(item)));
  const isReady = !parts.some((part) => part instanceof Promise);
  return isReady ? parts.flat() : Promise.all(parts).then((ready) => ready.flat());
}

/**
 * Tells an array of data in a script from a list of children, which the compilers pass as an array
 * too. Among code, an empty array could be either, so data is refused there at every length.
 */
function isJsonArray(items: readonly unknown[], content: Context["content"]): boolean {
  if (content !== "js" && content !== "json") return false;
  if (items.some(isContent)) return false;

  const present = items.filter((item) => !isNothing(item));
  if (content === "js" && present.every(isList)) return false;

  // `{isA && a}{isB && b}` gives such an array too.
  const mayBeConditions = items.length > 1 && present.length <= 1;
  if (content === "json" && !mayBeConditions) return true;
  throw new TypeError(
    "Cannot tell data from children in <script>: put an array in an object, and code in safeJs()",
  );
}

function isContent(item: unknown): boolean {
  if (isNothing(item)) return false;
  return item instanceof SafeContent || item instanceof Renderable || isThenable(item) ||
    isHonoElement(item);
}

/** Joins neighbouring strings, as `precompile` does with literals. */
function joinStrings(values: readonly unknown[]): unknown[] {
  const joined: unknown[] = [];
  for (const value of values) {
    const isContinued = typeof value === "string" && typeof joined.at(-1) === "string";
    joined.push(isContinued ? joined.pop() + value : value);
  }
  return joined;
}
