/** Typed facade of `@std/path` over the plain JavaScript build on npm. */
import * as npm from "npm:deno-std@1.4.0/path/mod.js";
import type { GlobOptions, ParsedPath } from "./types.ts";

export type { GlobOptions, ParsedPath };

export const basename: (path: string | URL, suffix?: string) => string = npm.basename;
export const dirname: (path: string | URL) => string = npm.dirname;
export const extname: (path: string | URL) => string = npm.extname;
export const fromFileUrl: (url: string | URL) => string = npm.fromFileUrl;
export const globToRegExp: (glob: string, options?: GlobOptions) => RegExp = npm.globToRegExp;
export const isAbsolute: (path: string) => boolean = npm.isAbsolute;
export const join: (path: string | URL, ...paths: string[]) => string = npm.join;
export const normalize: (path: string | URL) => string = npm.normalize;
export const parse: (path: string) => ParsedPath = npm.parse;
export const relative: (from: string, to: string) => string = npm.relative;
export const resolve: (...segments: string[]) => string = npm.resolve;
export const toFileUrl: (path: string) => URL = npm.toFileUrl;
export const common: (paths: string[]) => string = npm.common;
export const format: (path: Partial<ParsedPath>) => string = npm.format;
export const isGlob: (text: string) => boolean = npm.isGlob;
export const joinGlobs: (globs: string[], options?: GlobOptions) => string = npm.joinGlobs;
export const normalizeGlob: (glob: string, options?: GlobOptions) => string = npm.normalizeGlob;
export const toNamespacedPath: (path: string) => string = npm.toNamespacedPath;
export const DELIMITER: ":" | ";" = npm.DELIMITER;
export const SEPARATOR: "/" | "\\" = npm.SEPARATOR;
export const SEPARATOR_PATTERN: RegExp = npm.SEPARATOR_PATTERN;
