/** Reads the imports of a formatted source file, without the cost of parsing it. */

const COMMENT = /^[ \t]*\/\*[\s\S]*?\*\/|^[ \t]*\/\/.*$/gm;
const STATIC_IMPORT = /^(?:import|export)\b[^;'"`]*?\bfrom\s*["']([^"'\n]+)["']/gm;
const TYPE_IMPORT = /^(?:import|export) type\b[^;'"`]*?\bfrom\s*["']([^"'\n]+)["'];?/gm;
const BARE_IMPORT = /^import\s*["']([^"'\n]+)["']/gm;
const DYNAMIC_IMPORT = /\bimport\(\s*["']([^"'\n]+)["']/g;

/** Finds the imports of one file: statements at the start of a line, and `import("…")` anywhere. */
export function importsOf(source: string, typesToo = true): string[] {
  const withTypes = source.replaceAll(COMMENT, "");
  const code = typesToo ? withTypes : withTypes.replaceAll(TYPE_IMPORT, "");
  return [STATIC_IMPORT, BARE_IMPORT, DYNAMIC_IMPORT]
    .flatMap((pattern) => [...code.matchAll(pattern)].map((match) => match[1]!));
}

/** Finds the imports that are evaluated with a file: neither those of types, nor `import("…")`. */
export function eagerImportsOf(source: string): string[] {
  return importsOf(source.replaceAll(DYNAMIC_IMPORT, ""), false);
}
