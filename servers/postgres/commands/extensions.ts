// CREATE and ALTER EXTENSION.
import { describePart } from "../catalog/dependencies.ts";
import { type CatalogObject, type InstalledExtension, PG_CATALOG } from "../catalog/objects.ts";
import { enforce, type Refusal } from "../refusals.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import { parseStatements } from "../syntax/statements.ts";
import { trigger } from "../types/mod.ts";
import { bundledExtension, type Extension, EXTENSIONS, versionsOf } from "../catalog/extensions.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { Prepared } from "../executor/prepared.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { Alteration, Definition } from "../syntax/statement_ast.ts";
import {
  creationSchema,
  findObject,
  newPlace,
  placeFor,
  saveObject,
  skipping,
} from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { ExtensionFiles } from "./extension_files.ts";
import { recorded } from "../catalog/recorded.ts";
import { builtinFunctions } from "./builtins/functions.ts";
import { applyDefaultPrivileges } from "./builtins/functions.ts";

/** The trigger function of the extension `moddatetime`. */
const STAMP_TIME = `BEGIN
  IF TG_OP <> 'UPDATE' OR TG_WHEN <> 'BEFORE' OR TG_LEVEL <> 'ROW' OR TG_NARGS <> 1 THEN
    RAISE 'moddatetime: must be fired before UPDATE for each row, with one argument'
      USING ERRCODE = 'XX000';
  ELSIF NOT to_jsonb(NEW) ? TG_ARGV[0] THEN
    RAISE '"%" has no attribute "%"', TG_TABLE_NAME, TG_ARGV[0] USING ERRCODE = '09000';
  END IF;
  RETURN jsonb_populate_record(NEW, jsonb_build_object(TG_ARGV[0], now()));
END`;

/** The extensions that can be installed: the engine's own, and those in its readable folders. */
export function availableExtensions(backend: CommandContext): Map<string, Extension> {
  const all = new Map<string, Extension>();
  for (const name of [...EXTENSIONS.keys()].sort()) {
    const extension = bundledExtension(name, backend.version);
    if (extension) all.set(name, extension);
  }
  for (const [name, files] of ExtensionFiles.list(backend)) {
    if (!all.has(name)) all.set(name, files.describe());
  }
  return all;
}

/** The files of an extension, unless the engine has it built in. */
export function filesOf(backend: CommandContext, name: string): ExtensionFiles | undefined {
  if (bundledExtension(name, backend.version)) return undefined;
  return ExtensionFiles.list(backend).get(name);
}

/**
 * The rows of `pg_extension_update_paths()`. A built-in extension goes to any later version in one
 * step.
 */
export function updatePaths(backend: CommandContext, name: string): (string | null)[][] {
  if (!bundledExtension(name, backend.version)) return findFiles(backend, name).updatePaths();

  const versions =
    recorded("extensions", backend.version).find((row) => row.name === name)?.choices ?? [];
  const isLater = (a: string, b: string) => a.localeCompare(b, "en", { numeric: true }) > 0;
  return versions.flatMap((source) =>
    versions.filter((target) => target !== source)
      .map((target) => [source, target, isLater(target, source) ? `${source}--${target}` : null])
  );
}

/** The version of an extension that is installed. */
export function installedVersion(
  { name, version, chosenVersion }: InstalledExtension,
): string | undefined {
  return version ?? chosenVersion ?? EXTENSIONS.get(name)?.version;
}

/** The settings under which the manual has an extension's scripts run. */
function scriptSettings(
  { catalog }: CommandContext,
  { schema, requires = [] }: InstalledExtension,
): [string, string][] {
  const others = requires.map((name) => catalog.extension(name)!.schema).filter((oid) =>
    oid !== PG_CATALOG
  );
  return Object.entries({
    check_function_bodies: "off",
    client_min_messages: "warning",
    search_path: [schema, ...others].map((oid) => quoteIdentifier(catalog.get(oid).name)).join(
      ", ",
    ),
  });
}

function runScript(backend: CommandContext, script: string): void {
  for (const statement of parseStatements(script, backend.version)) {
    backend.complete(new Prepared(backend, statement).runNested([]));
  }
}

/** Runs a script like the body of a routine with SET clauses. The objects that it creates become members. */
function createMembers(
  backend: CommandContext,
  extension: InstalledExtension,
  script: string,
): void {
  const sql = script.split("@extschema@").join(
    quoteIdentifier(backend.catalog.get(extension.schema).name),
  );

  using stack = new DisposableStack();
  stack.adopt(backend.scriptOwner, (outer) => backend.scriptOwner = outer);
  backend.scriptOwner = extension.oid;
  stack.defer(
    backend.settings.enter({
      ...extension,
      securityDefiner: false,
      settings: scriptSettings(backend, extension),
    }),
  );
  runScript(backend, sql);
}

const VOLATILITIES: Record<string, string> = { i: "IMMUTABLE", s: "STABLE", v: "VOLATILE" };
const PARALLEL_MODES: Record<string, string> = { s: "SAFE", r: "RESTRICTED", u: "UNSAFE" };

/**
 * The statements that create the functions which a built-in extension has in PostgreSQL, and lacks
 * here.
 */
function declarations(backend: CommandContext, extension: string): string[] {
  if (!EXTENSIONS.get(extension)!.declaresFunctions) return [];
  const isBuiltIn = (name: string) =>
    builtinFunctions(backend, name).some((fn) => fn.extension === extension);
  const lacking = recorded("extensionFunctions", backend.version).filter((row) =>
    row.extension === extension && row.kind === "f" && row.arguments !== null &&
    !isBuiltIn(row.name)
  );

  return lacking.flatMap((row) => {
    const signature = `${quoteIdentifier(row.name)}(${row.arguments})`;
    const creation = `CREATE FUNCTION ${signature} RETURNS ${row.result} LANGUAGE c
      ${VOLATILITIES[row.volatile]} PARALLEL ${PARALLEL_MODES[row.parallel]}
      ${row.isstrict ? "STRICT" : ""} AS '$libdir/${extension}', '${row.name}'`;
    if (!row.isRestricted) return creation;
    return [
      creation,
      `REVOKE EXECUTE ON FUNCTION ${signature} FROM PUBLIC`,
      ...row.executors.map((role) => `GRANT EXECUTE ON FUNCTION ${signature} TO ${role}`),
    ];
  });
}

function findFiles(backend: CommandContext, name: string): ExtensionFiles {
  const files = ExtensionFiles.list(backend).get(name);
  if (files) return files;
  const error = unsupported(`extension "${name}"`);
  error.fields.hint =
    `If it is written in SQL, list the folder of ${name}.control in the engine's readableFolders option, or with --folder.`;
  throw error;
}

function checkCreatable(
  { names: { rights, shared } }: CommandContext,
  name: string,
  extension: Extension,
): void {
  const { needsSuperuser } = extension;
  if (needsSuperuser ? rights.role.superuser : rights.has(shared.currentDatabase, "create")) return;
  throw insufficientPrivilege(`permission denied to create extension "${name}"`, {
    hint: "This extension can be created only by " +
      `${needsSuperuser ? "a superuser" : "a role with CREATE on this database"}.`,
  });
}

type Creation = Of<Definition, "createExtension">;

/** An extension that a statement is going to install. */
interface Installation {
  name: string;
  version: string;
  extension: Extension;
  files: ExtensionFiles | undefined;
  /** The required extensions that the database lacks. */
  missing: string[];
}

/** The obstacles that CASCADE overcomes. */
const WITHOUT_CASCADE: Refusal<Installation & { schema: string | undefined }>[] = [
  {
    code: "42704",
    when: ({ missing }) => missing.length > 0,
    message: ({ missing }) => `required extension "${missing[0]}" is not installed`,
    hint: "Add CASCADE to create what it needs as well.",
  },
  {
    code: "0A000",
    when: ({ schema, extension }) => schema && extension.schema && schema !== extension.schema,
    message: ({ name, extension }) =>
      `extension "${name}" must be installed in schema "${extension.schema}"`,
  },
];

function installationOf(backend: CommandContext, name: string, wanted?: string): Installation {
  const bundled = bundledExtension(name, backend.version);
  const files = bundled ? undefined : findFiles(backend, name);
  const extension = bundled ?? files!.describe();
  const version = wanted ?? extension.version;
  if (bundled && !versionsOf(name, backend.version).includes(version)) {
    throw unsupported(`version ${version} of extension "${name}"`);
  }
  const missing = extension.requires?.filter((other) => !backend.catalog.extension(other)) ?? [];
  return { name, version, extension, files, missing };
}

/** Gathers all that must be installed, and then installs whichever has its requirements, until none is left. */
export function createExtension(backend: CommandContext, node: Creation): void {
  if (node.ifNotExists && backend.catalog.extension(node.name)) {
    return skipping(backend, "42710", `extension "${node.name}" already exists`);
  }

  const pending = new Map([[node.name, installationOf(backend, node.name, node.version)]]);
  for (const installation of pending.values()) {
    checkCreatable(backend, installation.name, installation.extension);
    if (!node.cascade) enforce(WITHOUT_CASCADE, { ...installation, schema: node.schema });
    for (const name of installation.missing.filter((name) => !pending.has(name))) {
      backend.notice("NOTICE", "00000", `installing required extension "${name}"`);
      pending.set(name, installationOf(backend, name));
    }
  }

  while (pending.size > 0) {
    const waiting = [...pending.values()];
    const ready = waiting.find(({ missing }) => !missing.some((name) => pending.has(name)));
    if (!ready) {
      const { name, missing } = waiting.at(-1)!;
      throw new SqlError(
        "42P19",
        `cyclic dependency detected between extensions "${
          missing.find((other) => pending.has(other))
        }" and "${name}"`,
      );
    }
    install(backend, ready, ready.extension.schema ?? node.schema);
    pending.delete(ready.name);
  }
}

function install(
  backend: CommandContext,
  { name, version, extension, files }: Installation,
  schema: string | undefined,
): void {
  const { comment, requires = [], isRelocatable } = extension;
  if (extension.schema && !backend.names.findSchema(extension.schema)) {
    runScript(backend, `CREATE SCHEMA ${quoteIdentifier(extension.schema)}`);
  }

  const place = files || schema === "pg_temp"
    ? placeFor(backend, { schema, name })
    : newPlace(backend, name, creationSchema(backend, { schema, name }));
  const head = { kind: "extension", ...place, comment } as const;
  if (files) {
    return createMembers(
      backend,
      saveObject(backend, { ...head, version, requires, isRelocatable }),
      files.script(undefined, version),
    );
  }

  const saved = saveObject(backend, { ...head, chosenVersion: version });
  backend.settings.libraries.add(name);
  applyDefaultPrivileges(backend, saved);
  const script = declarations(backend, name).concat(extension.script ?? []).join(";");
  if (script) createMembers(backend, saved, script);

  if (name !== "moddatetime") return;
  saveObject(backend, {
    kind: "function",
    ...placeFor(backend, { schema, name }),
    installed: { by: place.oid, acl: undefined },
    language: "plpgsql",
    body: STAMP_TIME,
    parameters: [],
    returns: trigger.oid,
    returnsSet: false,
    strict: false,
    volatility: "volatile",
    securityDefiner: false,
    settings: [],
  });
}

/** The versions of a built-in extension differ only in name. */
function chooseVersion(
  backend: CommandContext,
  extension: InstalledExtension,
  version: string,
): void {
  const { name } = extension;
  const current = installedVersion(extension)!;
  const versions = versionsOf(name, backend.version);
  if (!versions.includes(version)) throw unsupported(`version ${version} of extension "${name}"`);
  if (versions.indexOf(version) < versions.indexOf(current)) {
    throw new SqlError(
      "22023",
      `extension "${name}" has no update path from version "${current}" to version "${version}"`,
    );
  }
  saveObject(backend, { ...extension, chosenVersion: version });
}

export function updateExtension(
  backend: CommandContext,
  extension: InstalledExtension,
  wanted: string | undefined,
): void {
  const { name } = extension;
  const current = installedVersion(extension);
  const files = extension.version === undefined ? undefined : findFiles(backend, name);
  const version = wanted ??
    (files?.describe() ?? bundledExtension(name, backend.version))?.version ?? current!;
  if (version === current) {
    return backend.notice(
      "NOTICE",
      "00000",
      `version "${version}" of extension "${name}" is already installed`,
    );
  }
  backend.names.rights.requireOwner(extension);
  if (!files) return chooseVersion(backend, extension, version);
  createMembers(
    backend,
    saveObject(backend, { ...extension, version }),
    files.script(current, version),
  );
}

/** The objects that record a membership, as they are without it. */
function withoutMember(
  { catalog }: CommandContext,
  extension: InstalledExtension,
  member: CatalogObject,
): CatalogObject[] {
  // A stored catalog may also mark the indexes, constraints and triggers of a member.
  const parts = [...catalog.allChildren(member.oid)].filter(({ installed, kind }) =>
    installed && kind !== "sequence"
  );
  const freed = [member, ...parts].map((object) => ({ ...object, installed: undefined }));

  const { [member.oid]: condition, ...dumped } = extension.dumped ?? {};
  if (condition === undefined) return freed;
  return [...freed, { ...extension, dumped: Object.keys(dumped).length > 0 ? dumped : undefined }];
}

/** ALTER EXTENSION … ADD and DROP, as a compare-and-swap of the object's extension. */
export function changeMembership(
  backend: CommandContext,
  extension: CatalogObject,
  { isAdded, member }: Of<Alteration, "extensionMember">,
): void {
  const { names, catalog } = backend;
  const object = findObject(backend, member);
  const actual = catalog.find(object.installed?.by ?? 0);
  const { expected, changed, complaint } = isAdded
    ? {
      expected: undefined,
      changed: [{ ...object, installed: { by: extension.oid, acl: object.acl } }],
      complaint: `is already a member of extension "${actual?.name}"`,
    }
    : {
      expected: extension,
      changed: withoutMember(backend, extension as InstalledExtension, object),
      complaint: `is not a member of extension "${extension.name}"`,
    };

  if (actual !== expected) {
    throw new SqlError("55000", `${describePart(names, [object.oid])} ${complaint}`);
  }
  names.rights.requireOwner(object);
  for (const each of changed) saveObject(backend, each);
}

/** `pg_extension_config_dump()`. */
export function dumpRowsOf(backend: CommandContext, table: number, condition: string): void {
  const extension = backend.catalog.find(backend.scriptOwner ?? 0);
  if (extension?.kind !== "extension") {
    throw new SqlError(
      "0A000",
      "pg_extension_config_dump() can only be called from an SQL script executed by CREATE EXTENSION",
    );
  }
  saveObject(backend, { ...extension, dumped: { ...extension.dumped, [table]: condition } });
}
