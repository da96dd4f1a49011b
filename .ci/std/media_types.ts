/** Typed facade of `@std/media-types` over the plain JavaScript build on npm. */
import * as npm from "npm:deno-std@1.4.0/media_types/mod.js";

/** The real type knows each entry of the table. This one takes any literal for an entry. */
export const contentType: <Name extends string>(
  extensionOrType: Name,
) => string extends Name ? string | undefined : string = npm.contentType;
export const typeByExtension: (extension: string) => string | undefined = npm.typeByExtension;
export const extension: (type: string) => string | undefined = npm.extension;
export const parseMediaType: (
  type: string,
) => [mediaType: string, params: Record<string, string> | undefined] = npm.parseMediaType;
export const formatMediaType: (
  type: string,
  params?: Record<string, string> | Iterable<[string, string]>,
) => string = npm.formatMediaType;
export const allExtensions: (type: string) => string[] | undefined = npm.allExtensions;
export const getCharset: (type: string) => string | undefined = npm.getCharset;
