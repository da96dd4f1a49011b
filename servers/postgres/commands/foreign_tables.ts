import { resolve } from "node:path";
import type { ForeignServer } from "../catalog/objects.ts";
import { AllowedFile } from "../external/allowed_file.ts";
import { formatOf } from "../external/formats.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { isOn } from "../state/settings.ts";
import type { Of } from "../syntax/ast.ts";
import { parseWhole } from "../syntax/grammar.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import type { Definition, Foreign } from "../syntax/statement_ast.ts";
import { tableElement } from "../syntax/table_elements.ts";
import type { CommandContext } from "./context.ts";
import { checkOptionNames } from "./foreign_options.ts";
import { findServer } from "./server_objects.ts";
import { createTable } from "./tables.ts";

const VALID_VALUES: Record<string, RegExp> = {
  delimiter: /^.$/,
  quote: /^\S$/,
  escape: /^\S$/,
  skip: /^\d{1,4}$/,
  decimal: /^[.,]$/,
  dateorder: /^(?:dmy|mdy)$/,
};

function checkForeignOptions({ server, options }: Foreign): void {
  if (server !== "files" && server !== "host") {
    throw new SqlError("42704", `server "${server}" does not exist`, {
      hint: "Files are read by the built-in server files.",
    });
  }
  const required = server === "files" ? "filename" : "source";
  if (!options[required]) throw new SqlError("HV002", `option "${required}" is required`);
  const known = server === "files"
    ? [required, "format", ...formatOf(options).options]
    : [required];
  for (const [name, value] of Object.entries(options)) {
    if (!known.includes(name)) {
      throw new SqlError("HV00D", `invalid option "${name}"`, {
        hint: `The options here are ${known.join(", ")}.`,
      });
    }
    if (VALID_VALUES[name]?.test(value) === false) {
      throw new SqlError("HV024", `invalid value for option "${name}": "${value}"`);
    }
  }
}

/** The options of `file_fdw` as those of the server `files`. Columns go by position, whatever the header says. */
function asFileOptions(
  { format = "text", header = "off", ...rest }: Foreign["options"],
): Foreign["options"] {
  const skip = isOn(header, "header") ? "1" : "0";
  if (format === "text") return { ...rest, format, skip };
  if (format !== "csv") throw unsupported(`format "${format}" of file_fdw`);
  return { delimiter: ",", ...rest, format, header: "off", skip };
}

function createOnServer(
  backend: CommandContext,
  node: Of<Definition, "createTable">,
  server: ForeignServer,
): void {
  const declared = { server: server.oid, options: node.foreign!.options };
  const { name, installed } = backend.catalog.get(server.wrapper);
  backend.names.rights.require(server, "usage");
  checkOptionNames(backend, server.wrapper, "table", declared.options);
  for (const element of node.elements) {
    if (element.kind !== "column") continue;
    checkOptionNames(backend, server.wrapper, "column", element.foreignOptions ?? {});
  }
  if (name !== "file_fdw" || !installed) {
    return createTable(backend, {
      ...node,
      foreign: { server: "none", options: { wrapper: name }, declared },
    });
  }
  backend.names.rights.requirePredefined(
    "pg_read_server_files",
    'specify the "filename" option of a file_fdw foreign table',
  );
  const foreign = { server: "files", options: asFileOptions(declared.options), declared };
  checkForeignOptions(foreign);
  createTable(backend, { ...node, foreign });
}

/** A table over a file that is given no columns gets those of the file. */
export function createForeignTable(
  backend: CommandContext,
  node: Of<Definition, "createTable">,
): void {
  const { server, options: given } = node.foreign!;
  const own = findServer(backend, server);
  if (own) return createOnServer(backend, node, own);
  backend.names.rights.requireSuperuser("create a foreign table");
  checkForeignOptions(node.foreign!);
  if (server === "host") return createTable(backend, node);
  const options = { ...given, filename: resolve(new AllowedFile(backend, given.filename!).name) };
  if (node.elements.length > 0) {
    return createTable(backend, { ...node, foreign: { server, options } });
  }

  const guessed = formatOf(options).describe({ backend, options });
  if (guessed.length === 0) throw new SqlError("22P04", `file "${given.filename}" has no columns`);
  const elements = guessed.map(([name, type]) =>
    parseWhole(`${quoteIdentifier(name)} ${type}`, tableElement)
  );
  createTable(backend, { ...node, elements, foreign: { server, options, guessed } });
}
