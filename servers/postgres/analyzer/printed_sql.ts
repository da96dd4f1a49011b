// SQL that was printed from a definition, for a dump or for a copy on another table.
//
// IS DISTINCT FROM, NULLIF, a simple CASE and JOIN USING look for `=` along the search path, and have
// no place for its schema. Their printed form would lose an extension's `=` outside the path.
import type { CatalogContext } from "../catalog/context.ts";
import { parseWhole } from "../syntax/grammar.ts";
import type { Parser } from "../syntax/parser.ts";
import type { Scope } from "./scope.ts";

const printedNodes = new WeakSet<object>();

/** Parses a definition that the engine has printed in order to copy it. */
export function parsePrinted<T>(sql: string, rule: (p: Parser) => T, version?: number): T {
  const tree = parseWhole(sql, rule, version);
  const pending: unknown[] = [tree];
  for (const node of pending) {
    if (typeof node !== "object" || node === null || printedNodes.has(node)) continue;
    printedNodes.add(node);
    for (const child of Object.values(node)) pending.push(child);
  }
  return tree;
}

/** Whether a session has the settings with which every dump begins. */
export function isRestoring(backend: CatalogContext): boolean {
  return backend.names.explicitPath.length === 0 &&
    backend.setting("check_function_bodies") === "off";
}

/** The scope in which to look for a name whose schema a printed `node` does not give. */
export function unqualifiedScope(scope: Scope, node: object): Scope {
  const { stored, recording, backend } = scope;
  if (recording?.providers && (printedNodes.has(node) || isRestoring(backend))) {
    recording.providers.isPrinted = true;
  }
  return (stored ?? recording)?.providers?.isPrinted
    ? scope.with({ seesAllExtensions: true })
    : scope;
}
