/** Typed facade of `@std/yaml` over the plain JavaScript build on npm. */
import * as npm from "npm:deno-std@1.4.0/yaml/parse.js";

export const parse: (content: string) => unknown = npm.parse;
