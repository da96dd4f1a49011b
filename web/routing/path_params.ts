/**
 * A pattern in which only the closing brace is left of each expression.
 *
 * @category Routing
 */
export type WithoutConstraints<Pattern extends string> = Pattern extends
  `${infer Before}{${string}}${infer After}` ? WithoutConstraints<`${Before}}${After}`>
  : Pattern;

/**
 * The parameter of a name: `id`, `id?` or, after a constraint, `id}`.
 *
 * @category Routing
 */
export type NamedParam<Name extends string> = Name extends `${infer Optional}?` ? {
    [Key in keyof NamedParam<Optional>]?: string;
  }
  : Name extends `${infer Head}}${string}` ? NamedParam<Head>
  : { [Key in Name]: string };

/**
 * The characters that end a parameter's name.
 *
 * @internal
 */
type Punctuation = "." | "," | ";" | "@" | "~" | "=" | "!" | "&" | "'" | "%" | " ";

/**
 * The name at the start of a text.
 *
 * @internal
 */
type LeadingName<Text extends string, Name extends string = ""> = Text extends
  `${Punctuation | ":" | "-:" | "--:"}${string}` ? Name
  : Text extends `${infer Char}${infer Rest}` ? LeadingName<Rest, `${Name}${Char}`>
  : Name;

/**
 * Whether a text ends with a word of two or more characters, after which a colon is text.
 *
 * @internal
 */
type EndsWithWord<Text extends string> = Text extends `${infer First}${infer Second}${infer Rest}`
  ? Rest extends ""
    ? [Extract<First | Second, Punctuation | "-" | "_" | "$" | "+" | "(">] extends [never] ? true
    : false
  : EndsWithWord<First extends "%" ? Rest : `${Second}${Rest}`>
  : false;

/**
 * The parameters in the rest of a segment, after the text `Before`.
 *
 * @internal
 */
type InnerParams<Text extends string, Before extends string = ""> = Text extends
  `${infer Head}:${infer Rest}` ?
    & (EndsWithWord<`${Before}${Head}`> extends true ? unknown : NamedParam<LeadingName<Rest>>)
    & InnerParams<Rest, `${Before}${Head}:`>
  : unknown;

/**
 * The parameters of one segment.
 *
 * @category Routing
 */
export type SegmentParams<Segment extends string> = Segment extends `${string}:${infer Name}`
  ? Name extends `${string}}${string}` ? NamedParam<Name> : InnerParams<Segment>
  : Segment extends `*${infer Name}` ? { [Key in Name extends "" ? "*" : Name]: string }
  : Segment extends `${string}*` ? { "*": string }
  : unknown;

/**
 * The parameters of segments with slashes between them.
 *
 * @category Routing
 */
export type SegmentsParams<Path extends string> = Path extends `${infer Segment}/${infer Rest}`
  ? (Segment extends `${string}*` ? unknown : SegmentParams<Segment>) & SegmentsParams<Rest>
  : SegmentParams<Path>;

/**
 * An intersection written as one object.
 *
 * @category Routing
 */
export type Flat<Type> = { [Key in keyof Type]: Type[Key] };

/**
 * The parameters that a route pattern captures, by name. `"/users/:id/:tab?"` gives
 * `{ id: string; tab?: string }`, `"/static/*path"` gives `{ path: string }`, and a bare `*` is
 * found under the name `"*"`. A pattern that is not known at compile time gives
 * `Record<string, string | undefined>`.
 *
 * @example Usage
 * ```ts
 * import type { PathParams } from "@groundwork/std/web";
 *
 * const params: PathParams<"/users/:id/files/*path"> = { id: "7", path: "a/b.txt" };
 * ```
 *
 * @category Routing
 */
export type PathParams<Pattern extends string> = string extends Pattern
  ? Record<string, string | undefined>
  : Flat<SegmentsParams<WithoutConstraints<Pattern>>>;

/**
 * The parameters of a route in a group: those of the group's prefix and its own.
 *
 * @category Routing
 */
export type JoinedPathParams<Prefix extends string, Pattern extends string> = string extends Prefix
  ? PathParams<string>
  : string extends Pattern ? PathParams<string>
  : Flat<PathParams<Prefix> & PathParams<Pattern>>;
