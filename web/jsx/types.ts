/** The types of elements, components and children. */
import type { SafeContent } from "../template/safe_content.ts";
import type { TemporalValue } from "./attribute_types.ts";
import type { HtmlElements } from "./html_elements.ts";
import type { ForeignElements, OpenAttributes } from "./foreign_elements.ts";

/** The value of a JSX expression. It can be rendered any number of times. */
export interface JsxElement {
  /** The mark by which `c.html()` knows an element. */
  readonly [Symbol.toStringTag]: "JsxElement";
  /**
   * Calls the components and returns the HTML, as a promise if a component or a child is async.
   *
   * @throws {TypeError} If a tag's name is invalid, or a child or an attribute is a function.
   * @throws {RangeError} If elements, components and lists are nested more than 1,500 levels deep.
   */
  toHtml(): string | Promise<string>;
  /**
   * Returns the HTML of an element without async parts.
   *
   * @throws {TypeError} If a component or a child is async.
   */
  toString(): string;
}

/** The content of an element. `null`, `undefined`, `true` and `false` render nothing. */
export type Child =
  | JsxElement
  | SafeContent
  | TemporalValue
  | string
  | number
  | bigint
  | boolean
  | null
  | undefined
  | Iterable<Child>
  | PromiseLike<unknown>;

/** A function from props to content. It may be async. */
export type Component<Props = Record<never, never>> = (props: Props) => Child;

/** The types with which TypeScript checks JSX. */
export declare namespace JSX {
  /** The value of a JSX expression. */
  export type Element = JsxElement;

  /** A tag or a component. */
  export type ElementType = string | Component<never>;

  /** Names the prop that receives an element's content. */
  export interface ElementChildrenAttribute {
    /** The content. */
    children: unknown;
  }

  /** The props that every component accepts. */
  export interface IntrinsicAttributes {
    /** Ignored, since a server never updates a list. */
    key?: unknown;
  }

  /** The attributes of each tag. A custom element, whose name has a hyphen, takes any. */
  export interface IntrinsicElements extends HtmlElements, ForeignElements {
    /** A custom element. */
    [customElement: `${string}-${string}`]: OpenAttributes;
  }
}
