/** Typed facade of `@std/cli` over the plain JavaScript build on npm. */
import * as args from "npm:deno-std@1.4.0/cli/parse_args.js";
import * as secret from "npm:deno-std@1.4.0/cli/prompt_secret.js";

export interface ParseOptions {
  boolean?: boolean | string | readonly string[] | undefined;
  string?: string | readonly string[] | undefined;
  collect?: string | readonly string[] | undefined;
  negatable?: string | readonly string[] | undefined;
  default?: Record<string, unknown> | undefined;
  alias?: Record<string, string | readonly string[]> | undefined;
  stopEarly?: boolean;
  "--"?: boolean | undefined;
  unknown?: (arg: string, key?: string, value?: unknown) => unknown;
}
export type Args<Values = unknown> = Values & {
  _: (string | number)[];
  "--"?: string[];
  // deno-lint-ignore no-explicit-any
  [name: string]: any;
};
export interface PromptSecretOptions {
  mask?: string;
  clear?: boolean;
}

/** The names that an option such as `string` lists. Dotted names and aliases stay `any`. */
type Listed<Options, Key extends string> = Options extends
  Record<Key, (infer Name extends string) | readonly (infer Name extends string)[]>
  ? string extends Name ? never : Exclude<Name, "_">
  : never;

type Declared<Options> =
  | Listed<Options, "boolean">
  | Listed<Options, "string">
  | Listed<Options, "collect">;

type Single<Options, Name> = Name extends Listed<Options, "boolean"> ? boolean
  : Name extends Listed<Options, "string">
    ? string | (Name extends Listed<Options, "negatable"> ? false : never)
  : unknown;

type Absent<Options, Name extends string> = Options extends { default: Record<Name, infer Value> }
  ? Value
  : Name extends Listed<Options, "boolean"> ? never
  : undefined;

type Flags<Options> =
  & {
    [Name in Declared<Options>]: Name extends Listed<Options, "collect"> ? Single<Options, Name>[]
      : Single<Options, Name> | Absent<Options, Name>;
  }
  & (Options extends { "--": true } ? { "--": string[] } : unknown);

export const parseArgs: <const Options extends ParseOptions>(
  args: readonly string[],
  options?: Options,
) => Args<Flags<Options>> = args.parseArgs;
export const promptSecret: (message?: string, options?: PromptSecretOptions) => string | null =
  secret.promptSecret;
export { unicodeWidth } from "./unicode_width.ts";
