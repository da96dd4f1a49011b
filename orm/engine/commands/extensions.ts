// CREATE and ALTER EXTENSION.
import type { CatalogObject } from "../catalog/objects.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import { parseStatements } from "../syntax/statements.ts";
import { trigger } from "../types/mod.ts";
import { EXTENSIONS } from "../catalog/extensions.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import type { Definition, Statement } from "../syntax/statement_ast.ts";
import { placeFor, saveObject, skipping } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";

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

/** Runs an extension's script in its schema, and marks the objects that it creates as members. */
function createMembers(
  backend: CommandContext,
  extension: Of<CatalogObject, "extension">,
  script: string,
  define: (member: Definition) => void,
): void {
  const path = quoteIdentifier(backend.catalog.get(extension.schema).name);
  const before = backend.catalog;
  const leave = backend.settings.enter({
    ...extension,
    securityDefiner: false,
    settings: [["search_path", path]],
  });
  try {
    for (const statement of parseStatements(script)) {
      define((statement as Of<Statement, "definition">).definition);
    }
  } finally {
    leave();
  }
  for (const member of backend.catalog.objects.filter(({ oid }) => !before.find(oid))) {
    saveObject(backend, { ...member, installed: { by: extension.oid, acl: member.acl } });
  }
}

export function createExtension(
  backend: CommandContext,
  node: Of<Definition, "createExtension">,
  define: (member: Definition) => void,
): void {
  const { name, ifNotExists, schema, version, cascade } = node;
  if (ifNotExists && backend.catalog.extension(name)) {
    return skipping(backend, "42710", `extension "${name}" already exists`);
  }
  const extension = EXTENSIONS.get(name);
  if (!extension) throw unsupported(`extension "${name}"`);
  if (version && version !== extension.version) {
    throw unsupported(`version ${version} of extension "${name}"`);
  }
  const { rights, shared } = backend.names;
  if (!rights.has(shared.currentDatabase, "create")) {
    throw insufficientPrivilege(`permission denied to create extension "${name}"`, {
      hint: "Must have CREATE privilege on current database to create this extension.",
    });
  }
  const { requires, comment, script } = extension;
  if (requires && !backend.catalog.extension(requires)) {
    if (!cascade) {
      throw new SqlError("42704", `required extension "${requires}" is not installed`, {
        hint: "Use CREATE EXTENSION ... CASCADE to install required extensions too.",
      });
    }
    backend.notice("NOTICE", "00000", `installing required extension "${requires}"`);
    createExtension(backend, { ...node, name: requires, version: undefined }, define);
  }
  const place = placeFor(backend, { schema, name });
  const saved = saveObject(backend, { kind: "extension", ...place, comment });
  if (script) createMembers(backend, saved, script, define);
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

/** The engine has one version of each extension. */
export function updateExtension(
  backend: CommandContext,
  name: string,
  wanted: string | undefined,
): void {
  const { version } = EXTENSIONS.get(name)!;
  if (wanted && wanted !== version) throw unsupported(`version ${wanted} of extension "${name}"`);
  backend.notice(
    "NOTICE",
    "00000",
    `version "${version}" of extension "${name}" is already installed`,
  );
}
