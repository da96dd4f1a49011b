// CREATE and ALTER EXTENSION.
import { describePart } from "../catalog/dependencies.ts";
import { type CatalogObject, type InstalledExtension, PG_CATALOG } from "../catalog/objects.ts";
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

/** Runs an extension's script in its schema. The objects that it creates become members. */
function createMembers(
  backend: CommandContext,
  extension: InstalledExtension,
  script: string,
): void {
  const { catalog } = backend;
  const path = [extension, ...extension.requires?.map((name) => catalog.extension(name)!) ?? []]
    .filter((one) => one === extension || one.schema !== PG_CATALOG)
    .map(({ schema }) => quoteIdentifier(catalog.get(schema).name));
  const leave = backend.settings.enter({
    ...extension,
    securityDefiner: false,
    settings: [["search_path", path.join(", ")], ["check_function_bodies", "off"], [
      "client_min_messages",
      "warning",
    ]],
  });
  const outer = backend.creatingExtension;
  try {
    backend.creatingExtension = extension.oid;
    for (
      const statement of parseStatements(
        script.replaceAll("@extschema@", () => path[0]!),
        backend.version,
      )
    ) {
      backend.complete(new Prepared(backend, statement).runNested([]));
    }
  } finally {
    backend.creatingExtension = outer;
    leave();
  }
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

export function createExtension(
  backend: CommandContext,
  node: Of<Definition, "createExtension">,
): void {
  const { name, ifNotExists, cascade } = node;
  if (ifNotExists && backend.catalog.extension(name)) {
    return skipping(backend, "42710", `extension "${name}" already exists`);
  }
  const bundled = bundledExtension(name, backend.version);
  const files = bundled ? undefined : findFiles(backend, name);
  const extension = bundled ?? files!.describe();
  const version = node.version ?? extension.version;
  if (!files && !versionsOf(name, backend.version).includes(version)) {
    throw unsupported(`version ${version} of extension "${name}"`);
  }
  checkCreatable(backend, name, extension);
  const { requires = [], comment, schema = node.schema, isRelocatable } = extension;
  if (node.schema !== undefined && node.schema !== schema && !cascade) {
    throw new SqlError("0A000", `extension "${name}" must be installed in schema "${schema}"`);
  }
  for (const required of requires) {
    if (backend.catalog.extension(required)) continue;
    if (!cascade) {
      throw new SqlError("42704", `required extension "${required}" is not installed`, {
        hint: "Add CASCADE to create what it needs as well.",
      });
    }
    backend.notice("NOTICE", "00000", `installing required extension "${required}"`);
    createExtension(backend, { ...node, name: required, version: undefined });
  }
  if (extension.schema && !backend.names.findSchema(extension.schema)) {
    const [statement] = parseStatements(`CREATE SCHEMA ${quoteIdentifier(extension.schema)}`);
    backend.complete(new Prepared(backend, statement).runNested([]));
  }
  const place = bundled && schema !== "pg_temp"
    ? newPlace(backend, name, creationSchema(backend, { schema, name }))
    : placeFor(backend, { schema, name });
  const saved = saveObject(backend, {
    kind: "extension",
    ...place,
    comment,
    ...files ? { version, requires, isRelocatable } : { chosenVersion: version },
  });
  if (!files) applyDefaultPrivileges(backend, saved);
  const script = files?.script(undefined, version) ??
    [...declarations(backend, name), ...extension.script ? [extension.script] : []].join(";");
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

/** ALTER EXTENSION … ADD and DROP. */
export function changeMembership(
  backend: CommandContext,
  extension: CatalogObject,
  { isAdded, member }: Of<Alteration, "extensionMember">,
): void {
  const { names, catalog } = backend;
  const object = findObject(backend, member);
  names.rights.requireOwner(object);
  const current = catalog.find(object.installed?.by ?? 0);
  if (isAdded ? current : current !== extension) {
    const state = isAdded ? "is already" : "is not";
    const { name } = isAdded ? current! : extension;
    throw new SqlError(
      "55000",
      `${describePart(names, [object.oid])} ${state} a member of extension "${name}"`,
    );
  }

  const installed = isAdded ? { by: extension.oid, acl: object.acl } : undefined;
  saveObject(backend, { ...object, installed });
  if (isAdded) return;

  // Earlier releases also marked the indexes, constraints and triggers of a member.
  for (const part of catalog.allChildren(object.oid)) {
    if (part.installed && part.kind !== "sequence") saveObject(backend, { ...part, installed });
  }
  if (extension.kind === "extension" && extension.dumped?.[object.oid] !== undefined) {
    const { [object.oid]: _, ...others } = extension.dumped;
    saveObject(backend, {
      ...extension,
      dumped: Object.keys(others).length > 0 ? others : undefined,
    });
  }
}

/** `pg_extension_config_dump()`. */
export function dumpRowsOf(backend: CommandContext, table: number, condition: string): void {
  const extension = backend.catalog.find(backend.creatingExtension ?? 0);
  if (extension?.kind !== "extension") {
    throw new SqlError(
      "0A000",
      "pg_extension_config_dump() can only be called from an SQL script executed by CREATE EXTENSION",
    );
  }
  saveObject(backend, { ...extension, dumped: { ...extension.dumped, [table]: condition } });
}
