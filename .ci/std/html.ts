/** Typed facade of `@std/html` over the plain JavaScript build on npm. */
import * as npm from "npm:deno-std@1.4.0/html/mod.js";

export type EntityList = Record<string, string>;
export interface UnescapeOptions {
  entityList: EntityList;
}

export const escape: (text: string) => string = npm.escape;
export const unescape: (text: string, options?: Partial<UnescapeOptions>) => string = npm.unescape;
