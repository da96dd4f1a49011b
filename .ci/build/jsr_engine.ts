/**
 * Hands the SQL engine to the ORM if a program on JSR imports both. The ORM otherwise loads the
 * engine by a computed specifier, which a bundler cannot follow.
 */

const DRIVER = "orm/postgres/engine_driver.ts";
const ENGINE = "servers/postgres/mod.ts";
/** A module without imports, which every user of the ORM downloads anyway. */
const SLOT = "orm/postgres/engine_types.ts";

/** Returns the expression for a module that a file loads on demand, given the `import()` of it. */
export function loadingOf(path: string, lateImport: string): string {
  return path === DRIVER ? `Promise.resolve(imported.engine ?? ${lateImport})` : lateImport;
}

/** Returns the code that a file gets at its end. `specifierOf` says how it imports another file. */
export function appendixOf(path: string, specifierOf: (path: string) => string): string {
  switch (path) {
    case SLOT:
      return "\n/** The engine, if the program has imported it. */\n" +
        "export const imported: { engine?: { Engine: unknown } } = {};\n";
    case DRIVER:
      return `\nimport { imported } from "${specifierOf(SLOT)}";\n`;
    case ENGINE:
      return `\nimport { imported } from "${specifierOf(SLOT)}";\n` +
        `import { Engine } from "${specifierOf("servers/postgres/engine.ts")}";\n` +
        "imported.engine = { Engine };\n";
    default:
      return "";
  }
}
