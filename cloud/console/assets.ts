/** The files that pages load: their types and policies, and the linking of the modules in `browser/`. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { browserCode } from "./browser_code.ts";

const IMPORT = /^(?<before>(?:import|\}) (?:[^"\n]*from )?)"\.\/(?<name>\w+)\.ts"/gm;

/** Nothing but this origin's own files; no inline script or style, no frame around it. */
export const CONTENT_POLICY: string =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; media-src 'self'; " +
  "frame-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";

/**
 * For files that are somebody's and come from the console's own origin: a document among them gets an
 * origin of nobody, and runs no script.
 */
export const SANDBOX_POLICY: string =
  "sandbox; default-src 'none'; img-src 'self' data:; media-src 'self'; " +
  "style-src 'self' 'unsafe-inline'; frame-ancestors 'none'";

/** The types of assets, by their extensions. */
export const CONTENT_TYPES: Readonly<Record<string, string>> = {
  css: "text/css; charset=utf-8",
  js: "text/javascript; charset=utf-8",
  json: "application/json",
  svg: "image/svg+xml",
};

/**
 * Serves `browser/NAME.ts` and all that it imports as JavaScript, and returns its URL. Imports name
 * the URLs that `host.asset()` returns, so a module's URL changes with anything below it.
 */
export function serveModule(
  host: { asset(file: string, text: string): string },
  name: string,
): string {
  const urls = new Map<string, string>();
  const serve = (name: string): string =>
    getOrInsert(urls, name, () => {
      const link = (_: string, before: string, imported: string) => `${before}"${serve(imported)}"`;
      return host.asset(`${name}.js`, browserCode(name).replace(IMPORT, link));
    });
  return serve(name);
}
